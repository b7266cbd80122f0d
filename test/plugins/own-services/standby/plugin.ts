import { errorOf, namedUpstream, RequestState, type CompilePlugin } from 'raftway/plugin'
import { manifest } from './manifest.ts'
import type { declaration } from './options.ts'
import { service } from './service.ts'

const SEEN = new RequestState<{ total: number; failures: string[] }>()

export const compile: CompilePlugin<typeof declaration> = ({ fault, upstream }, services) => {
  const { call, count, worker } = services.service(service)
  const spare = namedUpstream(services, upstream)
  return {
    async request(context) {
      count()
      if (context.exchange.query === 'uncloneable') await call('uncloneable')
      const total = await call(context.exchange.query === 'fail' ? 'fail' : 'total')
      SEEN.set(context, { total, failures: [] })
      if (context.exchange.query !== 'ask' || spare === null) return undefined
      const request = {
        upstream: spare,
        method: 'POST',
        path: '/',
        lines: '',
        body: Buffer.from('sub'),
      }
      const response = await services.subrequest({
        ...request,
        timeoutMs: 60_000,
        responseBytesMax: 100,
      })
      return 'failure' in response
        ? undefined
        : { status: 200, lines: '', body: response.body, code: null }
    },
    upstreamHead: (status) => (status === 418 ? errorOf(manifest, 'TEAPOT') : undefined),
    attemptFailed(context, { code, status }) {
      if (fault === 'throws') throw new Error('planted in attemptFailed')
      const failures = SEEN.get(context)?.failures.push(code ?? String(status))
      return fault === 'loops' ? context.upstream : failures === 1 ? spare : null
    },
    responseHead(_status, head, context) {
      head.set('X-Seen', JSON.stringify({ ...SEEN.get(context), worker }))
    },
  }
}
