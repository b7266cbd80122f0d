import { definePlugin } from 'raftway/define'
import type { ModelOptions } from './options.ts'

export default definePlugin({
  name: 'model',
  group: 'AI',
  summary:
    'Serves model APIs in the formats of OpenAI and Anthropic: counts tokens, adds the provider’s key, and fails over.',
  codes: ['BAD_REQUEST', 'NOT_FOUND', 'PLUGIN_UNUSABLE', 'UPSTREAM_BAD_RESPONSE'],
  errors: {
    PRICE_MISSING: {
      status: 402,
      message: 'a budget applies to this call, and its cost cannot be counted',
    },
    // After 426, Codex changes to POST at once.
    WEBSOCKET_UNSUPPORTED: {
      status: 426,
      message:
        'the WebSocket mode is not supported, because its tokens cannot be counted: send POST requests with "stream": true',
    },
  },
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  fields: {
    model: {
      type: 'text',
      title: 'Model',
      otlp: 'gen_ai.request.model',
      description: 'the requested model, on routes with the plugin `model`; else null',
    },
    providerModel: {
      type: 'text',
      title: 'Provider’s model',
      description:
        "the provider's name of the model that served the call, or of the last one that was tried; else null",
    },
    team: {
      type: 'text',
      title: 'Team',
      description:
        "for calls to models: the Consumer's label `team`, or the one that `teamLabel` specifies; else null",
    },
    inputTokens: {
      type: 'count',
      title: 'Tokens in',
      totalWhere: 'model',
      otlp: 'gen_ai.usage.input_tokens',
      description:
        'tokens that the model read, including cached ones; an estimate if the provider did not report them; else 0',
    },
    outputTokens: {
      type: 'count',
      title: 'Tokens out',
      totalWhere: 'model',
      otlp: 'gen_ai.usage.output_tokens',
      description:
        'tokens that the model wrote; an estimate if the provider did not report them; else 0',
    },
    firstTokenMs: {
      type: 'millis',
      title: 'First token',
      totalWhere: 'model',
      description: "from the request's head to the first token of a stream, or null",
    },
    cost: {
      type: 'amount',
      title: 'Cost',
      isMoney: true,
      totalWhere: 'model',
      description: 'the cost of the tokens, by the `prices` of the plugin `model`; else 0',
    },
    missingPrice: {
      type: 'text',
      title: 'Missing price',
      description:
        'the entry that `prices` lacks, so that `cost` is too low, or a budget refused the call: a model, `MODEL tiers.NAME` or `MODEL webSearch`; else null',
    },
  },
  metrics: {
    unpriced: {
      type: 'counter',
      name: 'model_unpriced_calls_total',
      help: 'Calls to models whose cost is too low, because a price is missing.',
    },
    inputTokens: {
      type: 'counter',
      name: 'model_input_tokens_total',
      help: 'Input tokens of calls to models, by route.',
      labels: { route: 'route' },
    },
    outputTokens: {
      type: 'counter',
      name: 'model_output_tokens_total',
      help: 'Output tokens of calls to models, by route.',
      labels: { route: 'route' },
    },
    cost: {
      type: 'counter',
      name: 'model_cost_total',
      help: 'Cost of calls to models, by route, in the currency of `prices`.',
      labels: { route: 'route' },
    },
    failovers: {
      type: 'counter',
      name: 'model_failovers_total',
      help: 'Calls to models that failed over to the next provider.',
    },
  },
  definition: {
    restrictions: () => ['models'],
    references({ key, providers = {} }) {
      const named = Object.entries(providers).map(([name, { key: own, upstream }]) => ({
        path: `providers.${name}.key`,
        secret: own?.secret,
        sentTo: { path: `providers.${name}.upstream`, upstream },
      }))
      return {
        upstreams: named.map(({ sentTo }) => sentTo),
        secrets: [{ path: 'key', secret: key?.secret, sentTo: 'targets' }, ...named],
      }
    },
    needsUpstream: ({ models }) =>
      models === undefined ||
      Object.values(models)
        .flat()
        .some(({ provider }) => provider === undefined),
    warnings: aliasWarnings,
    units: ['input-tokens', 'output-tokens', 'cost'],
    notInDefaults:
      'is for APIs and routes: in Defaults, it would reject the requests of all other APIs',
  },
})

/** The start of a model's name by which clients decide whether it reasons, and how many tokens it may write. */
const FAMILY = /^(?:gpt-[5-9]|o[1-9](?=-|$)|claude-[a-z]+-\d)/

/** Vercel AI SDK 7.1, LangChain 1.6 and pydantic-ai 2.84 silently drop options for a name that they do not know. */
function aliasWarnings({ models = {} }: ModelOptions) {
  return Object.entries(models).flatMap(([alias, choices]) => {
    const model = choices.map((choice) => choice.model ?? alias).find((name) => FAMILY.test(name))
    if (model === undefined || FAMILY.test(alias)) return []
    const message = `clients choose options by the name of a model, and some drop the reasoning effort or lower the output limit for "${alias}": use a name that begins with the real one, such as "${model}-${alias}"`
    return { path: `models.${alias}`, message }
  })
}
