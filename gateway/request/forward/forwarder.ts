import { assert } from '#shared/base/assert.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import type { Forwarder, RequestContext } from '../context.ts'
import { finalReply } from '../final-reply.ts'
import { record } from '../record.ts'
import { sendReply } from '../../http/reply.ts'
import type { RequestServices } from '../services.ts'
import { Fetch } from './fetch.ts'
import { Forwarding } from './forward.ts'
import { attachGuarded } from '../phases/guarded-plugin.ts'
import { responseWriter, startResponse, whenDecided } from './filtered-response.ts'
import { passInterim, servedHead } from './response-head.ts'
import { toLines } from '../../http/headers.ts'
import { WriterForPlugins } from '../phases/response-writer.ts'

/** The ways in which a request can end, for plugins that serve requests themselves. */
export function createForwarder(services: RequestServices): Forwarder {
  return {
    forward: (context) => new Forwarding(context, upstreamOf(context), services).start(),
    addResponsePhase({ internal }, edit) {
      const { plugins } = internal
      if (plugins !== null)
        internal.plugins = { ...plugins, response: [edit, ...(plugins.response ?? [])] }
    },
    hold(context, handler) {
      attachGuarded(context, handler)
      services.routeDrain.hold(handler, context)
    },
    release: (handler) => services.routeDrain.release(handler),
    hasHandler: ({ internal }) => internal.exchange.handler !== null,
    start(context, owner, head) {
      context.response.status = head.status
      const lines = servedHead(context, head)
      const isFiltered = context.internal.plugins?.changesResponse === true
      const writer = isFiltered ? responseWriter(context, owner) : context.internal.exchange
      startResponse(context, writer, { status: head.status, lines, length: head.length })
      return new WriterForPlugins(writer)
    },
    inform: (context, { status, headers }) => passInterim(context, status, toLines(headers)),
    fetch: (context, headers, receiver) =>
      Fetch.start(context, upstreamOf(context), { lines: toLines(headers), receiver }, services),
    reply(context, given) {
      const reply = finalReply(context, given, services)
      // Count first: a client that has the response must find it in the metrics.
      record(context, services)
      sendReply(context.internal.exchange, reply, context.requestId ?? '')
    },
    ended: (context, writer) =>
      whenDecided(writer instanceof WriterForPlugins ? writer.out : null, () =>
        record(context, services),
      ),
  }
}

function upstreamOf({ upstream }: RequestContext): CompiledUpstream {
  assert(upstream !== null, 'a request that is forwarded has an upstream')
  return upstream
}
