import { BOOTSTRAP_NAME } from '#shared/definitions/kinds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { formatToken, hashOfSecret } from '#shared/callers/token-text.ts'
import type { Clock } from '../base/clock.ts'
import type { RawNode } from '../raft/raw-node.ts'
import { encodeCommand } from '../state-machine/command.ts'
import type { Applier } from './applier.ts'
import type { FeatureGate } from './feature-gate.ts'

/** Creates the first admin's token and shows it to the operator. */
export type BootstrapPort = {
  /** 256 random bits as base64url, new on each call. */
  newSecret(): string
  /** The secret of the token. Default: a random one. */
  readonly adminSecret?: string | undefined
  /** Fingerprint of the cluster authority's certificate; empty without TLS. */
  fingerprint(): string
  /** Shows the token. It is never stored, so this is the only time. */
  announce(token: string): void
  /** How often a node checks whether it must create the token. Default: CHECK_MS. */
  readonly checkMs?: number
}

const CHECK_MS = 100

/**
 * Creates the first admin's token, on a leader whose state has none. Returns a function that stops it.
 *
 * The token is shown before it is proposed. If the leader dies in between, the shown token is invalid and the next
 * leader shows another. In the other order, a valid token could exist that nobody ever saw. The consensus loop sends
 * the entry in its next turn, at most one tick later.
 */
export function keepBootstrapped(
  options: {
    /** Omitted if callers need no token. */
    readonly bootstrap?: BootstrapPort
    readonly clock: Clock
    readonly logger: Logger
  },
  node: {
    readonly raw: RawNode
    readonly applier: Applier
    readonly gate: Pick<FeatureGate, 'markProposed'>
  },
): () => void {
  const { bootstrap: port, clock, logger } = options
  const { raw, applier, gate } = node
  if (port === undefined) return () => {}
  // One proposal per term is enough: a leader loses no entries within its term.
  let proposedIn = 0
  return clock.every(port.checkMs ?? CHECK_MS, () => {
    // Only after applying an entry of its own term does a leader know that no token exists (Raft thesis 6.4).
    const isSure = raw.role === 'leader' && applier.term === raw.term
    if (!isSure || applier.state.access !== null || proposedIn === raw.term) return
    const secret = port.adminSecret ?? port.newSecret()
    const fingerprint = port.fingerprint()
    port.announce(formatToken({ letter: 't', name: BOOTSTRAP_NAME, secret, fingerprint }))
    const access = {
      bootstrapHash: hashOfSecret(secret),
      clusterSecret: port.newSecret(),
      atMs: clock.now(),
    }
    const command = { type: 'access', access } as const
    if (raw.propose([encodeCommand(command)]) !== 'ok') return
    gate.markProposed(command)
    proposedIn = raw.term
    logger.info({ audit: true, action: 'bootstrap-token-made' }, 'the bootstrap token was created')
  })
}
