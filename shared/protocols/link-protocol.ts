// A link is a gateway's watch that carries lines in both directions. No schemas here, so that gateways can load this file.
//
// The gateway requests it with `Upgrade` on `GET /v1/watch` (RFC 9110 7.8). A proxy may drop that header, and the node then sends a
// plain watch. The gateway then sends its reports with POST, as it does with those that are too long for a line.
import type { CountsResponse } from './count-protocol.ts'
import type { SharedCount } from './count-sum.ts'
import type { UsageReport } from './usage-protocol.ts'
import type { GatewayReport } from './watch-protocol.ts'

/** The value of `Upgrade`. */
export const LINK_PROTOCOL = 'raftway-link'

/** The prefix of every link line. The watch lines between them have a different prefix. */
export const LINK_LINE_START = '{"link":'

/** The part of a report that changes with every config change. */
export type Progress = Pick<GatewayReport, 'revision' | 'hash' | 'routes'>

/** Whether `report` equals `before`, apart from its progress, and from `pluginLoads`, which can wait for the next full report. */
export function isSameButProgress(before: GatewayReport | null, report: GatewayReport): boolean {
  if (before === null) return false
  return (
    before.version === report.version &&
    before.featureLevel === report.featureLevel &&
    before.otherCluster === report.otherCluster &&
    before.workers === report.workers &&
    before.source === report.source &&
    before.status === report.status &&
    before.forgetAfterMs === report.forgetAfterMs &&
    before.http === report.http &&
    before.installation === report.installation &&
    before.instance === report.instance &&
    before.isReloaded === report.isReloaded &&
    isSame(before.rollout, report.rollout) &&
    isSame(before.plugins, report.plugins) &&
    isSame(before.labels, report.labels) &&
    isSame(before.failing, report.failing) &&
    isSame(before.targets, report.targets) &&
    before.targetsOmitted === report.targetsOmitted &&
    isSame(before.discoveryFailures, report.discoveryFailures) &&
    isSame(before.extensions, report.extensions) &&
    isSame(before.alarms, report.alarms) &&
    isSame(before.quarantined, report.quarantined)
  )
}

/** Returns the `instance` of a process that started at a time, in milliseconds since 1970. Those of later processes sort last. */
export function formatInstance(startedAtMs: number, random: string): string {
  return `${startedAtMs.toString(36).padStart(9, '0')}.${random}`
}

/** The time in an `instance`. Null if it has none. */
export function startOfInstance(instance = ''): number | null {
  return /^[0-9a-z]{9}\./.test(instance) ? Number.parseInt(instance, 36) : null
}

/** Whether a gateway serves this revision or a later one. The revisions of another cluster do not count. */
export function hasApplied(report: GatewayReport | null, revision: number): boolean {
  return report?.otherCluster === undefined && (report?.revision ?? 0) >= revision
}

function isSame(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b)
}

/** A line that gets a response. It has the meaning of `POST /v1/gateways/{name}/LINK`. On the wire it has an `id`. */
export type LinkCall =
  | { readonly link: 'report'; readonly body: GatewayReport }
  | { readonly link: 'usage'; readonly body: UsageReport }

/** A line from a gateway that gets no response. Nodes ignore unknown ones. */
export type LinkNotice =
  /** The last report on this link still applies, with these values. */
  | { readonly link: 'applied'; readonly body: Progress }
  /** The node sends the counts of the cluster for the next COUNTS_FORGOTTEN_MS. Without counts, it sends the seed now. */
  | { readonly link: 'counts'; readonly body: { readonly counts: readonly SharedCount[] } }

/**
 * The notices of a gateway whose counts a sum includes: those after the first number, up to the second. A link numbers
 * its `counts` notices from 1.
 */
export type OwnNotices = readonly [after: number, through: number]

/** A line from a node. Gateways ignore unknown ones. */
export type LinkLine =
  /** `status` is an HTTP status. The body of a report's response is `{ gateways }`, the size of the fleet. */
  | {
      readonly link: 'response'
      readonly id: number
      readonly status: number
      readonly body: unknown
    }
  /** Whole lines of a large snapshot, compressed (RFC 1951), in base64. */
  | { readonly link: 'packed'; readonly body: string }
  /** All gateways of a node get the same sum, so each subtracts its own counts. */
  | { readonly link: 'counts'; readonly own: OwnNotices; readonly body: CountsResponse }
