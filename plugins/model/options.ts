import { z } from 'zod'
import { isEditable, METHOD_OVERRIDES, normalHeaderName } from 'raftway/http'
import {
  byLabelSchema,
  headerNameSchema,
  modelNameSchema,
  MODELS_MAX,
  nameSchema,
  secretNameSchema,
  URL_CHARS_MAX,
} from 'raftway/schemas'
import { suggest } from 'raftway/util'

/** Providers of one `model` plugin. @limit Other plugins */
const MODEL_PROVIDERS_MAX = 64
/** Providers that one call may try. @limit Other plugins */
const MODEL_CHOICES_MAX = 8
/** Entries in `forwardHeaders` of `model`. @limit Other plugins */
const MODEL_HEADERS_MAX = 64
/** Entries in `tiers` of one price of `model`. @limit Other plugins */
const MODEL_TIERS_MAX = 16
/** The highest price of a million tokens. */
const MODEL_PRICE_MAX = 1_000_000
/** Highest `bodyBytesMax` of `model`. @limit Other plugins */
const MODEL_BODY_BYTES_MAX = 128 * 1_024 * 1_024

const keyHeaderSchema = headerNameSchema
  .refine(isEditable, { message: 'is a header that only the gateway sets' })
  .optional()
  .describe(
    'The header for `key`, such as api-key for Azure. Default: Authorization with Bearer for calls in OpenAI’s formats, ' +
      'X-Api-Key for Anthropic’s.',
  )

const streamOptionsSchema = z
  .boolean()
  .optional()
  .describe(
    'false: do not add `stream_options` to streamed calls, for a provider that rejects it. Tokens are estimated if it then reports no usage. Default true.',
  )

const providerSchema = z.strictObject({
  upstream: nameSchema.describe('Name of the Upstream with the provider’s targets.'),
  path: z
    .string()
    .max(URL_CHARS_MAX)
    .regex(/^(?:\/[\w~:@%+-][\w.~:@%+-]*)*\/?$/, 'must be a path such as /v1 or /openai/v1')
    .optional()
    .describe(
      'The path prefix before /chat/completions, /messages and similar paths. Default /v1.',
    ),
  key: secretNameSchema.optional().describe('The provider’s API key. Omitted: it gets none.'),
  keyHeader: keyHeaderSchema,
  streamOptions: streamOptionsSchema,
  account: nameSchema
    .optional()
    .describe(
      'Providers with the same account accept each other’s response ids, reasoning and files, so a conversation can fail over between them. ' +
        'Default: the name of the provider.',
    ),
  format: z
    .enum(['openai', 'anthropic'])
    .optional()
    .describe(
      'The only format that the provider supports. Calls in the other one skip it: the gateway does not translate. Omitted: both.',
    ),
})

const choiceSchema = z.strictObject({
  provider: nameSchema.optional().describe('One of `providers`. Default: the route’s upstream.'),
  model: modelNameSchema
    .optional()
    .describe('The provider’s name of the model. Default: the name that the client sent.'),
})

const amountSchema = z.number().min(0).max(MODEL_PRICE_MAX)

const ratesSchema = z.strictObject({
  input: amountSchema.describe('The price of a million input tokens.'),
  output: amountSchema
    .optional()
    .describe(
      'The price of a million output tokens. Default 0, but a budget requires it, except for embeddings.',
    ),
  cacheRead: amountSchema
    .optional()
    .describe('For input tokens that the provider read from its cache. Default `input`.'),
  cacheWrite: amountSchema
    .optional()
    .describe('For input tokens that the provider wrote to its cache. Default `input`.'),
  cacheWriteHour: amountSchema
    .optional()
    .describe('For input tokens that Anthropic caches for an hour. Default `cacheWrite`.'),
})

const priceSchema = ratesSchema.extend({
  webSearch: amountSchema.optional().describe('The price of a thousand web searches.'),
  tiers: z
    .record(z.string().regex(/^\w{1,32}$/, 'must be a name such as priority'), ratesSchema)
    .check(atMost(MODEL_TIERS_MAX, 'MODEL_TIERS_MAX'))
    .optional()
    .describe(
      'The prices of tokens by `service_tier` or `speed` of a call, such as priority, flex or fast.',
    ),
})

/** A check for the size of a record. */
function atMost(max: number, limit: string) {
  return z.refine<object>((record) => Object.keys(record).length <= max, {
    message: `at most ${max} entries (${limit})`,
  })
}

/** The options of the plugin. */
export const schema = z
  .strictObject({
    key: secretNameSchema
      .optional()
      .describe('The API key for the route’s upstream. It replaces the caller’s.'),
    keyHeader: keyHeaderSchema,
    streamOptions: streamOptionsSchema,
    providers: z
      .record(nameSchema, providerSchema)
      .check(atMost(MODEL_PROVIDERS_MAX, 'MODEL_PROVIDERS_MAX'))
      .optional()
      .describe('Providers by name, for `models`.'),
    models: z
      .record(modelNameSchema, z.array(choiceSchema).min(1).max(MODEL_CHOICES_MAX))
      .check(atMost(MODELS_MAX, 'MODELS_MAX'))
      .optional()
      .describe(
        'The names that clients may send, and who serves each. The first in a list gets the call. If it returns 429 or 5xx, or ' +
          'does not respond, the next takes over. Omitted: all names go to the route’s upstream as they are.',
      ),
    prices: z
      .record(modelNameSchema, priceSchema)
      .check(atMost(MODELS_MAX, 'MODELS_MAX'))
      .optional()
      .describe(
        'Prices for `cost` in access records and for limits and quotas with `count: cost`, in `currency` of Defaults. The provider’s name of the model is looked up first, then the client’s, then both without a date.',
      ),
    forwardHeaders: z
      .array(
        headerNameSchema.refine(
          (name) => !METHOD_OVERRIDES.includes(normalHeaderName(name)),
          'would let clients make calls that the gateway does not count: remove it',
        ),
      )
      .max(MODEL_HEADERS_MAX)
      .optional()
      .describe(
        'Headers of clients that providers get, in addition to those of the official clients, such as Anthropic-Version. All others are removed.',
      ),
    teamLabel: byLabelSchema.shape.label
      .optional()
      .describe('The label of Consumers that access records show as `team`. Default team.'),
    bodyBytesMax: z
      .int()
      .min(1)
      .max(MODEL_BODY_BYTES_MAX)
      .optional()
      .describe(
        'The largest request body. The gateway holds it until the call ends. Default 32 MiB.',
      ),
  })
  .superRefine(({ models, providers }, context) => {
    if (providers !== undefined && models === undefined) {
      const message = 'is required with `providers`: it specifies which provider serves which model'
      context.addIssue({ code: 'custom', path: ['models'], message })
    }
    const names = Object.keys(providers ?? {})
    for (const [name, choices] of Object.entries(models ?? {})) {
      for (const [at, { provider }] of choices.entries()) {
        if (provider === undefined || names.includes(provider)) continue
        const meant = suggest(provider, names)
        const message = `is not in \`providers\`${meant === null ? '' : `, did you mean "${meant}"?`}`
        context.addIssue({ code: 'custom', path: ['models', name, at, 'provider'], message })
      }
    }
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  key: { secret: 'openai-key' },
  models: { 'gpt-5-fast': [{ model: 'gpt-5-mini' }, { model: 'gpt-5-nano' }] },
  prices: { 'gpt-5-mini': { input: 0.25, output: 2 } },
}

export type ModelOptions = z.infer<typeof schema>
export type Rates = z.infer<typeof ratesSchema>
export type Price = z.infer<typeof priceSchema>
