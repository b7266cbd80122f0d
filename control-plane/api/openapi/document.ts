import { z } from 'zod'
import {
  type Content,
  type Contract,
  type RequiredRight,
  methodAndPath,
  successStatus,
} from '#shared/api/contract.ts'
import { definitionSchema } from '#shared/api/common.ts'
import { deletedSchema, operationSchema, routeExplanationSchema } from '#shared/api/config.ts'
import { mergePatchSchema } from '#shared/api/definitions.ts'
import { ROLES, tokenSpecSchema } from '#shared/definitions/consumers/access.ts'
import { defaultsSpecSchema } from '#shared/definitions/defaults.ts'
import { kindNames } from '#shared/definitions/kinds.ts'
import { specSchemas, metadataShape } from '#shared/definitions/spec-schemas.ts'
import { ERROR_CODES, type ErrorCode } from '#shared/base/errors.ts'
import { VERSION } from '#shared/base/version.ts'
import { missingRight } from '../../access/rights.ts'
import { nameSchema } from '#shared/schemas/common.ts'

/** An OpenAPI Schema Object. */
type JsonSchema = Readonly<Record<string, unknown>>

/** The parts of an OpenAPI document that our own code reads. */
export type OpenApi = {
  readonly openapi: string
  readonly paths: Readonly<Record<string, Readonly<Record<string, object>>>>
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> }
}

/** Describes calls as OpenAPI 3.1. */
export function openApi(contracts: readonly Contract[]): OpenApi {
  const components = new Components()
  const paths: Record<string, Record<string, object>> = {}
  for (const contract of contracts) {
    const { method, path } = methodAndPath(contract)
    paths[path] = { ...paths[path], [method.toLowerCase()]: operationObject(components, contract) }
  }
  return {
    openapi: '3.1.0',
    ...HEAD,
    paths,
    components: { ...SECURITY, schemas: components.schemas() },
  }
}

const HEAD = {
  info: {
    title: 'Raftway control plane',
    version: VERSION,
    license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    description:
      'Any node accepts any request. `Raftway-Revision` in each response is the revision of that node. ' +
      'With `--auth off`, no token is required.',
  },
  servers: [
    { url: '.', description: 'The node that serves this document' },
    { url: 'http://127.0.0.1:7400', description: 'A local node with the default options' },
  ],
  security: [{ token: [] }, { certificate: [] }],
}

const SECURITY = {
  securitySchemes: {
    token: { type: 'http', scheme: 'bearer', description: 'Created by `raftway token create`.' },
    certificate: {
      type: 'mutualTLS',
      description: 'The certificate of a node or gateway in the cluster.',
    },
  },
}

/** RFC 9457. Some errors have further members, such as `currentRevision`. */
const problemSchema = z.looseObject({
  type: z.string(),
  title: z.string(),
  status: z.int(),
  detail: z.string().describe('What went wrong, and what to do.'),
  code: z
    .enum(Object.keys(ERROR_CODES) as [ErrorCode, ...ErrorCode[]])
    .describe('Stable. Match on it, never on the text.'),
  issues: z
    .array(z.strictObject({ path: z.string(), message: z.string() }))
    .describe('Each issue with its location.'),
})

/** Schemas by name: each appears once in the document, however often it is used. */
class Components {
  readonly #registry = z.registry<{ id: string }>()

  constructor() {
    this.#registry.add(problemSchema, { id: 'Problem' })
    for (const [name, options] of Object.entries<z.ZodOptional>(
      defaultsSpecSchema().shape.plugins.unwrap().shape,
    )) {
      this.#registry.add(options.unwrap(), { id: `plugin.${name}` })
    }
    this.#registry.add(routeExplanationSchema, { id: 'RouteExplanation' })
    const {
      hash: _hash,
      lastFour: _lastFour,
      enrolled: _enrolled,
      ...asked
    } = tokenSpecSchema.shape
    this.#registry.add(z.strictObject(asked), { id: 'TokenRequest' })
    this.#registry.add(mergePatchSchema, { id: 'MergePatch' })
    this.#addDefinitions()
  }

