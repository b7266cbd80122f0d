import { z } from 'zod'
import { OUTCOMES } from '#shared/records/outcome.ts'
import { DESCRIPTION_CHARS_MAX } from '#shared/base/bounds.ts'
import { labelsSchema, nameSchema } from '#shared/schemas/common.ts'
import { secondsSchema } from '#shared/schemas/duration-schema.ts'
import { RECORD_FIELD_NAMES, SINK_DESTINATIONS } from './destination-schemas.ts'

/** APIs, labels and statuses that a Sink can select records by. */
const SINK_APIS_MAX = 1_000
const SINK_STATUSES_MAX = 100
/** Records in one batch for a Sink. @limit Access records and metrics */
const SINK_BATCH_RECORDS_MAX = 100_000
const SINK_BATCH_BYTES_MIN = 64 * 1024
/** Size of one batch for a Sink. @limit Access records and metrics */
const SINK_BATCH_BYTES_MAX = 32 * 1024 * 1024
const SINK_BATCH_SECONDS_MAX = 3_600

const STATUS_CLASSES = ['1xx', '2xx', '3xx', '4xx', '5xx'] as const

const selectionSchema = z.strictObject({
  apis: z
    .array(nameSchema)
    .min(1)
    .max(SINK_APIS_MAX)
    .optional()
    .describe('Requests to these APIs.'),
  labels: labelsSchema.optional().describe('Requests to APIs with all these labels.'),
  statuses: z
    .array(z.union([z.enum(STATUS_CLASSES), z.int().min(100).max(599)]))
    .min(1)
    .max(SINK_STATUSES_MAX)
    .optional()
    .describe('Requests that ended with one of these: 5xx, 404.'),
  outcomes: z
    .array(z.enum(OUTCOMES))
    .min(1)
    .max(OUTCOMES.length)
    .optional()
    .describe(
      'Requests with one of these outcomes. `failed` includes errors sent with status 200.',
    ),
})

const batchSchema = z.strictObject({
  recordsMax: z
    .int()
    .min(1)
    .max(SINK_BATCH_RECORDS_MAX)
    .optional()
    .describe('Default 5000; for s3 50000.'),
  bytesMax: z
    .int()
    .min(SINK_BATCH_BYTES_MIN)
    .max(SINK_BATCH_BYTES_MAX)
    .optional()
    .describe('Size as JSON lines. Default 4 MiB; for s3 16 MiB.'),
  interval: secondsSchema(1, SINK_BATCH_SECONDS_MAX)
    .optional()
    .describe('How long a gateway collects records. Default 2s; for s3 5m.'),
})

const TYPES = Object.keys(SINK_DESTINATIONS) as readonly SinkType[] // The keys of a constant object.

/** The spec of a Sink: it receives the access records of gateways. */
export const sinkSpecSchema = z
  .strictObject({
    ...SINK_DESTINATIONS,
    only: selectionSchema
      .optional()
      .describe('Which records are sent: those that match every field here. Omitted: all.'),
    without: z
      .array(z.enum(RECORD_FIELD_NAMES).exclude(['time']))
      .min(1)
      .max(RECORD_FIELD_NAMES.length)
      .optional()
      .describe('Fields that are not sent, such as client and userAgent.'),
    batch: batchSchema
      .optional()
      .describe('A batch is sent as soon as it has reached one of these.'),
    description: z.string().max(DESCRIPTION_CHARS_MAX).optional().describe('A free-form note.'),
  })
  .refine(
    (spec) => TYPES.filter((type) => spec[type] !== undefined).length === 1,
    `must have exactly one of ${TYPES.map((type) => `\`${type}\``).join(', ')}`,
  )

type SinkType = keyof typeof SINK_DESTINATIONS
export type SinkSpec = z.infer<typeof sinkSpecSchema>
export type SinkSelection = z.infer<typeof selectionSchema>
