import type { Alarms } from '#shared/base/alarms.ts'
import { backoffMs } from '#shared/base/backoff.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import type { Clock } from '../base/clock.ts'
import type { Transport } from '../ports.ts'
import { FORM_CALL_MS_MAX, FORM_CONTACTS_MAX } from '../base/peer-bounds.ts'

/** Nodes of one installation start at about the same time, so the first checks are frequent. */
const CHECK_MS_MIN = 200
const CHECK_MS_MAX = 30_000

/** How to turn several clusters into one. */
export const MERGE_REMEDY =
  'Choose the cluster to keep. Start the other nodes with an empty data directory and a token from "raftway token create --role node", or correct the options'

/**
 * Keeps the alarm `join` raised while an address of `--join` belongs to a node that refuses this one. That is a node of
 * another cluster or certificate authority, so the operator has several clusters where they meant to have one. Returns a
 * function that stops the checks.
 */
export function watchJoinList(options: {
  /** The current addresses of `--join`. Never rejects. */
  readonly addresses: () => Promise<readonly string[]>
  /** Whether a member that is in contact with this node has the address. */
  readonly isMember: (peer: string) => boolean
  readonly call: Transport['call']
  readonly clock: Clock
  readonly alarms: Alarms
}): () => void {
  const { addresses, isMember, call, clock, alarms } = options
  let isStopped = false
  let cancel = (): void => {}
  const findRefusal = (peer: string): Promise<string | null> =>
    call(peer, { type: 'hello', body: null }, FORM_CALL_MS_MAX).then(
      () => null,
      (error: unknown) =>
        isRaftwayError(error, 'PEER_REFUSED') ? `${peer} (${error.message})` : null,
    )
  const check = async (round: number): Promise<void> => {
    const strangers = (await addresses()).filter((peer) => !isMember(peer))
    const refusals = await Promise.all(strangers.slice(0, FORM_CONTACTS_MAX).map(findRefusal))
    if (isStopped) return
    const refusal = refusals.find((one) => one !== null)
    if (refusal === undefined) alarms.clear('join')
    else
      alarms.raise('join', `--join lists a node outside this cluster: ${refusal}. ${MERGE_REMEDY}`)
    const delayMs = backoffMs(round, CHECK_MS_MIN, CHECK_MS_MAX)
    cancel = clock.after(delayMs, () => void check(round + 1))
  }
  // `check` never rejects.
  void check(0)
  return () => {
    isStopped = true
    cancel()
  }
}
