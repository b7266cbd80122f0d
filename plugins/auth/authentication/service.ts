import { Counters } from 'raftway/counters'
import { defineService } from 'raftway/plugin'

/** Addresses with failed logins that are counted individually. Further addresses are counted in groups. */
const ATTEMPT_ADDRESSES_MAX = 65_536

/** The counters of failed logins. They are separate from those of rate limits, which therefore cannot fill them. */
export const service = defineService({
  // Four times the size, because pages fill unevenly. Unused memory costs nothing.
  inSupervisor: ({ counters }) => ({ shared: counters(4 * ATTEMPT_ADDRESSES_MAX) }),
  inWorker: (_services, { shared, worker }) => ({ counters: new Counters(shared, worker) }),
})
