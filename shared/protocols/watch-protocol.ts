import { z } from 'zod'
import { ALARM_CHARS_MAX, ALARMS_MAX } from '../base/alarms.ts'
import type { DefinitionChange } from '../definitions/changes.ts'
import { kindNames, type Definition, type Kind } from '../definitions/kinds.ts'
import {
  FAILING_TARGETS_MAX,
  PLUGIN_LOADS_MAX,
  QUARANTINED_MAX,
  REPORTED_PLUGINS_MAX,
} from '../base/bounds.ts'
import { loadMemberSchemas } from '../definitions/spec-member.ts'
import { registered } from '../registry/registry.ts'
import { TARGET_STANDINGS } from './target-standings.ts'
import { ZONE_NAME } from '../base/zone.ts'
import type { ComparisonRequest } from './comparison-protocol.ts'
import type { TestRequestLine } from './test-request-protocol.ts'
import { COUNTS_LENGTH } from './rollout-protocol.ts'
import { loadable, lazy } from '../base/lazy.ts'

/**
 * One line of `GET /v1/watch`. A stream begins with `snapshot`, or, with `from`, with the changes since then.
 *
 * `compacted` announces a snapshot instead of changes. The changes are no longer kept, or a gateway's group has
 * gained or lost the Consumers. `closed` is the last line if the node ends the stream on purpose.
 *
 * Revisions only increase. None repeats. A gateway gets only those that change the config of its group, with the hash of that config.
 * Other watchers get all.
 */
export type WatchLine =
  | { readonly type: 'snapshot'; readonly revision: number; readonly count: number }
  | { readonly type: 'definition'; readonly definition: Definition }
  | { readonly type: 'snapshot-end'; readonly revision: number; readonly hash: string }
  | {
      readonly type: 'change'
      readonly revision: number
      /** Config hash after this change. */
      readonly hash: string
      readonly changes: readonly DefinitionChange[]
    }
  | {
      readonly type: 'bookmark'
      readonly revision: number
      /** A human-readable reason why this node may lack recent changes. Absent while the node follows the cluster. */
      readonly stale?: string
    }
  | { readonly type: 'compacted'; readonly revision: number }
  | { readonly type: 'closed'; readonly code: string; readonly reason: string }
  /** The URLs of the members' APIs, at the start and after each change. Only with `members=true`, and possible at any position. */
  | { readonly type: 'members'; readonly urls: readonly string[] }
  /**
   * Only for gateways, as are the next types, and possible at any position. The node has too many gateways. A gateway that knows a
   * node with spare capacity moves there.
   */
  | { readonly type: 'crowded' }
  /** Two processes have the same name and installation. The one that started earlier than `instance` takes another installation. */
  | { readonly type: 'duplicate'; readonly instance: string }
  /** An operator has confirmed that the gateway may replace its config with that of this node's cluster. */
  | { readonly type: 'confirmed' }
  | ComparisonRequest
  | TestRequestLine
  | ExtensionLine

/** A message from the part of an extension on a node to its part in a gateway. */
export type ExtensionLine = {
  readonly type: 'extension'
  readonly name: string
  readonly body: unknown
}

/** The type of each `gatewayReport`, by the name of its extension. The extension adds it with `declare module`. */
export interface ExtensionReports {}

/** The schema of each `gatewayReport`. */
export const extensionReportSchemas = loadable('loadCalls()', () =>
  loadMemberSchemas<ExtensionReports>(
    new Map(
      registered().extensions.flatMap(({ name, gatewayReport: schema }) =>
        schema === undefined ? [] : [[name, { schema }] as const],
      ),
    ),
  ),
)

const alarmText = z.string().max(ALARM_CHARS_MAX)

/** The alarms of a node or gateway. */
export const alarmsSchema = z
  .array(z.strictObject({ name: alarmText, reason: alarmText, since: alarmText }))
  .max(ALARMS_MAX)

/** A gateway of another release may count more or fewer statuses. */
const countsSchema = z.array(z.int().min(0)).max(2 * COUNTS_LENGTH)
const trafficSchema = z.strictObject({
  ms: z.int().min(0),
  all: countsSchema,
  affected: countsSchema,
})

const pluginLoadSchema = z.strictObject({
  api: z.string().max(64),
  plugin: z.string().max(64),
  msPerSecond: z.number().min(0).describe('Summed over all workers. 1000 is one whole worker.'),
})

/** The time that a plugin has recently taken for an API. */
export type PluginLoad = z.infer<typeof pluginLoadSchema>

/** See `gateway/control/installation.ts`. */
export const installationSchema = z.string().regex(/^[\w-]{1,32}$/)

