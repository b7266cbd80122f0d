import { z } from 'zod'
import type { DocumentRules } from 'raftway/define'
import { nameSchema, ROLES_MAX, roleSchema } from 'raftway/schemas'
import { describeError } from 'raftway/util'
import { hasField, readSchema, reduceSchema, type Schema } from './schema.ts'

/** Entries in one list of `graphql`, such as `rules` or `persistedQueries`. @limit Other plugins */
const GRAPHQL_LIST_MAX = 10_000
/** Characters in `schema` of `graphql`. @limit Other plugins */
const GRAPHQL_SCHEMA_CHARS_MAX = 512 * 1_024
/** A larger schema is reduced, so that several routes can have one. */
const SCHEMA_CHARS_KEPT_MAX = 128 * 1_024
const MIB = 1_024 * 1_024

const listSchema = <Item extends z.ZodType>(item: Item) =>
  z.array(item).min(1).max(GRAPHQL_LIST_MAX)
const textSchema = (pattern: RegExp, message: string) => z.string().max(256).regex(pattern, message)
const fieldsSchema = listSchema(textSchema(/^\w+\.(?:\w+|\*)$/, 'must be `Type.field` or `Type.*`'))

/** What a rule can set for some callers. */
const POLICY = {
  depthMax: z
    .int()
    .min(1)
    .max(1_000)
    .optional()
    .describe('Levels of fields in an operation: `{ a { b } }` has 2. Default: no limit.'),
  aliasesMax: z
    .int()
    .min(0)
    .optional()
    .describe('Aliases in a request, counted for each use of a fragment. Default: no limit.'),
  costMax: z
    .int()
    .min(1)
    .max(1e9)
    .optional()
    .describe(
      'Cost of a request. A field costs 1, plus the cost of its subfields times its page size. Each item of a list of scalars costs 1. Default: no limit.',
    ),
  introspection: z
    .boolean()
    .optional()
    .describe('Whether `__schema`, `__type` and `_service` may be queried. Default true.'),
  operations: z
    .array(z.enum(['query', 'mutation', 'subscription']))
    .max(3)
    .optional()
    .describe('The allowed types of operations. Default: all.'),
  operationNames: listSchema(textSchema(/^\w+$/, 'must be the name of an operation'))
    .optional()
    .describe('The allowed operations, by name. Requires `persistedQueries`. Default: all.'),
  deniedFields: z
    .array(fieldsSchema.element)
    .max(GRAPHQL_LIST_MAX)
    .optional()
    .describe(
      'Fields that must not be selected, as `Type.field` or `Type.*`. Without `schema`, the field is denied on every type.',
    ),
  allowedFields: fieldsSchema
    .optional()
    .describe('The only fields that may be selected, in the same form. Requires `schema`.'),
}

const ruleSchema = z
  .strictObject({
    consumers: listSchema(nameSchema).optional().describe('Applies to these Consumers.'),
    roles: z
      .array(roleSchema)
      .min(1)
      .max(ROLES_MAX)
      .optional()
      .describe('Applies to callers with one of these roles.'),
    plans: listSchema(nameSchema)
      .optional()
      .describe('Applies to callers with one of these Plans.'),
    ...POLICY,
  })
  .refine(
    ({ consumers, roles, plans }) => (consumers ?? roles ?? plans) !== undefined,
    'needs `consumers`, `roles` or `plans`. Settings for everyone belong next to `rules`',
  )

const graphqlSchema = z.strictObject({
  ...POLICY,
  rules: listSchema(ruleSchema)
    .optional()
    .describe(
      'Settings for some callers. The first rule that matches the caller applies, and its settings replace those above.',
    ),
  tokensMax: z
    .int()
    .min(1)
    .max(20_000)
    .optional()
    .describe('Lexical tokens in all queries of a request. Default 10,000.'),
  batchMax: z
    .int()
    .min(0)
    .max(100)
    .optional()
    .describe('Operations in a batch. 0 refuses batches. Default 10.'),
  sizeArguments: z
    .array(
      textSchema(
        /^\w+(?:\.\w+)*$/,
        'must be a name such as `first`, or a path such as `page.size`',
      ),
    )
    .max(16)
    .optional()
    .describe(
      'The arguments that contain a page size. `page.size` is a member of an input object. Default: first, last, limit.',
    ),
  bodyBytesMax: z
    .int()
    .min(1)
    .max(32 * MIB)
    .optional()
    .describe('Size of a request body or a WebSocket message, without files. Default 1 MiB.'),
  uploadBytesMax: z
    .int()
    .min(1)
    .max(32 * MIB)
    .optional()
    .describe(
      'Size of a multipart request with files, which the gateway holds in memory. Default: uploads are refused.',
    ),
  persistedQueries: z
    .record(textSchema(/^\S+$/, 'must not be empty or contain spaces'), z.string().min(1).max(MIB))
    .refine((all) => Object.keys(all).length <= GRAPHQL_LIST_MAX, 'has too many queries')
    .optional()
    .describe(
      'The only queries that may run, by id. Clients send the id, the SHA-256 hash or the exact text. Default: any query may run.',
    ),
  schema: z
    .string()
    .max(GRAPHQL_SCHEMA_CHARS_MAX)
    .optional()
    .describe(
      "The target's schema in SDL. It determines the types for `deniedFields` and `allowedFields`. Queries are not validated against it.",
    ),
})

/** The options of the plugin `graphql`. */
export type GraphqlOptions = z.infer<typeof graphqlSchema>

/** The settings that may differ between callers. */
export type PolicyOptions = Pick<GraphqlOptions, keyof typeof POLICY>

/** The options of the plugin. */
export const schema = graphqlSchema.superRefine((options, context) =>
  checkPolicies(options, (path, message) => context.addIssue({ code: 'custom', path, message })),
)

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  depthMax: 10,
  aliasesMax: 20,
  costMax: 5_000,
  introspection: false,
  rules: [{ roles: ['developer'], introspection: true }],
}

/** What nodes and the command line do with the documents in the options. */
export const documents: DocumentRules = {
  selectFromDocument(text) {
    if (text.length <= SCHEMA_CHARS_KEPT_MAX) return null
    try {
      return {
        text: reduceSchema(text),
        kept: 'the types and their fields, without descriptions and arguments',
      }
    } catch {
      // Validation reports the line.
      return null
    }
  },
}

/** Reports settings that would not protect what they appear to protect. */
function checkPolicies(
  options: GraphqlOptions,
  report: (path: (string | number)[], message: string) => void,
): void {
  let schema: Schema | null = null
  try {
    if (options.schema !== undefined) schema = readSchema(options.schema)
  } catch (error) {
    return report(['schema'], `is not a GraphQL schema: ${describeError(error)}`)
  }
  for (const [at, policy] of [options, ...(options.rules ?? [])].entries()) {
    const path = at === 0 ? [] : ['rules', at - 1]
    if (policy.operationNames !== undefined && options.persistedQueries === undefined)
      report(
        [...path, 'operationNames'],
        'requires `persistedQueries`: otherwise clients can give any query an allowed name',
      )
    for (const list of ['deniedFields', 'allowedFields'] as const) {
      for (const [index, field] of (policy[list] ?? []).entries()) {
        if (schema === null && (list === 'allowedFields' || field.endsWith('*')))
          report(
            [...path, list, index],
            'requires `schema`: a query does not contain the types of its fields',
          )
        if (schema !== null && !hasField(schema, field))
          report(
            [...path, list, index],
            `${field} is not in \`schema\`: correct the name, or update the schema`,
          )
      }
    }
  }
}
