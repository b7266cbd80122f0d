// Shapes that several calls share.
import { z } from 'zod'
import { labelsSchema, nameSchema } from '../../../shared/definitions/common.ts'
import { KIND_NAMES, type Kind } from '../../../shared/definitions/kinds.ts'
import { SPEC_SCHEMAS } from '../../../shared/definitions/spec-schemas.ts'
import { ERROR_CODES, type ErrorCode } from '../../../shared/errors.ts'
import {
  IDEMPOTENCY_KEY_CHARS_MAX,
  MESSAGE_CHARS_MAX,
  WAIT_APPLIED_MS_DEFAULT,
} from '../../limits.ts'
import { WAIT_APPLIED_MS_MAX } from '../../../shared/limits.ts'

export const revisionSchema = z.int().min(0)
export const kindSchema = z.enum(KIND_NAMES as [Kind, ...Kind[]])
export const momentSchema = z.string().describe('A time in UTC: 2026-01-31T12:00:00.000Z')
export const messageSchema = z
  .string()
  .max(MESSAGE_CHARS_MAX)
  .optional()
  .describe('Why, for the history.')
export const ifConfigRevisionSchema = revisionSchema
  .optional()
  .describe('The write happens only if the config is still at this revision.')

/** RFC 9457. Some errors have further members, such as `currentRevision`. */
export const problemSchema = z.looseObject({
  type: z.string(),
  title: z.string(),
  status: z.int(),
  detail: z.string().describe('What went wrong, and what to do.'),
  code: z
    .enum(Object.keys(ERROR_CODES) as [ErrorCode, ...ErrorCode[]])
    .describe('Stable. Match on it, never on the text.'),
  issues: z
    .array(z.strictObject({ path: z.string(), message: z.string() }))
    .describe('Each mistake with its place.'),
})

const rolloutSchema = z.strictObject({
  revision: revisionSchema,
  gateways: z.int(),
  applied: z.int(),
  behind: z.array(
    z.strictObject({ name: z.string(), revision: revisionSchema, reason: z.string() }),
  ),
})

/** Every write has it if it waited. */
export const rollout = {
  rollout: rolloutSchema
    .optional()
    .describe('With `wait=applied`: which gateways serve the write.'),
}

const numbers = { revision: revisionSchema, createdRevision: revisionSchema }

/** A definition of each kind, as nodes answer it. */
export const DEFINITIONS = byKind((kind) =>
  z.strictObject({
    kind: z.literal(kind),
    name: nameSchema,
    labels: labelsSchema.optional(),
    spec: SPEC_SCHEMAS[kind],
    ...numbers,
    ...rollout,
  }),
)

/** A definition of each kind, as clients write it. The numbers of a response may stay in it. */
export const DEFINITION_INPUTS = byKind((kind) =>
  z.strictObject({
    kind: z.literal(kind),
    name: nameSchema,
    labels: labelsSchema.optional(),
    spec: SPEC_SCHEMAS[kind],
    revision: z.unknown().optional(),
    createdRevision: z.unknown().optional(),
  }),
)

export const anyDefinitionSchema = z.union(KIND_NAMES.map((kind) => DEFINITIONS[kind]))
export const anyInputSchema = z.union(KIND_NAMES.map((kind) => DEFINITION_INPUTS[kind]))

const writtenSchema = z.strictObject({
  op: z.enum(['put', 'delete']),
  kind: kindSchema,
  name: z.string(),
  revision: revisionSchema,
  created: z.boolean(),
})

/** What a write of many definitions answers. */
export const manyWritten = {
  revision: revisionSchema,
  results: z.array(writtenSchema),
  unchanged: z.boolean().describe('Nothing differed, so there is no new revision.'),
  ...rollout,
}

/** Parameters of every read of definitions. */
export const READ_QUERY = {
  consistency: z
    .enum(['linearizable', 'stale'])
    .optional()
    .describe('`stale` answers at once, from what this node has. Default linearizable.'),
}

/** Parameters of every write of definitions. */
export const WRITE_QUERY = {
  wait: z.enum(['applied']).optional().describe('Answer when gateways serve the write.'),
  timeoutMs: z
    .int()
    .min(0)
    .max(WAIT_APPLIED_MS_MAX)
    .optional()
    .describe(`How long \`wait\` waits. Default ${WAIT_APPLIED_MS_DEFAULT}.`),
  dryRun: z.boolean().optional().describe('Check everything, and change nothing.'),
}

export const WRITE_HEADERS = {
  'Idempotency-Key': z
    .string()
    .max(IDEMPOTENCY_KEY_CHARS_MAX)
    .optional()
    .describe('A write that is repeated with the same key happens once.'),
  'Raftway-Author': z.string().optional().describe('Who writes, for the history.'),
}

function byKind<T>(make: (kind: Kind) => T): Readonly<Record<Kind, T>> {
  // Every kind gets its value here.
  return Object.fromEntries(KIND_NAMES.map((kind) => [kind, make(kind)])) as Record<Kind, T>
}
