import type { CallCounts, NodeMessage } from '../protocol.ts'

/** The certificate of this gateway. */
export type Credential = {
  /** As PEM. It never leaves the gateway. */
  readonly key: string
  readonly chain: string
  /** Milliseconds since 1970. */
  readonly renewAtMs: number
}

/** What the supervisor sends to a worker: everything at first, and then what changes. */
export type SupervisorMessage = NodeMessage & { readonly credential?: Credential }

/** What a worker sends to the supervisor: the calls since its last message. */
export type WorkerMessage = readonly CallCounts[]
