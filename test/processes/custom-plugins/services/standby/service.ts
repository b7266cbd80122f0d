import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { defineService } from 'raftway/plugin'

export const service = defineService({
  inSupervisor({ dataDir }) {
    const shared = new Int32Array(new SharedArrayBuffer(4))
    const calls = {
      total: () => Atomics.load(shared, 0),
      uncloneable: () => ({ run() {} }),
      fail(): never {
        throw new Error('planted in the supervisor')
      },
    }
    if (process.env['STANDBY'] === 'uncloneable') return { shared: calls as never, calls }
    const close = async (): Promise<void> => {
      await writeFile(join(dataDir, 'total'), String(calls.total()))
      if (process.env['STANDBY'] === 'hangs') await new Promise(() => {})
    }
    return { shared, calls, close }
  },
  inWorker: (_services, { call, config, shared, worker }) => {
    config.watch(['Api'], () => {
      throw new Error('planted in a worker')
    })
    return { call, worker, count: () => Atomics.add(shared, 0, 1) }
  },
})
