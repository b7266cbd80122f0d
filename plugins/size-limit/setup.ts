import { boundedBody } from 'raftway/http'
import { bodyTooLarge, errorReply, type RequestContext, type Setup } from 'raftway/plugin'
import type plugin from './plugin.ts'

const LENGTH_REQUIRED = errorReply('LENGTH_REQUIRED')

/** Limits request bodies: immediately if there is a Content-Length, otherwise while they stream. */
export const setup: Setup<typeof plugin> = ({ bytes, consumers, requireLength }) => {
  const ofConsumers = new Map(Object.entries(consumers ?? {}))
  const needsLength = requireLength === true
  const mostOf = ({ identity }: RequestContext): number =>
    ofConsumers.get(identity?.consumer?.name ?? '') ?? bytes
  return {
    request(context) {
      const { bodyLength } = context.exchange
      if (bodyLength === null && needsLength) return LENGTH_REQUIRED
      const bytesMax = mostOf(context)
      return (bodyLength ?? 0) > bytesMax ? bodyTooLarge(bytesMax) : undefined
    },
    requestBody: (context) =>
      context.exchange.bodyLength === null ? boundedBody(mostOf(context)) : null,
  }
}
