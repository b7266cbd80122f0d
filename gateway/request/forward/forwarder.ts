import { assert } from '../../../shared/assert.ts'
import type { CompiledUpstream } from '../../../shared/routing/types.ts'
import type { Forwarder, RequestContext } from '../context.ts'
import { finalReply } from '../final-reply.ts'
import { record } from '../record.ts'
import { sendReply } from '../../http/reply.ts'
import type { RequestServices } from '../services.ts'
import { Fetch } from './fetch.ts'
import { Forwarding } from './forward.ts'

/** The ways in which a request can end, for plugins that serve requests themselves. */
export function forwarderOf(services: RequestServices): Forwarder {
  return {
    routeDrain: services.routeDrain,
    forward: (context) => new Forwarding(context, upstreamOf(context), services).start(),
    fetch: (context, lines, taker) =>
      Fetch.start(context, upstreamOf(context), { lines, taker }, services),
    reply(context, given) {
      const reply = finalReply(context, given, services)
      // Count first: a client that has the response must find it in the metrics.
      record(context, services)
      sendReply(context.exchange, reply, context.requestId ?? '')
    },
    ended: (context) => record(context, services),
  }
}

function upstreamOf({ upstream }: RequestContext): CompiledUpstream {
  assert(upstream !== null, 'a request that is forwarded has an upstream')
  return upstream
}
