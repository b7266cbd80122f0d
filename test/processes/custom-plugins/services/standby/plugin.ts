import { definePlugin, findUpstream, reply, RequestState } from 'raftway/plugin'
import { z } from 'zod'
import { service } from './service.ts'

const SEEN = new RequestState<{ total: number; failures: string[] }>()

export default definePlugin({
  name: 'standby',
  summary: 'Uses the parts of the plugin API that outlive a phase.',
  example: { upstream: 'spare' },
  options: z.strictObject({ upstream: z.string(), fault: z.enum(['throws', 'loops']).optional() }),
  errors: { TEAPOT: { status: 502, message: 'the target is a teapot' } },
  definition: {
    references: ({ upstream }) => ({ upstreams: [{ path: 'upstream', upstream }] }),
  },
  service,
  setup: ({ fault, upstream }, host) => {
    const { call, count, worker } = host.service(service)
    const spare = findUpstream(host, upstream)
    return {
      async request(context) {
        count()
        if (context.exchange.query === 'uncloneable') await call('uncloneable')
        const total = await call(context.exchange.query === 'fail' ? 'fail' : 'total')
        SEEN.set(context, { total, failures: [] })
        if (context.exchange.query !== 'ask' || spare === null) return undefined
        const response = await host.send({
          upstream: spare,
          method: 'POST',
          path: '/',
          body: 'sub',
          timeoutMs: 60_000,
          responseBytesMax: 100,
        })
        return response.failure !== null ? undefined : reply({ body: response.body })
      },
      upstreamHead: (_context, { status }) => (status === 418 ? host.refuse('TEAPOT') : undefined),
      attemptFailed(context, { code, status }) {
        if (fault === 'throws') throw new Error('planted in attemptFailed')
        const failures = SEEN.get(context)?.failures.push(code ?? String(status))
        return fault === 'loops' ? context.upstream : failures === 1 ? spare : null
      },
      response(context) {
        context.response.headers.set('X-Seen', JSON.stringify({ ...SEEN.get(context), worker }))
      },
    }
  },
})
