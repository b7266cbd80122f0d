import { z } from 'zod'
import { kindNames, type Kind } from '../definitions/kinds.ts'
import { type Contract, type Frozen, documentedAs } from './contract.ts'
import { PAGE_ITEMS_MAX, WAIT_APPLIED_MS_MAX } from '../base/bounds.ts'
import { COMPARED_STATUSES, parseStatuses } from '../records/outcome.ts'
import { lazy } from '../base/lazy.ts'

const MESSAGE_CHARS_MAX = 1_024
const IDEMPOTENCY_KEY_CHARS_MAX = 128
const DIGEST_CHARS_MAX = 64
const WAIT_APPLIED_MS_DEFAULT = 5_000
/** Longest name that a client may claim for the history. */
export const AUTHOR_CHARS_MAX = 128

/** A config revision. */
export const revisionSchema = z.int().min(0)
/** The name of a kind. */
export const kindSchema = lazy(() => z.enum(kindNames() as [Kind, ...Kind[]]))
/** A time in a response. */
export const timeSchema = z.string().describe('A time in UTC: 2026-01-31T12:00:00.000Z')
/** The message of a write. Empty means none. */
export const messageSchema = z
  .string()
  .max(MESSAGE_CHARS_MAX)
  .nullish()
  .describe('The reason, for the history.')
/** A precondition on the whole config. */
export const ifConfigRevisionSchema = revisionSchema
  .optional()
  .describe(
    'The write happens only if the config is still at this revision. Self-service revisions, such as sign-ups, do not count.',
  )

const propagationSchema = z.strictObject({
  revision: revisionSchema,
  gateways: z.int(),
  applied: z.int(),
  behind: z.array(
    z.strictObject({ name: z.string(), revision: revisionSchema, reason: z.string() }),
  ),
  stopped: z
    .array(z.strictObject({ name: z.string(), revision: revisionSchema }))
    .optional()
    .describe(
      'Gateways that stopped recently without the write. If one restarts while it reaches no node, it serves its stored config.',
    ),
})

/** The response fields that every write may have. */
export const WRITE_OUTCOME = {
  rollout: propagationSchema
    .optional()
    .describe('With `wait=applied`: which gateways serve the write.'),
  warnings: z
    .array(z.string())
    .optional()
    .describe(
      'What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins.',
    ),
}

const rolloutIdSchema = z
  .string()
  .optional()
  .describe(
    'With status 202: the rollout that the write has started. The change is staged until that is promoted.',
  )

/** A stored definition of any kind. */
export const definitionSchema = z.strictObject({
  get kind() {
    return kindSchema()
  },
  name: z.string(),
  team: z.string().optional().describe('Omitted: `default`.'),
  sharedWith: z.array(z.string()).optional(),
  labels: z.record(z.string(), z.string()).optional(),
  spec: z.unknown(),
  revision: revisionSchema,
  createdRevision: revisionSchema,
  id: rolloutIdSchema,
  ...WRITE_OUTCOME,
})

/** The same, for responses that contain several kinds. */
export const anyDefinitionSchema = documentedAs('Definition', definitionSchema)

/** A definition as nodes return it. */
export type DefinitionResponse<Spec = unknown> = Omit<
  Frozen<z.output<typeof definitionSchema>>,
  'spec'
> & { readonly spec: Spec }

/** Which gateways serve a write. Responses have it as `rollout`. */
export type Propagation = Frozen<z.output<typeof propagationSchema>>

const writtenSchema = z.strictObject({
  op: z.enum(['put', 'delete']),
  get kind() {
    return kindSchema()
  },
  name: z.string(),
  revision: revisionSchema,
  created: z.boolean(),
})

/** The response to a write of many definitions. */
export const writtenManySchema = z.strictObject({
  revision: revisionSchema,
  results: z.array(writtenSchema),
  unchanged: z.boolean().describe('Nothing differed, so there is no new revision.'),
  id: rolloutIdSchema,
  ...WRITE_OUTCOME,
})

/** See `writtenManySchema`. */
export type WrittenMany = Frozen<z.output<typeof writtenManySchema>>

/** The number of items on a page. */
export const limitSchema = z
  .int()
  .min(1)
  .max(PAGE_ITEMS_MAX)
  .default(100)
  .describe('Maximum number of items.')

/** The query of a read. Unless it allows stale data, the node catches up before the handler runs. */
export const READ_QUERY = {
  consistency: z
    .enum(['linearizable', 'stale'])
    .optional()
    .describe('`stale` responds immediately, from the data of this node. Default linearizable.'),
}

/** The errors of every write of definitions. */
export const WRITE_ERRORS = [
  'INVALID_DEFINITION',
  'REVISION_CONFLICT',
  'ROLLOUT_RUNNING',
  'CONFIRMATION_NEEDED',
  'CONFIG_TOO_LARGE',
  'TOO_MANY_WRITES',
  'IDEMPOTENCY_KEY_REUSED',
  'WRITE_UNCERTAIN',
] as const

/** The query and headers of every write of definitions. */
export const WRITE = {
  query: {
    wait: z
      .enum(['applied'])
      .optional()
      .describe('Respond when the gateways of the groups that the write touches serve it.'),
    timeoutMs: z
      .int()
      .min(0)
      .max(WAIT_APPLIED_MS_MAX)
      .default(WAIT_APPLIED_MS_DEFAULT)
      .describe('How long `wait` waits.'),
    dryRun: z.boolean().default(false).describe('Check everything, and change nothing.'),
    confirm: z
      .string()
      .max(DIGEST_CHARS_MAX)
      .optional()
      .describe('`confirm` of the error CONFIRMATION_NEEDED that the same write has received.'),
    rollout: z
      .enum(['none'])
      .optional()
      .describe('Skip the steps that `rollout` in Defaults requires. Only for admins.'),
    expect: z
      .string()
      .refine(
        (text) => parseStatuses(text) !== null,
        `must list some of ${COMPARED_STATUSES.join()}`,
      )
      .optional()
      .describe(
        'If the write starts a rollout: the statuses that it is meant to cause, such as `401,429`.',
      ),
    // For the last of several transactions: `wait` must cover the groups of the earlier ones too.
    allGroups: z.boolean().default(false).meta({ isInternal: true }),
  },
  headers: {
    'Idempotency-Key': headerSchema(IDEMPOTENCY_KEY_CHARS_MAX).describe(
      'A write that is repeated with the same key is applied once.',
    ),
    'Raftway-Author': headerSchema(AUTHOR_CHARS_MAX).describe('The author, for the history.'),
  },
  errors: WRITE_ERRORS,
}

/** A call that writes definitions. */
export type WriteContract = Contract & Pick<typeof WRITE, 'query' | 'headers'>

function headerSchema(charsMax: number) {
  return z
    .string()
    .min(1)
    .max(charsMax)
    .regex(/^[\x20-\x7e\x80-\xff]*$/, 'must not contain control characters')
    .optional()
}
