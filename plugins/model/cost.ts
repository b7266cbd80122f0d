import type { Price, Rates } from './options.ts'
import { NO_USAGE, type Tokens, type Usage } from './usage.ts'

/** What a call has cost, in the currency of the prices. */
export type Cost = {
  readonly amount: number
  /** The first price that is missing, so that `amount` is too low. Null: none is. */
  readonly missingPrice: string | null
}

/** A model of a call: the client's name for it, and the provider's. */
export type NamedPair = { readonly name: string; readonly sent: string }

/** The tiers that cost the model's own rates. */
const STANDARD_TIERS = ['auto', 'default', 'standard', 'standard_only', 'on_demand']
/** The end of a name that selects a snapshot: `-2025-08-07`, `-20250929`, `@20250929`, `-0613`. */
const SNAPSHOT = /[-@](?:\d{4}-\d\d-\d\d|\d{8}|\d{4}|latest)$/

/** Returns the name of a model without the date of its snapshot. */
export function undated(name: string): string {
  return name.replace(SNAPSHOT, '')
}

/**
 * Prices a call. `named` are the models in the request, and `served` is the one that the response names. An iteration that names its
 * model has that model's price. If the model of the rest is unknown, the highest price counts.
 */
export function priceCall(
  usage: Usage,
  models: { readonly named: readonly NamedPair[]; readonly served: string | null },
  prices: ReadonlyMap<string, Price>,
): Cost {
  const { named, served } = models
  const pairsOf = (model: string): readonly NamedPair[] => {
    const exact = named.filter(({ sent }) => sent === model)
    return exact.length > 0 ? exact : named.filter(({ sent }) => undated(sent) === undated(model))
  }
  const costAt = (used: Usage, pair: NamedPair, reported: string | null): Cost => {
    const { sent } = pair
    const price = findPrice(prices, pair, reported)
    return price === undefined ? { amount: 0, missingPrice: sent } : computeCost(used, price, sent)
  }
  const ofParts = usage.parts.map(({ model, ...tokens }) => {
    const pair = pairsOf(model)[0] ?? { name: model, sent: model }
    const used = { ...usage, ...tokens, webSearches: 0 }
    if (findPrice(prices, pair, model) !== undefined) return costAt(used, pair, model)
    // A provider may report a priced model under another name, and its tokens must not be free.
    const amounts = named.map((each) => costAt(used, each, null).amount)
    return { amount: Math.max(0, ...amounts), missingPrice: pair.sent }
  })
  const rest = usage.parts.reduce((left, part) => ({ ...left, ...minus(left, part) }), usage)
  const serving = served ? pairsOf(served) : []
  const candidates = serving.length > 0 ? serving : named
  const isEmpty = ofParts.length > 0 && !rest.input && !rest.output && rest.webSearches === 0
  const ofRest = isEmpty ? [] : candidates.map((pair) => costAt(rest, pair, served))
  const highest = Math.max(0, ...ofRest.map(({ amount }) => amount))
  return {
    amount: Math.round(ofParts.reduce((sum, { amount }) => sum + amount, highest) * 1e9) / 1e9,
    missingPrice: [...ofParts, ...ofRest].find((each) => each.missingPrice)?.missingPrice ?? null,
  }
}

/** What a request reveals about its cost. */
type PlannedUse = Pick<Usage, 'serviceTier' | 'speed'> & {
  readonly hasOutput: boolean
  readonly maySearch: boolean
}

/** Returns the entry that `prices` lacks for a model of a call that was not sent yet, or null. */
export function findMissingPrice(
  prices: ReadonlyMap<string, Price>,
  pair: NamedPair,
  { hasOutput, maySearch, ...tiers }: PlannedUse,
): string | null {
  const price = findPrice(prices, pair, null)
  if (price === undefined) return pair.sent
  const usage = { ...NO_USAGE, ...tiers, webSearches: maySearch ? 1 : 0 }
  const { missingPrice } = computeCost(usage, price, pair.sent)
  const lacksOutput = hasOutput && (findTier(usage, price).rates ?? price).output === undefined
  return missingPrice ?? (lacksOutput ? `${pair.sent} output` : null)
}

function findPrice(
  prices: ReadonlyMap<string, Price>,
  { name, sent }: NamedPair,
  reported: string | null,
): Price | undefined {
  const names = [sent, name, undated(sent), undated(name)]
  if (reported) names.push(reported, undated(reported))
  return names.map((each) => prices.get(each)).find((each) => each !== undefined)
}

function findTier({ serviceTier, speed }: Usage, { tiers = {} }: Price) {
  const tier = [speed, serviceTier].find((each) => each !== null && !STANDARD_TIERS.includes(each))
  return { tier, rates: Object.entries(tiers).find(([name]) => name === tier)?.[1] }
}

function minus(all: Tokens, part: Tokens): Tokens {
  const left = (name: keyof Tokens): number => Math.max(0, (all[name] ?? 0) - (part[name] ?? 0))
  return {
    input: left('input'),
    output: left('output'),
    cacheRead: left('cacheRead'),
    cacheWrite: left('cacheWrite'),
    cacheWriteHour: left('cacheWriteHour'),
  }
}

function computeCost(usage: Usage, price: Price, model: string): Cost {
  const { webSearches } = usage
  const { tier, rates: ofTier } = findTier(usage, price)
  const amount =
    perMillion(usage, ofTier ?? price) / 1e6 + (webSearches * (price.webSearch ?? 0)) / 1e3
  if (tier && ofTier === undefined) return { amount, missingPrice: `${model} tiers.${tier}` }
  const lacksSearch = webSearches > 0 && price.webSearch === undefined
  return { amount, missingPrice: lacksSearch ? `${model} webSearch` : null }
}

function perMillion(tokens: Tokens, rates: Rates): number {
  const { input, output, cacheRead, cacheWrite } = tokens
  const forHour = Math.min(cacheWrite, tokens.cacheWriteHour)
  const writeRate = rates.cacheWrite ?? rates.input
  return (
    Math.max(0, (input ?? 0) - cacheRead - cacheWrite) * rates.input +
    cacheRead * (rates.cacheRead ?? rates.input) +
    (cacheWrite - forHour) * writeRate +
    forHour * (rates.cacheWriteHour ?? writeRate) +
    (output ?? 0) * (rates.output ?? 0)
  )
}