  /** Adds the components that contracts name with `documentedAs`. */
  #addDefinitions(): void {
    const named = <S extends z.ZodType>(id: string, schema: S): S => {
      this.#registry.add(schema, { id })
      return schema
    }
    const kinds = kindNames().map((kind) => {
      const spec = named(`${kind}Spec`, specSchemas()[kind])
      const own = { kind: z.literal(kind), name: nameSchema, ...metadataShape(kind), spec }
      // A response may be written back as it is.
      const ignored = z.unknown().optional()
      const input = z.strictObject({ ...own, revision: ignored, createdRevision: ignored })
      named(`Put${kind}Body`, input.partial({ kind: true, name: true }))
      return {
        stored: named(kind, definitionSchema.extend(own)),
        input: named(`${kind}Input`, input),
        put: named(
          `Put${kind}Operation`,
          input.extend({ ...operationSchema.shape, op: z.literal('put') }),
        ),
      }
    })
    const { ifRevision } = operationSchema.shape
    const deletion = named(
      'DeleteOperation',
      deletedSchema.extend({ op: z.literal('delete'), ifRevision }),
    )
    named('Definition', z.union(kinds.map(({ stored }) => stored)))
    named('DefinitionInput', z.union(kinds.map(({ input }) => input)))
    named('Operation', z.union([...kinds.map(({ put }) => put), deletion]))
  }

  /** A reference to the schema, under this name unless it has one. */
  refer(schema: z.ZodType, id: string): JsonSchema {
    const component = schema.meta()?.['x-component']
    if (typeof component === 'string') return { $ref: formatUri(component) }
    // Client generators fail on nested objects in a union unless its variants have names.
    if (schema instanceof z.ZodUnion)
      schema.options.forEach((option, at) => this.refer(option as z.ZodType, `${id}${at + 1}`))
    if (!this.#registry.has(schema)) this.#registry.add(schema, { id })
    return { $ref: formatUri(this.#registry.get(schema)?.id ?? id) }
  }

  schemas(): Readonly<Record<string, JsonSchema>> {
    const { schemas } = z.toJSONSchema(this.#registry, { ...HOW, uri: formatUri })
    const plain = Object.entries(schemas).map(([id, given]) => {
      const { $id: _, $schema: __, id: ___, ...schema } = given
      return [id, schema] as const
    })
    return JSON.parse(JSON.stringify(Object.fromEntries(plain)), resolveComponent)
  }
}

/** Replaces a schema that `documentedAs` has marked with a reference. */
function resolveComponent(_name: string, value: JsonSchema | null): unknown {
  const component = value?.['x-component']
  return typeof component === 'string' ? { $ref: formatUri(component) } : value
}

const HOW = { io: 'input', unrepresentable: 'any' } as const

function formatUri(id: string): string {
  return `#/components/schemas/${id}`
}

function operationObject(components: Components, contract: Contract): object {
  const { id, summary, tag, query = {}, headers = {}, body, errors = [] } = contract
  const need = usualNeed(contract)
  const inPath = [...contract.route.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name)
  const parameters = [
    ...inPath.map((name) => parameter('path', name, z.string())),
    ...Object.entries(query)
      .filter(([, schema]) => schema.meta()?.['isInternal'] !== true)
      .map(([name, schema]) => parameter('query', name, schema)),
    ...Object.entries(headers).map(([name, schema]) => parameter('header', name, schema)),
  ]
  const responses = { [successStatus(contract)]: contract.response, ...contract.otherResponses }
  const name = id.charAt(0).toUpperCase() + id.slice(1)
  return {
    operationId: id,
    summary,
    tags: [tag],
    description: whoMay(need),
    ...(need === 'open' ? { security: [] } : {}),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: bodyObject(components, contract, body, name) }),
    responses: {
      ...errorResponses(errors),
      ...Object.fromEntries(
        Object.entries(responses).map(([status, content]) => [
          status,
          responseObject(components, content, `${name}${status < '300' ? 'Answer' : status}`),
        ]),
      ),
      default: problemResponse('Any other error.'),
    },
  }
}

/** The right that a call needs without parameters. */
export function usualNeed({ need }: Contract): RequiredRight {
  return typeof need === 'function' ? need({ params: {}, query: new URLSearchParams() }) : need
}

/** The roles that may make a call. */
function whoMay(need: RequiredRight): string {
  if (need === 'open') return 'Needs no token.'
  const roles = ROLES.filter((role) => missingRight({ role, kinds: null }, need) === null)
  return `For tokens of role ${roles.join(', ')}.`
}

function parameter(place: 'path' | 'query' | 'header', name: string, given: z.ZodType): object {
  const { $schema: _, description, ...schema } = z.toJSONSchema(given, HOW)
  return {
    name,
    in: place,
    ...(given.isOptional() ? {} : { required: true }),
    ...(description === undefined ? {} : { description }),
    schema,
  }
}

function bodyObject(
  components: Components,
  { route }: Contract,
  body: z.ZodType,
  name: string,
): object {
  const isOptional = body instanceof z.ZodObject && body.safeParse({}).success
  const media = { schema: components.refer(body, `${name}Body`) }
  const isPatch = route.startsWith('PATCH')
  return {
    required: isPatch || !isOptional,
    content: {
      'application/json': media,
      ...(isPatch && { 'application/merge-patch+json': media }),
    },
  }
}

function responseObject(components: Components, content: Content, name: string): object {
  if (content === null) return { description: 'No content.' }
  if (content instanceof z.ZodType) {
    const schema = components.refer(content, name)
    return { description: 'Done.', content: { 'application/json': { schema } } }
  }
  const { mediaTypes, schema } = content
  // The schema describes one line of a stream. OpenAPI 3.2 calls it `itemSchema`.
  const described = schema === undefined ? {} : { 'x-itemSchema': components.refer(schema, name) }
  const types = mediaTypes.map((each) => [each, described] as const)
  return { description: 'Done.', content: Object.fromEntries(types) }
}

/** One response for each status that the codes have. */
function errorResponses(codes: readonly ErrorCode[]): Readonly<Record<string, object>> {
  const byStatus = Map.groupBy(codes, (code) => ERROR_CODES[code].status)
  return Object.fromEntries(
    [...byStatus].map(([status, same]) => [
      status,
      problemResponse(same.map((code) => `\`${code}\`: ${ERROR_CODES[code].title}.`).join(' ')),
    ]),
  )
}

function problemResponse(description: string): object {
  const schema = { $ref: formatUri('Problem') }
  return { description, content: { 'application/problem+json': { schema } } }
}
