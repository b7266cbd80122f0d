import { parseGrpcWebCall } from 'raftway/http'
import type { Check, Setup } from 'raftway/plugin'
import { base64Decoder } from './base64-decoder.ts'
import { crossOriginRules } from './cross-origin.ts'
import { WebResponse } from './web-response.ts'
import type plugin from './plugin.ts'

/**
 * Translates gRPC-Web to gRPC (gRPC, PROTOCOL-WEB.md). The gateway then treats the request as any gRPC call, with its deadline and
 * its trailers. Messages pass unchanged, in any codec and compression.
 */
export const setup: Setup<typeof plugin> = (_options, { plugins }) => {
  const { phases, check, expose } = crossOriginRules(plugins)
  const begin =
    (cors: Check | null): Check =>
    (context) => {
      if (parseGrpcWebCall(context.exchange) !== null) context.isGrpc = true
      return (cors ?? check)(context)
    }
  return {
    ...phases,
    // Preflights have no credentials, so this runs first. The body is decoded later, because a signature covers it as it was sent.
    around: { plugin: 'cors', check: begin },
    requestHead({ exchange, request }) {
      const call = parseGrpcWebCall(exchange)
      if (call === null) return
      request.headers.set('Content-Type', `application/grpc${call.subtype}`)
      // Browser clients cannot decompress messages, and do not say so.
      if (!request.receivedHeaders.has('grpc-accept-encoding'))
        request.headers.set('grpc-accept-encoding', 'identity')
    },
    requestBody: ({ exchange }) => (parseGrpcWebCall(exchange)?.sendsText ? base64Decoder() : null),
    responseWriter(context, _owner, out) {
      const call = parseGrpcWebCall(context.exchange)
      return call === null ? out : new WebResponse({ context, call, out, expose })
    },
  }
}
