import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { defineService } from 'raftway/plugin'

export const service = defineService({
  inSupervisor({ dataDir }) {
    const shared = new Int32Array(new SharedArrayBuffer(4))
    const calls = {
      total: () => Atomics.load(shared, 0),
      fail(): never {
        throw new Error('planted in the supervisor')
      },
    }
    return { shared, calls, close: () => writeFile(join(dataDir, 'total'), String(calls.total())) }
  },
  inWorker: (_services, { call, shared, worker }) => ({
    call,
    worker,
    count: () => Atomics.add(shared, 0, 1),
    onConfig() {
      throw new Error('planted in a worker')
    },
  }),
})
