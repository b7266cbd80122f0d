import { HttpHeaders, RequestState, type Setup, type WholeBody } from 'raftway/plugin'
import { ACCOUNT_HEADERS, dropOverrides, dropUnknownHeaders } from './client-head.ts'
import { ModelCall, type CallSettings } from './model-call.ts'
import { providerError } from './own-responses.ts'
import { compileProviders, usesCallersAccount } from './providers.ts'
import type plugin from './plugin.ts'
import { ExpectedOutput } from './expected-output.ts'

/** The default for the plugin's `bodyBytesMax`: the largest request body of a model call. */
const MODEL_BODY_BYTES_DEFAULT = 32 * 1_024 * 1_024

const READABLE = new HttpHeaders({
  'Content-Type': 'application/json',
  'Accept-Encoding': 'identity',
})

const CALLS = new RequestState<ModelCall>()

/** Serves calls to models: sends each to a provider, and reads the tokens that it used. */
export const setup: Setup<typeof plugin> = (options, host) => {
  const { api, plugins } = host

  const { bodyBytesMax = MODEL_BODY_BYTES_DEFAULT, prices = {}, teamLabel = 'team' } = options
  const providers = compileProviders(options)
  const settings: CallSettings = {
    api,
    providers,
    prices: new Map(Object.entries(prices)),
    teamLabel,
    expectedOutput: new ExpectedOutput(),
    services: host,
  }
  const listed = [
    ...(options.forwardHeaders ?? []).map((name) => name.toLowerCase()),
    ...(usesCallersAccount(providers, plugins) ? ACCOUNT_HEADERS : []),
  ]
  const gathered: WholeBody = { bytesMax: bodyBytesMax, whole: (body) => body }
  return {
    request(context) {
      const call = CALLS.set(context, new ModelCall(context, settings))
      context.access.model = call
      const { path, wantsUpgrade } = context.exchange
      // Before limits, so that the attempt uses up none.
      if (call.endpoint === null)
        return wantsUpgrade && path.endsWith('/responses')
          ? host.refuse('WEBSOCKET_UNSUPPORTED')
          : undefined
      dropUnknownHeaders(context, listed)
      dropOverrides(context)
      // The provider must read the body as the gateway does, and the gateway reads the response.
      context.request.headers.appendAll(READABLE)
      return undefined
    },
    requestBody: (context) => (CALLS.get(context)?.endpoint === null ? null : gathered),
    beforeLimits: (context) => CALLS.get(context)?.read(),
    respond: (context) => CALLS.get(context)?.start(),
    upstreamHead: (context, head) => CALLS.get(context)?.accept(head),
    attemptFailed: (context) => CALLS.get(context)?.next() ?? null,
    response(context) {
      const { headers, status } = context.response
      const response = CALLS.get(context)?.response ?? null
      if (status >= 300 || response === null) return
      // Clients retry a call whose response was aborted, and the model would run again.
      headers.set('X-Should-Retry', 'false')
      if (response.isDecoded) headers.delete('Content-Encoding')
    },
    responseBody: (context) => CALLS.get(context)?.response?.reader ?? null,
    responseWriter: (context, _owner, out) =>
      CALLS.get(context)?.response?.held.writeTo(out) ?? out,
    ownError: ({ exchange, requestId }, reply) => providerError(reply, exchange, requestId ?? ''),
    done: (context) => CALLS.get(context)?.settle(),
  }
}
