import type { PluginManifest, NamedSecret } from '../../shared/plugins/manifest.ts'
import type { ModelOptions } from './options.ts'

/** The record fields, metrics and definition rules of the plugin `model`. */
export const manifest = {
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
      totalWhere: 'model',
      description: 'the cost of the tokens, by the `prices` of the plugin `model`; else 0',
    },
  },
  metrics: {
    inputTokens: {
      type: 'counter',
      name: 'model_input_tokens_total',
      help: 'Input tokens of calls to models.',
    },
    outputTokens: {
      type: 'counter',
      name: 'model_output_tokens_total',
      help: 'Output tokens of calls to models.',
    },
    failovers: {
      type: 'counter',
      name: 'model_failovers_total',
      help: 'Calls to models that failed over to the next provider.',
    },
  },
  definition: {
    upstreams: ({ providers = {} }: ModelOptions) =>
      Object.entries(providers).map(([name, { upstream }]) => ({
        path: `providers.${name}.upstream`,
        upstream,
      })),
    needsUpstream: ({ models }: ModelOptions) =>
      models === undefined ||
      Object.values(models)
        .flat()
        .some(({ provider }) => provider === undefined),
    secrets: ({ key, providers = {} }: ModelOptions): readonly NamedSecret[] => [
      { path: 'key', secret: key?.secret, sentTo: 'targets' },
      ...Object.entries(providers).map(([name, { key: own, upstream }]) => ({
        path: `providers.${name}.key`,
        secret: own?.secret,
        sentTo: { path: `providers.${name}.upstream`, upstream },
      })),
    ],
    countsTokens: true,
    notInDefaults:
      'is for APIs and routes: in Defaults, it would reject the requests of all other APIs',
  },
} as const satisfies PluginManifest
