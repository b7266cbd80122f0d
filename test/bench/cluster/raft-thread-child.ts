// Loaded into nodes by raft-thread.ts. With BENCH_THREAD=on, each batch of committed entries travels to a worker thread
// and back before it is applied.
import '#bin/modules.ts'
import { Worker } from 'node:worker_threads'
import { Applier } from '#control-plane/node/applier.ts'

const ECHO = `
  const { parentPort } = require('node:worker_threads')
  parentPort.on('message', (bytes) => parentPort.postMessage(bytes.length))`

if (process.env['BENCH_THREAD'] === 'on') {
  const worker = new Worker(ECHO, { eval: true, execArgv: [], env: {} })
  let resolve = (): void => {}
  worker.on('message', () => resolve())
  // oxlint-disable-next-line typescript/unbound-method -- It is called with its own `this` below.
  const { apply } = Applier.prototype
  // Only one call of `apply` runs at a time.
  Applier.prototype.apply = async function (entries) {
    await new Promise<void>((done) => {
      resolve = done
      // A copy, because a message would carry the whole pool that a Buffer is part of.
      const bytes = new Uint8Array(Buffer.concat(entries.map(({ data }) => data)))
      worker.postMessage(bytes, [bytes.buffer])
    })
    return apply.call(this, entries)
  }
}
