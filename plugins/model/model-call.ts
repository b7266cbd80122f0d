import {
  errorReply,
  type Metering,
  type PluginServices,
  type Reply,
  type RequestContext,
} from '../../gateway/plugin.ts'
import type { Fields } from '../../shared/http1/fields.ts'
import type { CompiledUpstream } from '../../shared/routing/types.ts'
import { codingOf } from '../../shared/plugins/unpack.ts'
import {
  deploymentOf,
  endpointOf,
  formatOf,
  hasFixedBase,
  withDeployment,
  type Endpoint,
  type Format,
} from './endpoints.ts'
import type { Price } from './options.ts'
import { modelList, type ModelRefusal } from './own-responses.ts'
import { NO_PROVIDER, providerUpstream, withKey, type Choice, type Providers } from './providers.ts'
import { readBody, type CallBody } from './request-body.ts'
import { manifest } from './manifest.ts'
import {
  choicesReader,
  codedReader,
  jsonReader,
  streamReader,
  type ResponseReader,
} from './response-reader.ts'
import { costOf, estimateInput, NO_USAGE } from './usage.ts'

/** Settings shared by all calls of one plugin. */
export type CallSettings = {
  readonly api: string
  readonly providers: Providers
  readonly prices: ReadonlyMap<string, Price>
  readonly teamLabel: string
  readonly services: PluginServices
}

const NO_ENDPOINT = errorReply('NOT_FOUND.model-call')
const NO_MODEL: ModelRefusal = { ...errorReply('NOT_FOUND.model'), openaiCode: 'model_not_found' }
const NO_OTHER_MODEL: ModelRefusal = {
  ...errorReply('NOT_FOUND.model-others'),
  openaiCode: 'model_not_found',
}
const NO_BODY = Buffer.alloc(0)
const KEY_REFUSED = errorReply('UPSTREAM_BAD_RESPONSE.provider-key')
const NO_EVENTS = errorReply('UPSTREAM_BAD_RESPONSE.no-events')

/** One call to a model: its request, its current provider, and the tokens that it used. */
export class ModelCall implements Metering {
  name: string | null = null
  otherNames: readonly string[] = []
  providerModel: string | null = null
  readonly team: string | null
  inputTokens = 0
  outputTokens = 0
  firstTokenMs: number | null = null
  cost = 0
  #isStream = false
  readonly endpoint: Endpoint | null
  /** Reads the response of a provider that accepted the call. Null: there is none. */
  reader: ResponseReader | null = null
  readonly #context: RequestContext
  readonly #settings: CallSettings
  readonly #format: Format
  /** Null: the route has no upstream. */
  readonly #routeKey: string | null
  #body: CallBody | null = null
  #refusal: Reply | null = null
  /** Providers not tried yet. */
  #choices: Choice[] = []
  #current: Choice | null = null
  /** The request as the route has prepared it, before a provider's key and path. */
  #prepared = { lines: '', path: '' }
  /** The current provider has refused the call, which costs nothing. */
  #isDeclined = false

  constructor(context: RequestContext, settings: CallSettings) {
    const labels = context.identity?.consumer?.labels ?? {}
    this.team = Object.hasOwn(labels, settings.teamLabel)
      ? (labels[settings.teamLabel] ?? null)
      : null
    this.endpoint = endpointOf(context.exchange)
    this.#format = formatOf(context.exchange)
    this.#routeKey = context.upstream?.key ?? null
    this.#context = context
    this.#settings = settings
  }

