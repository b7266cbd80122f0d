// A replicated format: `test/compatibility` freezes these types.
import type { FleetEventName } from '#shared/definitions/events.ts'

/** Something that happened to the nodes, the gateways or the config. */
export type FleetEvent = {
  /** Stable across retries, regardless of which node sends the event. */
  readonly id: string
  readonly event: FleetEventName
  /** ISO 8601, by the leader's clock. */
  readonly at: string
  /** The subject of the event, such as `member` or `revision`. */
  readonly [field: string]: unknown
}

/** A state of a member or gateway that was reported to Webhooks. */
export type FleetCondition<S extends string> = { readonly state: S; readonly since: string }

/**
 * The fleet events that were sent to Webhooks, and those still pending. Replicated, so that the next leader continues where the last
 * one stopped.
 */
type FleetEventState = {
  /** Incremented with every change. */
  readonly version: number
  /** The last leader that was reported. */
  readonly leader: string
  /** Members with a problem, by name. */
  readonly members: Readonly<Record<string, FleetCondition<'lost'>>>
  /** Gateways with a problem, by name. */
  readonly gateways: Readonly<Record<string, FleetCondition<'behind' | 'gone'>>>
  /** When each node's backups started failing, by node name. */
  readonly backups: Readonly<Record<string, string>>
  /** Events that some Webhooks have not received yet, oldest first. */
  readonly waiting: readonly { readonly event: FleetEvent; readonly for: readonly string[] }[]
  /**
   * For each Webhook: the revision up to which it has received all definition changes (null if it does not subscribe to them), and how
   * many events it missed.
   */
  readonly webhooks: Readonly<
    Record<string, { readonly revision: number | null; readonly dropped: number }>
  >
}

type Members = FleetEventState

declare module '#control-plane/ports/fleet.ts' {
  interface FleetEventState extends Members {}
}
