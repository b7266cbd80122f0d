import {
  EMPTY_TABLE,
  hasGuards,
  hasRoute,
  hasUpstream,
  type RoutingTable,
} from '#shared/routing/table.ts'

/** Holds the routing table for new requests. */
export class CurrentTable {
  /** Read this once per request: a request keeps the table that it started with. Only `swap` writes it. */
  table: RoutingTable = EMPTY_TABLE
  /** The revision of the last change that the worker has adopted. 0: none. */
  revision = 0
  /** The rollout whose staged change the table contains, and the APIs that it affects (null: all). Null: the stable config. */
  rollout: { readonly id: string; readonly apis: readonly string[] | null } | null = null
  /** Whether the gateway ever had a config. An empty config counts. */
  hasConfig = false
  /** Whether the config is older than `--stored-config-max-age`, and must not be served. */
  isExpired = false
  /** Whether a target could interpret some path as belonging to a stricter route. */
  hasGuards = false

  /** Whether a route with this id exists now. */
  hasRoute(id: string): boolean {
    return hasRoute(this.table, id)
  }

  /** Whether an upstream with this key exists now. */
  hasUpstream(key: string): boolean {
    return hasUpstream(this.table, key)
  }

  /** Swaps the table. Everything that can fail has already succeeded. */
  swap(table: RoutingTable): void {
    this.table = table
    this.hasConfig = true
    this.hasGuards = hasGuards(table)
  }
}