  /** Reads the body, after the other plugins have changed it. `start` returns any refusal, so that limits count it first. */
  read(): undefined {
    const { endpoint } = this
    if (endpoint === null || endpoint.type === 'list') return
    const { exchange } = this.#context
    const { body: gathered, path: targetPath } = this.#context.outgoing
    const deployment = deploymentOf(pathOf(targetPath)) ?? deploymentOf(exchange.path)
    const body = readBody(gathered ?? NO_BODY, endpoint, deployment)
    if ('status' in body) {
      this.#refusal = body
      return
    }
    this.#body = body
    // Clients must not fill records and counters with names that no provider serves.
    if (this.#choicesFor(body.model).length === 0) this.#refusal = NO_MODEL
    else if (this.#choicesForAll(body.model).length === 0) this.#refusal = NO_OTHER_MODEL
    else [this.name, this.otherNames] = [body.model, body.otherModels]
  }

  /** Addresses the request to the first provider. Returns a reply if the gateway responds itself. */
  start(): Reply | undefined {
    const context = this.#context
    const { choices } = this.#settings.providers
    if (this.endpoint === null) return NO_ENDPOINT
    if (this.#refusal !== null) return this.#refusal
    if (this.endpoint.type === 'list' && choices !== null) {
      const names = [...choices.keys()].filter((name) => this.#choicesFor(name).length > 0)
      return modelList(names, this.#format)
    }
    context.outgoing.upgrade = null
    this.#prepared = { lines: context.outgoing.lines, path: context.outgoing.path }
    this.#choices = this.#choicesForAll(this.name ?? '')
    const paths = { client: context.exchange.path, target: pathOf(context.outgoing.path) }
    const isFixed = context.route !== null && hasFixedBase(context.route, this.endpoint, paths)
    // Only the route's upstream gets the client's path.
    if (!isFixed && this.#choices.some(({ provider }) => provider.named === null))
      return NO_ENDPOINT
    return this.next() === null ? NO_PROVIDER : undefined
  }

  /** Addresses the request to the next provider, and returns its upstream. Null: none is left. */
  next(): CompiledUpstream | null {
    const context = this.#context
    const { api, services } = this.#settings
    const before = context.upstream
    for (let choice = this.#choices.shift(); choice !== undefined; choice = this.#choices.shift()) {
      const { provider } = choice
      const key = provider.named?.upstreamKey ?? this.#routeKey ?? ''
      context.upstream = providerUpstream(key, services)
      if (context.upstream === null) continue
      const lines = withKey(
        this.#prepared.lines,
        { format: this.#format, provider },
        context,
        services,
      )
      if (lines === null) {
        services.warn({ plugin: 'model', api, upstream: key, secret: provider.secret }, SKIPPED)
        continue
      }
      context.outgoing.lines = lines
      if (this.#current !== null) services.metrics.of(manifest).failovers.add(1)
      context.record({ upstream: key })
      this.#address(choice)
      return context.upstream
    }
    context.upstream = before
    return null
  }

  /** Inspects the head of a provider's response. Returns a reply if the client must not get the response. */
  accept(status: number, fields: Fields): Reply | undefined {
    const { now } = this.#settings.services
    const context = this.#context
    const body = this.#body
    this.#isDeclined = true
    // The client would assume that its own key was rejected, and the message may reveal part of ours.
    const isOurs = this.#current?.provider.secret !== null || context.attempt.hasCredential
    if (status === 401 && isOurs) return KEY_REFUSED
    if (status >= 300 || body === null || this.endpoint?.type === 'free') return undefined
    const isStream = /^text\/event-stream\b/i.test(fields.get('content-type') ?? '')
    // Clients read such a response as a stream without events, and report no error.
    if (body.isStreamed && !isStream) return NO_EVENTS
    this.#isDeclined = false
    this.#isStream = isStream
    context.response.isLive ||= isStream
    const coding = codingOf(fields.get('content-encoding'))
    const plain = isStream
      ? streamReader({
          hidesUsage: body.hidesUsage,
          flush: () => context.exchange.flush(),
          onFirstToken: () => {
            if (coding === null) this.firstTokenMs = now() - context.startedAtMs
          },
        })
      : (body.hasSeveralChoices ? choicesReader : jsonReader)()
    this.reader = coding === null ? plain : codedReader(coding, plain)
    return undefined
  }

  /** Counts the tokens, even of a call that was aborted, and sets the record fields. Call it once. */
  settle(): void {
    try {
      this.#countTokens()
    } finally {
      const {
        name: model,
        providerModel,
        team,
        inputTokens,
        outputTokens,
        firstTokenMs,
        cost,
      } = this
      this.#context.record({
        model,
        providerModel,
        team,
        inputTokens,
        outputTokens,
        firstTokenMs,
        cost,
      })
    }
  }

  #countTokens(): void {
    const context = this.#context
    const body = this.#body
    const reading = this.reader?.reading()
    // The client disconnected after the provider received the request.
    const isLeft = context.status === 0 && context.attempt.count > 0 && !this.#isDeclined
    if (body === null || this.endpoint?.type === 'free' || (reading === undefined && !isLeft))
      return
    if (reading?.isCut === true && context.status !== 0) context.code ??= 'UPSTREAM_BAD_RESPONSE'
    const usage = reading?.usage ?? NO_USAGE
    const estimate = this.endpoint?.type === 'embeddings' ? 0 : (reading?.estimate ?? 0)
    // Some providers send zeros until the end. llama.cpp reports the usage of one choice only.
    const isTooLow = usage.input === 0 || (body.hasSeveralChoices && this.endpoint?.type === 'chat')
    const input = isTooLow || usage.input === null ? estimateInput(body.bytes) : 0
    const isOutputKnown =
      usage.output !== null &&
      (usage.output > 0 || !this.#isStream) &&
      !isTooLow &&
      reading?.isCut !== true
    this.inputTokens = Math.max(usage.input ?? 0, input)
    this.outputTokens = Math.max(usage.output ?? 0, isOutputKnown ? 0 : estimate)
    const metrics = this.#settings.services.metrics.of(manifest)
    metrics.inputTokens.add(this.inputTokens)
    metrics.outputTokens.add(this.outputTokens)
    const used = { ...usage, input: this.inputTokens, output: this.outputTokens }
    const prices = this.#pricesOf(body, reading?.model ?? null)
    this.cost = Math.max(0, ...prices.map((price) => costOf(used, price)))
  }

  /** The price of the model that served the call. If that is unknown, the prices of all that the call names. */
  #pricesOf({ model, otherModels }: CallBody, served: string | null): readonly Price[] {
    const { prices } = this.#settings
    const named = [
      { name: model, sent: this.providerModel ?? model },
      ...otherModels.map((name) => ({ name, sent: this.#providerName(name) })),
    ]
    const serving = named.filter(({ sent }) => sent === served)
    return (serving.length > 0 ? serving : named).flatMap(
      ({ name, sent }) => prices.get(sent) ?? prices.get(name) ?? [],
    )
  }

  /** The current provider's name for a model. */
  #providerName(name: string): string {
    const choices = this.#choicesFor(name)
    return choices.find(({ provider }) => provider === this.#current?.provider)?.model ?? name
  }

  /** The choices for a model whose provider also serves the other models of the call. */
  #choicesForAll(name: string): Choice[] {
    const others = (this.#body?.otherModels ?? []).map((other) => this.#choicesFor(other))
    return this.#choicesFor(name).filter(({ provider }) =>
      others.every((choices) => choices.some((each) => each.provider === provider)),
    )
  }

  #choicesFor(name: string): Choice[] {
    const { choices, ofRoute } = this.#settings.providers
    if (choices === null) return [{ provider: ofRoute, model: null }]
    const all = choices.get(name) ?? []
    return all.filter(({ provider }) => (provider.format ?? this.#format) === this.#format)
  }

  #address(choice: Choice): void {
    const context = this.#context
    const { named } = choice.provider
    const given = pathOf(this.#prepared.path)
    const own = choice.model === null ? given : withDeployment(given, choice.model)
    const path = named === null ? own : `${named.path}${this.endpoint?.path}`
    context.outgoing.path = path + this.#prepared.path.slice(given.length)
    this.#current = choice
    this.#isDeclined = false
    if (this.#body === null) return
    this.providerModel = choice.model ?? deploymentOf(path) ?? this.#body.model
    context.outgoing.body = this.#body.forProvider(this.providerModel, choice.provider, (other) =>
      this.#providerName(other),
    )
    context.outgoing.bodyLength = context.outgoing.body.length
  }
}

function pathOf(target: string): string {
  return target.split('?', 1)[0] ?? ''
}

const SKIPPED =
  'a provider gets no calls: the Secret with its key is missing, or cannot be decrypted'
