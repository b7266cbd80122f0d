import type { RequestContext } from '../../gateway/request/context.ts'
import type { WholeBody } from '../../gateway/request/phases/body-filter.ts'
import { dropFields, dropParameter } from '../../gateway/request/phases/header-edits.ts'
import type { CompilePlugin } from '../../gateway/request/phases/plugin.ts'
import { queryValues } from '../../shared/routing/match/query-parameters.ts'
import { formatOf } from './endpoints.ts'
import { ModelCall, type CallSettings } from './model-call.ts'
import type { declaration } from './options.ts'
import { providerError } from './own-responses.ts'
import { callerFields, compileProviders } from './providers.ts'

/** The largest request body of a model call, unless `bodyBytesMax` of the plugin says otherwise. */
const MODEL_BODY_BYTES_DEFAULT = 32 * 1_024 * 1_024

/** Serves calls to models: sends each to a provider, and reads the tokens that it used. */
export const compile: CompilePlugin<typeof declaration> = (options, services, { api }) => {
  const { bodyBytesMax = MODEL_BODY_BYTES_DEFAULT, prices = {}, teamLabel = 'team' } = options
  const providers = compileProviders(options)
  const settings: CallSettings = {
    api,
    providers,
    prices: new Map(Object.entries(prices)),
    teamLabel,
    services,
  }
  const dropped = ['accept-encoding', 'content-type', ...callerFields(providers)]
  const gathered: WholeBody = { bytesMax: bodyBytesMax, whole: (body) => body }
  return {
    request(context) {
      context.model = new ModelCall(context, settings)
      if (callOf(context)?.endpoint === null) return undefined
      dropFields(context, dropped)
      // Some providers prefer it to the model in the body.
      if (queryValues(context.exchange.query, 'model').length > 0) dropParameter(context, 'model')
      // The provider must read the body as the gateway does, and the gateway reads the response.
      context.added += 'Content-Type: application/json\r\nAccept-Encoding: identity\r\n'
      return undefined
    },
    requestBody: (context) => (callOf(context)?.endpoint === null ? null : gathered),
    beforeLimits: (context) => callOf(context)?.read(),
    respond: (context) => callOf(context)?.start(),
    responseHead(status, head, context) {
      // Clients repeat a call whose response broke off, and the model would work again.
      if (status < 300 && callOf(context)?.reader) head.set('X-Should-Retry', 'false')
    },
    responseBody: (context) => callOf(context)?.reader ?? null,
    ownError: ({ exchange, requestId }, reply) =>
      providerError(reply, formatOf(exchange), requestId ?? ''),
  }
}

function callOf({ model }: RequestContext): ModelCall | null {
  return model instanceof ModelCall ? model : null
}
