/** `GET /v1/cluster`, as far as the console shows it. */
export type Cluster = {
  readonly clusterId: string
  readonly node: string
  readonly leader: string | null
  readonly term: number
  readonly revision: number
  readonly members: readonly Member[]
}

/** A lasting fault of a node or gateway. */
type Alarm = { readonly name: string; readonly reason: string }

export type Member = {
  readonly name: string
  readonly role: 'voter' | 'learner'
  readonly state: string
  readonly api: string
  readonly peer: string
  readonly healthy: boolean
  readonly matchIndex: number
  readonly lastHeardMs: number | null
  readonly disk: string | null
  readonly alarms: readonly Alarm[]
  readonly version: string | null
  /** The backups that the node makes by itself. */
  readonly backup?: {
    readonly to: string
    readonly last: { readonly at: string; readonly revision: number } | null
    readonly failure: { readonly since: string; readonly reason: string } | null
  } | null
}

/** An element of `GET /v1/gateways`. */
export type Gateway = {
  readonly name: string
  /** The node that it watches. */
  readonly node: string
  readonly token: string | null
  readonly connected: boolean
  readonly revision: number | null
  /** In revisions. */
  readonly behind: number | null
  readonly lastReportMs: number
  readonly version: string | null
  readonly workers: number | null
  readonly routes: number | null
  readonly status: string | null
  readonly alarms: readonly Alarm[]
  /** Definitions that it does not serve, and why. */
  readonly quarantined: readonly {
    readonly kind: string
    readonly name: string
    readonly reason: string
  }[]
}

/** A list of the API. */
export type Page<T> = { readonly items: readonly T[]; readonly cursor?: string | number | null }

/** A definition, of any kind. */
export type Definition<S = Readonly<Record<string, unknown>>> = {
  readonly kind: string
  readonly name: string
  readonly labels?: Readonly<Record<string, string>>
  readonly spec: S
  readonly revision: number
  readonly createdRevision: number
}
