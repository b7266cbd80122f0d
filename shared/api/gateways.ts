import { z } from 'zod'
import { countsReportSchema } from '../protocols/count-protocol.ts'
import { usageReportSchema, usageResponseSchema } from '../protocols/usage-protocol.ts'
import {
  alarmsSchema,
  gatewayReportSchema,
  failingTargetsSchema,
  pluginLoadsSchema,
  quarantinedSchema,
} from '../protocols/watch-protocol.ts'
import { revisionSchema, timeSchema } from './common.ts'
import { groupSchema } from '../schemas/common.ts'
import { GATEWAYS_MAX, HOST_CHARS_MAX } from '../base/bounds.ts'
import { TARGET_STANDINGS } from '../protocols/target-standings.ts'
import {
  type RequiredRight,
  type RequestLine,
  type ResponseOf,
  defineContracts,
} from './contract.ts'

const gatewaysSchema = z.strictObject({
  items: z.array(
    z.strictObject({
      name: z.string(),
      installation: z
        .string()
        .nullable()
        .describe(
          'Tells gateways with one name apart. It depends on the machine and the data directory.',
        ),
      group: z.string().describe('Its gateway group.'),
      node: z.string().describe('The node that it watches.'),
      token: z.string().nullable().describe('Name of the token that it connected with.'),
      connected: z.boolean(),
      revision: revisionSchema.nullable().describe('What it serves.'),
      hash: z.string().nullable(),
      otherCluster: z
        .string()
        .nullable()
        .describe('The id of the cluster whose config it serves, if that is not this cluster.'),
      behind: z.int().nullable().describe('How many changes of its group it has not applied.'),
      lastReportMs: z.number().describe('Time since its last report.'),
      version: z.string().nullable(),
      plugins: z.array(z.string()).optional().describe('Its custom plugins. Omitted: none.'),
      workers: z.int().nullable(),
      routes: z.int().nullable(),
      source: z.string().nullable(),
      status: z.string().nullable(),
      get quarantined() {
        return quarantinedSchema().describe('Definitions that the gateway cannot use, and why.')
      },
      failing: failingTargetsSchema.describe(
        'Targets that fail its requests, or get none because they failed.',
      ),
      pluginLoads: pluginLoadsSchema.describe(
        'The plugins that took the most time in the last few seconds, by API.',
      ),
      alarms: alarmsSchema.describe(
        'Its ongoing faults, such as a full disk or undelivered access records.',
      ),
      labels: z.record(z.string(), z.string()),
      http: z
        .string()
        .nullable()
        .describe('Host and port on which it accepts requests, as this cluster sees it.'),
    }),
  ),
})

const standingSchema = z.enum(TARGET_STANDINGS)

const targetsSchema = z.strictObject({
  items: z
    .array(
      z.strictObject({
        upstream: z.string().describe('`Upstream/pets`, or `Api/petstore` for an inline upstream.'),
        url: z.string(),
        backup: z
          .literal(true)
          .optional()
          .describe('On all gateways, it receives requests only while the other targets fail.'),
        zone: z.string().optional().describe('Its availability zone, if it has one.'),
        state: standingSchema.describe('The worst state on any gateway.'),
        gateways: z.array(z.strictObject({ name: z.string(), state: standingSchema })),
        failingSince: timeSchema
          .optional()
          .describe('When a gateway first saw it fail. Omitted: it is not failing.'),
        lastFailure: z
          .strictObject({ time: timeSchema, reason: z.string(), gateway: z.string() })
          .nullable(),
      }),
    )
    .describe('The targets that connected gateways have called or checked, the worst first.'),
  discoveryFailures: z
    .array(
      z.strictObject({
        upstream: z.string(),
        reason: z.string().describe('From the gateway on which it has failed the longest.'),
        since: timeSchema,
        gateways: z.array(z.string()).describe('The gateways on which it fails.'),
      }),
    )
    .describe('The upstreams whose discovery fails, or finds no targets.'),
  incomplete: z
    .array(z.string())
    .describe('Gateways with too many targets to report. They omit the healthy ones first.'),
})

const countsSchema = z.strictObject({
  seed: z.array(z.int()).nullable(),
  counts: countsReportSchema.shape.counts,
})

/** The name of a gateway. By default it is a host name, so it allows more characters than the name of a definition. */
export const gatewayNameSchema = z
  .string()
  .refine(
    (name) =>
      name.length <= HOST_CHARS_MAX && /^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/.test(name),
    `must be 1 to ${HOST_CHARS_MAX} letters, digits, ".", "_" and "-"`,
  )

/** A call that the gateway `{name}` makes for itself. */
export const FROM_GATEWAY = {
  need: ({ params: { name = '' }, query }: RequestLine): RequiredRight => ({
    right: 'report',
    gateway: String(name),
    group: query.get('group') ?? undefined,
  }),
  params: { name: gatewayNameSchema },
  query: { group: groupSchema.optional() },
  isInternal: true,
} as const

/** Gateways, and the calls that they make themselves. */
export const GATEWAYS = defineContracts('Gateways', {
  listGateways: {
    route: 'GET /v1/gateways',
    need: { right: 'read' },
    summary: 'List gateways, and which revision each serves',
    response: gatewaysSchema,
  },
  listTargets: {
    route: 'GET /v1/targets',
    need: { right: 'read' },
    summary: 'List the state and the last failure of each target, across all gateways',
    query: { group: z.string().optional().describe('Only the gateways of this group.') },
    response: targetsSchema,
  },
  forgetGateway: {
    route: 'DELETE /v1/gateways/{name}',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'Remove a disconnected gateway from the list, and free its name for other tokens',
    response: z.strictObject({ name: z.string() }),
    errors: ['GATEWAY_NOT_FOUND', 'GATEWAY_CONNECTED'],
  },
  reportGateway: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/report',
    summary: 'Report the revision that a gateway serves',
    body: gatewayReportSchema,
    response: null,
  },
  enrolGateway: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/enrolment',
    summary: 'Bind the token of a gateway to its name',
    response: z.strictObject({ gateway: z.string() }),
    errors: ['TOKEN_USED_UP'],
  },
  reportUsage: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/usage',
    summary: 'Report the quota usage of a gateway, and get the totals',
    body: usageReportSchema,
    response: usageResponseSchema,
    errors: ['WRITE_UNCERTAIN', 'FEATURE_UNAVAILABLE'],
  },
  relayUsage: {
    route: 'POST /v1/usage-reports',
    need: { right: 'relay' },
    isInternal: true,
    summary: 'Internal: forward the usage reports of many gateways to the leader',
    body: z.strictObject({ reports: z.array(usageReportSchema).max(GATEWAYS_MAX) }),
    response: z.strictObject({ responses: z.array(usageResponseSchema) }),
    errors: ['WRITE_UNCERTAIN', 'FEATURE_UNAVAILABLE'],
  },
  exchangeCounters: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/counters',
    summary: 'Exchange the counts of shared rate limits between gateways',
    body: countsReportSchema,
    response: countsSchema,
  },
})

/** The known gateways. */
export type GatewayList = ResponseOf<typeof GATEWAYS.listGateways>
/** A gateway in the list. */
export type Gateway = GatewayList['items'][number]
/** The targets of all gateways, and the upstreams whose discovery fails. */
export type TargetList = ResponseOf<typeof GATEWAYS.listTargets>
/** A target, as all gateways see it. */
export type FleetTarget = TargetList['items'][number]
/** An upstream whose discovery fails on some gateways. */
export type DiscoveryFailure = TargetList['discoveryFailures'][number]
