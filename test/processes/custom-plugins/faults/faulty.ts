import { isMainThread } from 'node:worker_threads'
import { definePlugin } from 'raftway/plugin'
import { z } from 'zod'

let isBroken = false

export default definePlugin({
  name: 'faulty',
  summary: 'Misbehaves on request.',
  example: {},
  options: z.strictObject({}),
  errors: { TEAPOT: { status: 418, message: 'this is a teapot' } },
  setup(_options, { refuse }) {
    // This timer belongs to no request, and is never stopped.
    setInterval(() => {
      if (isBroken) throw new Error('a bug outside of any request')
    }, 10)
    return {
      request({ exchange }) {
        if (exchange.path === '/crash') isBroken = true
        if (exchange.path === '/in-main-thread' && isMainThread) return refuse('TEAPOT')
        if (exchange.path !== '/stray') return undefined
        return new Promise(() => {
          setImmediate(() => {
            throw new Error('a bug in a callback')
          })
        })
      },
    }
  },
})
