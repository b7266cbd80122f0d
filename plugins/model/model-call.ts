import { parseContentEncoding } from 'raftway/content'
import { MODEL_NAME_CHARS_MAX, type CalledModel } from 'raftway/counters'
import { isLimitedBy, reserveCharge } from 'raftway/plugin'
import {
  HttpHeaders,
  NO_HEADERS,
  type PluginHost,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
  type ResponseHead,
} from 'raftway/plugin'
import type { CompiledUpstream } from 'raftway/routing'
import { ownError } from './error-messages.ts'
import {
  extractDeployment,
  findEndpoint,
  detectFormat,
  hasFixedBase,
  withDeployment,
  type Endpoint,
  type Format,
} from './endpoints.ts'
import { findMissingPrice, priceCall, undated, type NamedPair } from './cost.ts'
import type { Price } from './options.ts'
import { modelEntry, modelList, type ModelRefusal } from './own-responses.ts'
import {
  NO_PROVIDER,
  providerUpstream,
  keyHeadersFor,
  type Choice,
  type Providers,
} from './providers.ts'
import { readBody, type CallBody } from './request-body.ts'
import plugin from './plugin.ts'
import { ProviderResponse } from './provider-response.ts'
import { readState, accountTag, type CallState } from './provider-state.ts'
import { estimateInput, NO_USAGE, type Usage } from './usage.ts'
import type { ExpectedOutput } from './expected-output.ts'

/** Settings shared by all calls of one plugin. */
export type CallSettings = {
  readonly api: string
  readonly providers: Providers
  readonly prices: ReadonlyMap<string, Price>
  readonly teamLabel: string
  readonly expectedOutput: ExpectedOutput
  readonly services: PluginHost<typeof plugin>
}

const NO_ENDPOINT = ownError('NOT_FOUND.model-call')
const FOREIGN_STATE = ownError('BAD_REQUEST.model-state')
const NO_GRPC = ownError('BAD_REQUEST.model-grpc')
const NO_IMAGES = 'the cost of generated images cannot be counted: omit the tool image_generation'
const NO_BODY = Buffer.alloc(0)
const KEY_REFUSED = ownError('UPSTREAM_BAD_RESPONSE.provider-key')
const NO_EVENTS = ownError('UPSTREAM_BAD_RESPONSE.no-events')

/** A choice with the key of its upstream, and the tag of its account. */
type Candidate = Choice & { readonly upstreamKey: string; readonly tag: string }

/** One call to a model: its request, its current provider, and the tokens that it used. */
export class ModelCall implements CalledModel {
  name: string | null = null
  otherNames: readonly string[] = []
  mayUseAnyModel = false
  providerModel: string | null = null
  readonly team: string | null
  readonly endpoint: Endpoint | null
  /** The response of the provider that accepted the call. Null: there is none. */
  response: ProviderResponse | null = null
  readonly #context: RequestContext
  readonly #settings: CallSettings
  readonly #format: Format
  /** Null: the route has no upstream. */
  readonly #routeKey: string | null
  #body: CallBody | null = null
  #refusal: Reply | null = null
  /** Providers not tried yet. */
  #choices: Candidate[] = []
  #current: Candidate | null = null
  /** Null: the route has only its upstream, so the call's state is not read. */
  #state: CallState | null = null
  /** The request as the route has prepared it, before a provider's key and path. */
  #prepared = { headers: NO_HEADERS, path: '' }
  /** The name of the header with the current provider's key. Empty: it has none. */
  #keyNames: readonly string[] = []
  /** The current provider has refused the call, which costs nothing. */
  #isDeclined = false
  /** What the call is likely to use. */
  #reserved = { input: 0, output: 0, cost: 0 }

