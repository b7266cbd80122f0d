import { sizeOfJson } from '../../shared/text/json-size.ts'
import { memberOf, parseJson } from './json-members.ts'
import type { Price } from './options.ts'

/** The most tokens of one type that one call counts. */
const MODEL_TOKENS_MAX = 1_000_000_000

/** The tokens of a call. Null: the provider did not report them. `input` includes `cacheRead` and `cacheWrite`. */
export type Usage = {
  readonly input: number | null
  readonly output: number | null
  readonly cacheRead: number
  readonly cacheWrite: number
}

export const NO_USAGE: Usage = { input: null, output: null, cacheRead: 0, cacheWrite: 0 }

/** The rule of thumb of OpenAI and Anthropic, for English text. */
export const BYTES_PER_TOKEN = 4

/** Reads a `usage` object in any of the formats. Missing values are taken from `before`. */
export function readUsage(usage: unknown, before: Usage): Usage {
  const own = readCounts(usage, before)
  const iterations = memberOf(usage, 'iterations')
  if (!Array.isArray(iterations)) return own
  // Anthropic bills every iteration, but reports only those of the type `message` at the top level.
  const isInput = countOf(usage, 'input_tokens') !== null
  return iterations.reduce(
    (sum: Usage, iteration: unknown) => {
      const more = readCounts(iteration, NO_USAGE)
      const isCounted = memberOf(iteration, 'type') === 'message'
      const input = isCounted && isInput ? NO_USAGE : more
      return {
        input: (sum.input ?? 0) + (input.input ?? 0),
        output: (sum.output ?? 0) + (isCounted ? 0 : (more.output ?? 0)),
        cacheRead: sum.cacheRead + input.cacheRead,
        cacheWrite: sum.cacheWrite + input.cacheWrite,
      }
    },
    isInput ? own : { ...NO_USAGE, output: own.output },
  )
}

/** Returns the model that a response or an event names, or else `before`. Empty: several models may have worked on the call. */
export function servedModel(holder: unknown, before: string | null): string | null {
  const iterations = memberOf(memberOf(holder, 'usage'), 'iterations')
  const isMixed =
    Array.isArray(iterations) && iterations.some((each) => memberOf(each, 'type') !== 'message')
  if (isMixed || before === '') return ''
  const model = memberOf(holder, 'model')
  return typeof model === 'string' && model !== '' ? model : before
}

function readCounts(usage: unknown, before: Usage): Usage {
  const details =
    memberOf(usage, 'prompt_tokens_details') ?? memberOf(usage, 'input_tokens_details')
  const read =
    countOf(details, 'cached_tokens') ??
    countOf(usage, 'prompt_cache_hit_tokens') ??
    countOf(usage, 'cached_tokens')
  const written = countOf(details, 'cache_write_tokens')
  const cacheRead = read ?? countOf(usage, 'cache_read_input_tokens') ?? before.cacheRead
  const cacheWrite = written ?? countOf(usage, 'cache_creation_input_tokens') ?? before.cacheWrite
  const cached = cacheRead + cacheWrite
  const prompt = countOf(usage, 'prompt_tokens')
  const given = prompt ?? countOf(usage, 'input_tokens')
  // OpenAI counts cached tokens as part of the input, and Anthropic in addition to it. Proxies mix the names of both.
  const isIncluded = (read ?? written) !== null || (prompt !== null && prompt >= cached)
  const input = given === null || isIncluded ? given : given + cached
  const output = countOf(usage, 'completion_tokens') ?? countOf(usage, 'output_tokens')
  // Some providers report reasoning tokens only in the total.
  const rest = input === null ? 0 : (countOf(usage, 'total_tokens') ?? 0) - input
  return {
    input: input ?? before.input,
    output: rest > (output ?? 0) ? rest : (output ?? before.output),
    cacheRead,
    cacheWrite,
  }
}

function countOf(holder: unknown, name: string): number | null {
  const value = memberOf(holder, name)
  const isCount = typeof value === 'number' && value >= 0
  return isCount ? Math.min(Math.round(value), MODEL_TOKENS_MAX) : null
}

/** The cost of a call, in the currency of the price. */
export function costOf({ input, output, cacheRead, cacheWrite }: Usage, price: Price): number {
  const fresh = Math.max(0, (input ?? 0) - cacheRead - cacheWrite)
  const perMillion =
    fresh * price.input +
    cacheRead * (price.cacheRead ?? price.input) +
    cacheWrite * (price.cacheWrite ?? price.input) +
    (output ?? 0) * (price.output ?? 0)
  return Math.round(perMillion * 1_000) / 1e9
}

/** An image or a file in base64 counts like this many bytes of text. An image has about 1,500 tokens, whatever its size. */
const ENCODED_BYTES_COUNTED = 6_000

/** Bodies with more lists or names take too long to parse, and count as text. */
const PARSED_ITEMS_MAX = 20_000

/** Where each type of content part has its data, in OpenAI's and Anthropic's formats. */
const DATA_PATHS = new Map<unknown, readonly string[]>([
  ['image_url', ['image_url', 'url']],
  ['input_audio', ['input_audio', 'data']],
  ['file', ['file', 'file_data']],
  ['input_image', ['image_url']],
  ['input_file', ['file_data']],
  ['image', ['source', 'data']],
  ['document', ['source', 'data']],
])

const DATA_URL = /^data:(?!text\/)[\w.+/-]+;base64,/

/** Estimates the input tokens of a request body. Everything counts as text, except the data of image, audio and file parts. */
export function estimateInput(body: Buffer): number {
  const { levels, lists, names } = sizeOfJson(body)
  const mayParse = body.length > ENCODED_BYTES_COUNTED && levels + lists + names <= PARSED_ITEMS_MAX
  const call = mayParse ? parseJson(body.toString()) : undefined
  const parts = childrenOf([call], 'messages', 'input').flatMap((message) => {
    const own = childrenOf([message], 'content', 'output')
    // The results of tools have parts of their own.
    return [...own, ...childrenOf(own, 'content')]
  })
  const uncounted = parts.map((part) => Math.max(0, encodedBytes(part) - ENCODED_BYTES_COUNTED))
  return Math.ceil(uncounted.reduce((left, bytes) => left - bytes, body.length) / BYTES_PER_TOKEN)
}

/** The items of the lists with these names. */
function childrenOf(parents: readonly unknown[], ...names: readonly string[]): readonly unknown[] {
  const members = parents.flatMap((parent) => names.map((name) => memberOf(parent, name)))
  return members.filter((member) => Array.isArray(member)).flat()
}

/** The length of a content part's binary data in base64. 0: it has none. */
function encodedBytes(part: unknown): number {
  const data = DATA_PATHS.get(memberOf(part, 'type'))?.reduce(memberOf, part)
  const mediaType = memberOf(memberOf(part, 'source'), 'media_type')
  if (typeof data !== 'string' || (typeof mediaType === 'string' && mediaType.startsWith('text/')))
    return 0
  return /[^A-Za-z0-9+/=]/.test(data.replace(DATA_URL, '')) ? 0 : data.length
}
