import { z } from 'zod'
import { HOST_CHARS_MAX, PATH_CHARS_MAX, TIMEOUT_MS_MAX } from '../../base/bounds.ts'
import { durationSchema, timeoutSchema } from '../../schemas/duration-schema.ts'

const CHECK_INTERVAL_MS_MIN = 50
const CHECK_STATUSES_MAX = 32
const CHECKS_IN_ROW_MAX = 100
const FAILURES_IN_ROW_MAX = 1_000

/** How gateways check the health of a target. */
const CHECK_TYPES = ['http', 'tcp', 'grpc'] as const

export type CheckType = (typeof CHECK_TYPES)[number]

const activeSchema = z
  .strictObject({
    type: z
      .enum(CHECK_TYPES)
      .optional()
      .describe(
        'http (default): GET with an expected status. tcp: a connection opens. grpc: grpc.health.v1.Health/Check.',
      ),
    path: z
      .string()
      .max(PATH_CHARS_MAX)
      .regex(/^\/[!-~]*$/, 'must begin with "/" and have no spaces')
      .optional()
      .describe('The path of an http check. Default /.'),
    host: z
      .string()
      .max(HOST_CHARS_MAX)
      .regex(/^[A-Za-z0-9._:[\]-]+$/, 'must be a host, with an optional port')
      .optional()
      .describe(
        'The Host of an http or grpc check. Default: the name in `hostHeader`, or else the host of the target.',
      ),
    statuses: z
      .array(z.int().min(100).max(599))
      .min(1)
      .max(CHECK_STATUSES_MAX)
      .optional()
      .describe('Status codes of a healthy target, for http checks. Default: 200 to 399.'),
    service: z
      .string()
      .max(PATH_CHARS_MAX)
      .optional()
      .describe('The service name of a grpc check. Default: the whole server.'),
    port: z.int().min(1).max(65_535).optional().describe('Default: the port of the target.'),
    interval: durationSchema(CHECK_INTERVAL_MS_MIN, TIMEOUT_MS_MAX)
      .optional()
      .describe(
        'The time between two checks of a target. Each worker runs its own checks. Default 10s.',
      ),
    timeout: timeoutSchema.optional().describe('The timeout of one check. Default 2s.'),
    unhealthyAfter: z
      .int()
      .min(1)
      .max(CHECKS_IN_ROW_MAX)
      .optional()
      .describe('A target gets no requests after this many failed checks in a row. Default 3.'),
    healthyAfter: z
      .int()
      .min(1)
      .max(CHECKS_IN_ROW_MAX)
      .optional()
      .describe('It gets requests again after this many successful checks in a row. Default 2.'),
  })
  .refine(({ type, path }) => path === undefined || (type ?? 'http') === 'http', {
    path: ['path'],
    message: 'applies only to checks of type http',
  })
  .refine(({ type, statuses }) => statuses === undefined || (type ?? 'http') === 'http', {
    path: ['statuses'],
    message: 'applies only to checks of type http',
  })
  .refine(({ type, host }) => host === undefined || type !== 'tcp', {
    path: ['host'],
    message: 'applies only to checks of type http and grpc',
  })
  .refine(({ type, service }) => service === undefined || type === 'grpc', {
    path: ['service'],
    message: 'applies only to checks of type grpc',
  })

const passiveSchema = z.strictObject({
  failuresInRow: z
    .int()
    .min(1)
    .max(FAILURES_IN_ROW_MAX)
    .optional()
    .describe(
      'Eject a target after this many failures in a row: no response, a malformed one, or 5xx or its equivalent, such as the gRPC status UNAVAILABLE. Default 5.',
    ),
  ejectionTime: timeoutSchema
    .optional()
    .describe(
      'How long the target is ejected. The time doubles with each further ejection. Default 30s.',
    ),
  ejectionTimeMax: timeoutSchema
    .optional()
    .describe('The maximum ejection time. Default 5m, or `ejectionTime` if that is more.'),
  ejectPercentMax: z
    .int()
    .min(1)
    .max(100)
    .optional()
    .describe(
      'The largest share of targets that may be ejected at the same time, unless a healthy backup can replace them. Default 50.',
    ),
})

/** Decides which targets receive requests. */
export const healthSchema = z.strictObject({
  active: activeSchema
    .optional()
    .describe('Active checks: the gateway sends its own requests to targets. Omitted: no checks.'),
  passive: passiveSchema
    .optional()
    .describe(
      'Passive checks: eject targets whose responses to clients fail. Omitted: targets are never ejected, unless there is a backup and no active check.',
    ),
  panicPercent: z
    .int()
    .min(0)
    .max(100)
    .optional()
    .describe(
      'If a smaller share of the targets than this is healthy, all of them get requests, because the checks are ' +
        'probably wrong. 0: never; requests then get 503 UPSTREAM_UNHEALTHY if no target is healthy. Default 10.',
    ),
  slowStart: timeoutSchema
    .optional()
    .describe(
      'A new or recovered target gets its full share of requests only after this time. Default: immediately.',
    ),
})

export type HealthSpec = z.infer<typeof healthSchema>