  constructor(context: RequestContext, settings: CallSettings) {
    const labels = context.identity?.consumer?.labels ?? {}
    this.team = Object.hasOwn(labels, settings.teamLabel)
      ? (labels[settings.teamLabel] ?? null)
      : null
    this.endpoint = findEndpoint(context.exchange)
    this.#format = detectFormat(context.exchange)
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
    const deployment = extractDeployment(buildPath(targetPath)) ?? extractDeployment(exchange.path)
    const { named } = this.#settings.providers
    if (named.length > 0 || this.#isSplit) this.#state = readState(gathered ?? NO_BODY)
    const body = readBody(this.#state?.body ?? gathered ?? NO_BODY, endpoint, deployment)
    if ('status' in body) {
      this.#refusal = body
      return
    }
    this.#body = body
    // Clients must not fill records and counters with names that no provider serves.
    if (this.#choicesFor(body.model).length === 0)
      this.#refusal = notServed(
        body.isStoredPrompt
          ? ownError('NOT_FOUND.model-prompt', shown(body.model))
          : ownError('NOT_FOUND.model', shown(body.model)),
      )
    else if (this.#choicesForAll(body.model).length === 0)
      this.#refusal = notServed(
        ownError('NOT_FOUND.model-others', shown(body.otherModels.join(', '))),
      )
    else {
      this.#nameModels(body)
      this.#reserve(body)
    }
  }

  /** Reserves the likely tokens, and their cost at the most expensive provider that may get the call. */
  #reserve(body: CallBody): void {
    const { expectedOutput, prices } = this.#settings
    const type = this.endpoint?.type
    if (type !== 'free') {
      const input = estimateInput(body.bytes)
      const output = type === 'embeddings' ? 0 : expectedOutput.of(body)
      const usage = {
        ...NO_USAGE,
        ...body.tiers,
        input,
        output,
        webSearches: Number(body.searchesWeb),
      }
      const named = this.#choicesForAll(body.model).flatMap((each) => this.#namedPairs(body, each))
      this.#reserved = {
        input,
        output,
        cost: priceCall(usage, { named, served: null }, prices).amount,
      }
    }
    reserveCharge(this.#context, 'input-tokens', this.#reserved.input)
    reserveCharge(this.#context, 'output-tokens', this.#reserved.output)
    reserveCharge(this.#context, 'cost', this.#reserved.cost)
  }

  /** Sets the names by which limits select the call. */
  #nameModels({ isStoredPrompt, model, otherModels }: CallBody): void {
    const isUnlisted = this.#settings.providers.choices === null
    this.name = model
    this.otherNames = [...otherModels, ...[model, ...otherModels].map(undated)]
    // With `"fallbacks": "default"`, Anthropic chooses.
    this.mayUseAnyModel = isUnlisted && (isStoredPrompt || otherModels.includes('default'))
  }

  /** Addresses the request to the first provider. Returns a reply if the gateway responds itself. */
  start(): Reply | undefined {
    const context = this.#context
    const { choices } = this.#settings.providers
    if (this.endpoint === null) return NO_ENDPOINT
    // The gateway would end the call at the client's deadline, or drop its response, before it has seen the usage.
    if (context.isGrpc) return NO_GRPC
    if (this.#refusal !== null) return this.#refusal
    if (this.endpoint.type === 'list' && choices !== null) {
      const names = [...choices.keys()].filter((name) => this.#choicesFor(name).length > 0)
      const { model } = this.endpoint
      if (model === undefined) return modelList(names, this.#format)
      return names.includes(model)
        ? modelEntry(model, this.#format)
        : notServed(ownError('NOT_FOUND.model', shown(model)))
    }
    context.outgoing.upgrade = null
    this.#prepared = {
      headers: new HttpHeaders(context.request.headers),
      path: context.outgoing.path,
    }
    this.#choices = this.#candidates()
    if (this.#choices.length === 0) return FOREIGN_STATE
    const paths = { client: context.exchange.path, target: buildPath(context.outgoing.path) }
    const isFixed = context.route !== null && hasFixedBase(context.route, this.endpoint, paths)
    // Only the route's upstream gets the client's path.
    if (!isFixed && this.#choices.some(({ provider }) => provider.named === null))
      return NO_ENDPOINT
    return this.#refuseUnpriced() ?? (this.next() === null ? NO_PROVIDER : undefined)
  }

  /** Under a budget, every provider that may get the call needs a price. A failover must not be the first to reveal a missing one. */
  #refuseUnpriced(): Reply | null {
    const body = this.#body
    const type = this.endpoint?.type
    if (body === null || type === 'free' || !isLimitedBy(this.#context, 'cost')) return null
    const refuse = (problem: string): Reply => ({
      ...this.#settings.services.refuse('PRICE_MISSING'),
      message: `a budget applies to this call, and ${problem}`,
    })
    const tools = body.listToolTypes()
    if (tools.includes('image_generation')) return refuse(NO_IMAGES)
    const maySearch = body.searchesWeb || tools.some((tool) => tool.startsWith('web_search'))
    const use = { ...body.tiers, maySearch, hasOutput: type !== 'embeddings' }
    const name = this.#choices
      .flatMap((choice) => this.#namedPairs(body, choice))
      .map((pair) => findMissingPrice(this.#settings.prices, pair, use))
      .find((missing) => missing !== null)
      ?.slice(0, MODEL_NAME_CHARS_MAX)
    if (name === undefined) return null
    this.#context.record({ missingPrice: name })
    return refuse(
      `"${name}" has no price: call without it, or ask the operator to add it to the prices`,
    )
  }

  /** Addresses the request to the next provider, and returns its upstream. Null: none is left. */
  next(): CompiledUpstream | null {
    const context = this.#context
    const { api, services } = this.#settings
    const before = context.upstream
    for (let choice = this.#choices.shift(); choice !== undefined; choice = this.#choices.shift()) {
      const { provider, upstreamKey: key } = choice
      context.upstream = providerUpstream(key, context)
      if (context.upstream === null) continue
      const keyHeaders = keyHeadersFor({ format: this.#format, provider }, context, services)
      if (keyHeaders === null) {
        services.warn({ plugin: 'model', api, upstream: key, secret: provider.secret }, SKIPPED)
        continue
      }
      this.#useKey(keyHeaders)
      if (this.#current !== null) services.workerMetrics.of(plugin).failovers.add(1)
      context.record({ upstream: key })
      this.#address(choice)
      return context.upstream
    }
    context.upstream = before
    return null
  }

  /** Replaces the key of the previous provider, and restores the header that it had replaced. */
  #useKey(keyHeaders: ReadonlyHeaders): void {
    const { headers } = this.#context.request
    headers.deleteAll(this.#keyNames)
    headers.appendAll(this.#prepared.headers.pick(this.#keyNames))
    this.#keyNames = keyHeaders.rawNames()
    headers.deleteAll(this.#keyNames)
    headers.appendAll(keyHeaders)
  }

  /** Inspects the head of a provider's response. Returns a reply if the client must not get the response. */
  accept({ status, headers }: ResponseHead): Reply | undefined {
    const { providers, services } = this.#settings
    const context = this.#context
    const body = this.#body
    this.#isDeclined = true
    // The client would assume that its own key was rejected, and the message may reveal part of ours.
    const isOurs = this.#current?.provider.secret !== null || context.attempt.hasCredential
    if (status === 401 && isOurs) return KEY_REFUSED
    const type = this.endpoint?.type ?? 'free'
    if (status >= 300 || body === null || type === 'free') return undefined
    const isStream = /^text\/event-stream\b/i.test(headers.get('content-type') ?? '')
    // Clients read such a response as a stream without events, and report no error.
    if (body.isStreamed && !isStream) return NO_EVENTS
    this.#isDeclined = false
    context.response.isLive ||= isStream
    const tag = this.#current?.tag ?? ''
    const isTagged = type !== 'embeddings' && (providers.hasSeveralAccounts || this.#isSplit)
    const account = isTagged ? { tag, isOfFirst: tag === this.#firstTag() } : null
    const coding = parseContentEncoding(headers.get('content-encoding') ?? undefined)
    const accepted = { body, type, isStream, coding, account, hasOurKey: isOurs }
    this.response = new ProviderResponse(accepted, context, services)
    return undefined
  }

  /** Counts the tokens, even of a call that was aborted, and sets the record fields. Call it once. */
  settle(): void {
    const { name: model, providerModel, team, response } = this
    this.#context.record({
      model,
      providerModel,
      team,
      firstTokenMs: response?.firstTokenMs ?? null,
    })
    response?.close()
    this.#countTokens()
  }

  #countTokens(): void {
    const context = this.#context
    const body = this.#body
    const reading = this.response?.reader.reading()
    // The client disconnected after the provider received the request.
    const isLeft = context.response.status === 0 && context.attempt.count > 0 && !this.#isDeclined
    const isFree = this.endpoint?.type === 'free' || this.response?.isRefusal === true
    if (body === null || isFree || (reading === undefined && !isLeft)) return
    if (reading?.isCut === true && context.response.status !== 0)
      context.code ??= 'UPSTREAM_BAD_RESPONSE'
    const usage = reading?.usage ?? NO_USAGE
    const estimate = this.endpoint?.type === 'embeddings' ? 0 : (reading?.estimate ?? 0)
    // Some providers send zeros until the end. llama.cpp reports the usage of one choice only.
    const isTooLow = usage.input === 0 || (body.hasSeveralChoices && this.endpoint?.type === 'chat')
    const input = isTooLow || usage.input === null ? this.#reserved.input : 0
    const isOutputKnown =
      usage.output !== null &&
      (usage.output > 0 || this.response?.isStream !== true) &&
      !isTooLow &&
      reading?.isCut !== true
    const inputTokens = Math.max(usage.input ?? 0, input)
    const outputTokens = Math.max(usage.output ?? 0, isOutputKnown ? 0 : estimate)
    this.#count('inputTokens', inputTokens)
    this.#count('outputTokens', outputTokens)
    context.record({ inputTokens, outputTokens })
    const used = { ...usage, input: inputTokens, output: outputTokens }
    const cost = this.#recordCost(body, used, reading?.model ?? null)
    if (isOutputKnown) this.#settings.expectedOutput.add(body, outputTokens)
    // The provider also bills what the gateway has not seen, such as reasoning. So disconnecting must not be cheaper than waiting.
    const least =
      context.response.status === 0 && !isOutputKnown ? this.#reserved : { output: 0, cost: 0 }
    // Only a charge in a tunnel returns a refusal.
    void context.charge('input-tokens', inputTokens)
    void context.charge('output-tokens', Math.max(outputTokens, least.output))
    void context.charge('cost', Math.max(cost, least.cost))
  }

  #count(metric: 'cost' | 'inputTokens' | 'outputTokens', amount: number): void {
    const route = this.#context.route?.name ?? 'none'
    this.#settings.services.workerMetrics.of(plugin)[metric].add(amount, { route })
  }

  /** Returns the cost. `served` is the model that the response names. */
  #recordCost(body: CallBody, reported: Usage, served: string | null): number {
    const usage = {
      ...reported,
      webSearches: Math.max(reported.webSearches, Number(body.searchesWeb)),
    }
    const { api, prices, services } = this.#settings
    const { tiers } = body
    const named = this.#current === null ? [] : this.#namedPairs(body, this.#current)
    // A provider may serve a call in a lower tier than it asked for, so the response decides.
    const billed = {
      ...usage,
      serviceTier: usage.serviceTier ?? tiers.serviceTier,
      speed: usage.speed ?? tiers.speed,
    }
    const { amount: cost, missingPrice } = priceCall(billed, { named, served }, prices)
    this.#count('cost', cost)
    this.#context.record({
      cost,
      missingPrice: missingPrice?.slice(0, MODEL_NAME_CHARS_MAX) ?? null,
    })
    if (missingPrice === null) return cost
    services.workerMetrics.of(plugin).unpriced.add(1)
    if (prices.size > 0) services.warn({ plugin: 'model', api }, UNPRICED)
    return cost
  }

  get #isSplit(): boolean {
    return (this.#context.route?.traits.split ?? null) !== null
  }

  /** The providers that may get the call, in order. State is valid only at the account that issued it. */
  #candidates(): Candidate[] {
    const choices = this.#choicesForAll(this.name ?? '')
    const { tags, hasUntagged } = this.#state ?? { tags: new Set<string>(), hasUntagged: false }
    const [tag = hasUntagged ? this.#firstTag() : null, other] = tags
    if (tag === null) return choices.map((choice) => buildCandidate(choice, this.#routeKey))
    if (other !== undefined) return []
    const keys = new Set([this.#routeKey, ...this.#branchKeys()])
    return choices.flatMap(
      (choice) =>
        [...keys].map((key) => buildCandidate(choice, key)).find((each) => each.tag === tag) ?? [],
    )
  }

  /** The account that has all state without a tag. */
  #firstTag(): string | null {
    const [first] = this.#choicesFor(this.name ?? '')
    return first === undefined
      ? null
      : buildCandidate(first, this.#branchKeys()[0] ?? this.#routeKey).tag
  }

  /** The upstreams of a split that any client may reach. */
  #branchKeys(): readonly string[] {
    const branches = this.#context.route?.traits.split?.branches ?? []
    return branches.filter(({ weight }) => weight > 0).map(({ upstreamKey }) => upstreamKey)
  }

  /** A provider's name for a model. */
  #providerName(name: string, { provider }: Choice): string {
    return this.#choicesFor(name).find((each) => each.provider === provider)?.model ?? name
  }

  /** The models of the call, as a provider gets them. */
  #namedPairs(body: CallBody, choice: Choice): readonly NamedPair[] {
    return [
      { name: body.model, sent: this.#sentModel(body, choice) },
      ...body.otherModels.map((name) => ({ name, sent: this.#providerName(name, choice) })),
    ]
  }

  #sentModel({ model }: CallBody, choice: Choice): string {
    return choice.model ?? extractDeployment(this.#pathFor(choice)) ?? model
  }

  #pathFor({ provider: { named }, model }: Choice): string {
    if (named !== null) return `${named.path}${this.endpoint?.path}`
    const given = buildPath(this.#prepared.path)
    return model === null ? given : withDeployment(given, model)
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

  #address(choice: Candidate): void {
    const context = this.#context
    const query = this.#prepared.path.slice(buildPath(this.#prepared.path).length)
    context.outgoing.path = this.#pathFor(choice) + query
    this.#current = choice
    this.response = null
    this.#isDeclined = false
    if (this.#body === null) return
    this.providerModel = this.#sentModel(this.#body, choice)
    context.outgoing.body = this.#body.forProvider(this.providerModel, choice.provider, (other) =>
      this.#providerName(other, choice),
    )
    context.outgoing.bodyLength = context.outgoing.body.length
  }
}

function notServed(reply: Reply): ModelRefusal {
  return { ...reply, openaiCode: 'model_not_found' }
}

/** Makes a name from the client safe for a message. */
function shown(name: string): { readonly name: string } {
  return { name: name.slice(0, MODEL_NAME_CHARS_MAX).replaceAll(/[^ -~]/g, '?') }
}

function buildCandidate(choice: Choice, routeKey: string | null): Candidate {
  const upstreamKey = choice.provider.named?.upstreamKey ?? routeKey ?? ''
  return { ...choice, upstreamKey, tag: choice.provider.tag ?? accountTag(upstreamKey) }
}

function buildPath(target: string): string {
  return target.split('?', 1)[0] ?? ''
}

const UNPRICED =
  'the cost of some calls is too low: add what `missingPrice` of their access records names to `prices`'
const SKIPPED =
  'a provider gets no calls: the Secret with its key is missing, or cannot be decrypted'
