import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { RenewalCall, RenewalState } from '../../../shared/protocols/renewal-protocol.ts'

/** Claims the renewal of a session, or publishes its result. Never rejects. */
export type Renewals = (call: RenewalCall) => Promise<RenewalState>

/** A worker's call. The supervisor sends the state into the port. */
export type RenewalMessage = {
  readonly type: 'renewal'
  readonly call: RenewalCall
  readonly port: MessagePort
}

/** Returns a worker's client of the supervisor's `RenewalRelay`. */
export function renewalsOf(tell: (message: RenewalMessage) => void): Renewals {
  return (call) => {
    const { port1, port2 } = new MessageChannel()
    const { promise, resolve } = Promise.withResolvers<RenewalState>()
    port1.once('message', resolve)
    port1.once('close', () => resolve({ type: 'unknown' }))
    tell({ type: 'renewal', call, port: port2 })
    return promise
  }
}
