import { defineService } from 'raftway/plugin'
import { Nonces } from './nonces.ts'

/** Nonces that a gateway remembers. When the table is full, signatures with a new nonce are rejected. @limit Authentication */
const NONCES_MAX = 100_000

/** The nonces of all workers. */
export const service = defineService({
  // Twice the size, because pages fill unevenly. Unused memory costs nothing.
  inSupervisor: ({ counters }) => ({ shared: counters(2 * NONCES_MAX) }),
  inWorker: (_services, { shared, worker }) => new Nonces(shared, worker),
})