/** The targets that fail the requests of a gateway. */
export const failingTargetsSchema = z
  .array(
    z.strictObject({
      upstream: z.string().max(300),
      url: z.string().max(2_048),
      reason: z.string().max(4_096),
    }),
  )
  .max(FAILING_TARGETS_MAX)

/** The plugins that took the most time in a gateway. */
export const pluginLoadsSchema = z.array(pluginLoadSchema).max(PLUGIN_LOADS_MAX)

/** The definitions that a gateway cannot use. */
export const quarantinedSchema = lazy(() =>
  z
    .array(
      z.strictObject({
        kind: z.enum(kindNames() as [Kind, ...Kind[]]),
        name: z.string().max(64),
        reason: z.string().max(4_096),
      }),
    )
    .max(QUARANTINED_MAX),
)

/** The report of a gateway to the node that it watches: `POST /v1/gateways/{name}/report`. */
export const gatewayReportSchema = z.strictObject({
  /** The highest revision that every worker serves. */
  revision: z.int().min(0),
  hash: z.string().regex(/^[0-9a-f]{64}$/),
  /** The cluster that `revision` and `hash` belong to. Present only if the watched node is in a different one. */
  otherCluster: z.string().max(64).optional(),
  version: z.string().max(64),
  /** See `shared/base/features.ts`. Omitted: the lowest. */
  featureLevel: z.int().min(1).optional(),
  /** The operator's plugins. Omitted: none. */
  plugins: z.array(z.string().max(64)).max(REPORTED_PLUGINS_MAX).optional(),
  workers: z.int().min(0).max(1024).optional(),
  routes: z.int().min(0).optional(),
  source: z.enum(['control-plane', 'last-good-file', 'definitions']).optional(),
  /** `serving`, or `stopped` in a gateway's last report. */
  status: z.string().max(256).optional(),
  /** Nodes forget the gateway after this long without a report, if that is sooner than their own setting. */
  forgetAfterMs: z.int().min(1).optional(),
  labels: z.record(z.string().max(64), z.string().max(64)).optional(),
  /** Host and port for requests. `0.0.0.0` or `[::]`: any address of the machine. Omitted with `--http off`. */
  http: z.string().max(300).optional(),
  /** Targets that fail their requests, or get none because they failed. `upstream`: `Upstream/pets`, or `Api/petstore` for its own. */
  failing: failingTargetsSchema.optional(),
  /** The targets that the gateway has called or checked, the worst first. */
  targets: z
    .array(
      z.strictObject({
        upstream: z.string().max(300),
        url: z.string().max(2_048),
        state: z.enum(TARGET_STANDINGS),
        backup: z.literal(true).optional(),
        zone: z.string().regex(ZONE_NAME).optional(),
        failingSince: z.iso.datetime().optional(),
        lastFailure: z
          .strictObject({ time: z.iso.datetime(), reason: z.string().max(4_096) })
          .optional(),
      }),
    )
    .max(FAILING_TARGETS_MAX)
    .optional(),
  /** How many further targets there are. */
  targetsOmitted: z.int().min(1).optional(),
  /** The upstreams whose discovery fails, or finds no targets. */
  discoveryFailures: z
    .array(
      z.strictObject({
        upstream: z.string().max(300),
        reason: z.string().max(4_096),
        since: z.iso.datetime(),
      }),
    )
    .max(FAILING_TARGETS_MAX)
    .optional(),
  /** The busiest plugins of the last few seconds. */
  pluginLoads: pluginLoadsSchema.optional(),
  alarms: alarmsSchema.optional(),
  /** Tells gateways with one name apart. A restart or a reload keeps it. */
  installation: installationSchema.optional(),
  /** Identifies the process, and sorts by its start. Rollouts choose their canaries by it. */
  instance: z.string().max(32).optional(),
  /** A reload has started this process, so the previous one did not crash. */
  isReloaded: z.boolean().optional(),
  /** The traffic during a step of a rollout. `fault`: why the gateway cannot serve the change. */
  rollout: z
    .strictObject({
      id: z.string().max(64),
      step: z.int().min(0),
      /** It was not a canary when it measured this. */
      isStable: z.boolean().optional(),
      fault: z.string().max(4_096).nullable(),
      now: trafficSchema,
      past: trafficSchema,
    })
    .optional(),
  /** By the name of the extension. A node drops those that it does not have. */
  get extensions() {
    return z.object(extensionReportSchemas()).optional()
  },
  get quarantined() {
    return quarantinedSchema()
  },
})

export type GatewayReport = z.infer<typeof gatewayReportSchema>

/** Encodes one line of a watch. */
export function encodeLine(line: WatchLine): Buffer {
  return Buffer.from(`${JSON.stringify(line)}\n`)
}
