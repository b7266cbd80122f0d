import { sizeOfJson } from 'raftway/content'
import { memberOf, parseJson } from './json-members.ts'

/** The most tokens of one type that one call counts. */
const MODEL_TOKENS_MAX = 1_000_000_000

/** Iterations that are priced by their own model. */
const PARTS_MAX = 64

/** Null: the provider did not report them. `input` includes `cacheRead` and `cacheWrite`, which includes `cacheWriteHour`. */
export type Tokens = {
  readonly input: number | null
  readonly output: number | null
  readonly cacheRead: number
  readonly cacheWrite: number
  readonly cacheWriteHour: number
}

/** What a call has used, and what else decides its price. */
export type Usage = Tokens & {
  /** The iterations that name their model. The totals include them. */
  readonly parts: readonly (Tokens & { readonly model: string })[]
  readonly webSearches: number
  readonly serviceTier: string | null
  readonly speed: string | null
}

const NO_TOKENS: Tokens = {
  input: null,
  output: null,
  cacheRead: 0,
  cacheWrite: 0,
  cacheWriteHour: 0,
}
export const NO_USAGE: Usage = {
  ...NO_TOKENS,
  parts: [],
  webSearches: 0,
  serviceTier: null,
  speed: null,
}

/** The rule of thumb of OpenAI and Anthropic, for English text. */
export const BYTES_PER_TOKEN = 4

/** Reads a response, or the part of an event that has `usage`, in any of the formats. Missing values are taken from `before`. */
export function readReport(holder: unknown, before: Usage): Usage {
  const usage = memberOf(holder, 'usage')
  const searches =
    readCount(memberOf(usage, 'server_tool_use'), 'web_search_requests') ??
    readCount(memberOf(memberOf(holder, 'tool_usage'), 'web_search'), 'num_requests')
  return {
    ...readUsage(usage, before),
    webSearches: searches ?? before.webSearches,
    serviceTier:
      readTier(memberOf(usage, 'service_tier') ?? memberOf(holder, 'service_tier')) ??
      before.serviceTier,
    speed: readTier(memberOf(usage, 'speed')) ?? before.speed,
  }
}

/** Returns the name of a service tier or a speed. Null: the value is not one. */
export function readTier(value: unknown): string | null {
  return typeof value === 'string' && /^\w{1,32}$/.test(value) ? value : null
}

/** Reads the tokens in a `usage` object. Missing values are taken from `before`. */
export function readUsage(usage: unknown, before: Usage): Usage {
  const own = readCounts(usage, before)
  const iterations: unknown = memberOf(usage, 'iterations')
  if (!Array.isArray(iterations)) return { ...before, ...own }
  // Anthropic bills every iteration, but reports only messages at the top level.
  const isInput = readCount(usage, 'input_tokens') !== null
  const total = iterations.reduce(
    (sum: Tokens, iteration: unknown) => {
      const more = readCounts(iteration, NO_TOKENS)
      const type = memberOf(iteration, 'type')
      const isCounted = type === 'message' || type === 'fallback_message'
      const input = isCounted && isInput ? NO_TOKENS : more
      return {
        input: (sum.input ?? 0) + (input.input ?? 0),
        output: (sum.output ?? 0) + (isCounted ? 0 : (more.output ?? 0)),
        cacheRead: sum.cacheRead + input.cacheRead,
        cacheWrite: sum.cacheWrite + input.cacheWrite,
        cacheWriteHour: sum.cacheWriteHour + input.cacheWriteHour,
      }
    },
    isInput ? own : { ...NO_TOKENS, output: own.output },
  )
  const parts = iterations.slice(0, PARTS_MAX).flatMap((iteration: unknown) => {
    const model = memberOf(iteration, 'model')
    return typeof model === 'string' ? { ...readCounts(iteration, NO_TOKENS), model } : []
  })
  return { ...before, ...total, parts }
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

function readCounts(usage: unknown, before: Tokens): Tokens {
  const details =
    memberOf(usage, 'prompt_tokens_details') ?? memberOf(usage, 'input_tokens_details')
  const read =
    readCount(details, 'cached_tokens') ??
    readCount(usage, 'prompt_cache_hit_tokens') ??
    readCount(usage, 'cached_tokens')
  const written = readCount(details, 'cache_write_tokens')
  const cacheRead = read ?? readCount(usage, 'cache_read_input_tokens') ?? before.cacheRead
  const cacheWrite = written ?? readCount(usage, 'cache_creation_input_tokens') ?? before.cacheWrite
  const cached = cacheRead + cacheWrite
  const prompt = readCount(usage, 'prompt_tokens')
  const given = prompt ?? readCount(usage, 'input_tokens')
  // OpenAI counts cached tokens as part of the input, and Anthropic in addition to it. Proxies mix the names of both.
  const isIncluded = (read ?? written) !== null || (prompt !== null && prompt >= cached)
  const input = given === null || isIncluded ? given : given + cached
  const output = readCount(usage, 'completion_tokens') ?? readCount(usage, 'output_tokens')
  // Some providers report reasoning tokens only in the total.
  const rest = input === null ? 0 : (readCount(usage, 'total_tokens') ?? 0) - input
  return {
    input: input ?? before.input,
    output: rest > (output ?? 0) ? rest : (output ?? before.output),
    cacheRead,
    cacheWrite,
    cacheWriteHour:
      readCount(memberOf(usage, 'cache_creation'), 'ephemeral_1h_input_tokens') ??
      before.cacheWriteHour,
  }
}

function readCount(holder: unknown, name: string): number | null {
  const value = memberOf(holder, name)
  const isCount = typeof value === 'number' && value >= 0
  return isCount ? Math.min(Math.round(value), MODEL_TOKENS_MAX) : null
}

/** An image or a file in base64 counts like this many bytes of text. An image has about 1,500 tokens, whatever its size. */
export const ENCODED_BYTES_COUNTED = 6_000

/** Bodies with more lists or names take too long to parse, and count as text. */
const PARSED_ITEMS_MAX = 20_000

/** Levels of content parts: an item, its result, a document in that, its source, and its images. */
const PART_LEVELS_MAX = 7

/** Where each type of item or content part has its encoded data, in OpenAI's and Anthropic's formats. */
const DATA_PATHS = new Map<unknown, readonly string[]>([
  ['image_url', ['image_url', 'url']],
  ['audio_url', ['audio_url', 'url']],
  ['video_url', ['video_url', 'url']],
  ['input_audio', ['input_audio', 'data']],
  ['file', ['file', 'file_data']],
  ['input_image', ['image_url']],
  ['computer_screenshot', ['image_url']],
  ['input_file', ['file_data']],
  ['image_generation_call', ['result']],
  ['image', ['source', 'data']],
  ['document', ['source', 'data']],
  ['reasoning', ['encrypted_content']],
  ['compaction', ['encrypted_content']],
  ['web_search_result', ['encrypted_content']],
  ['thinking', ['signature']],
  ['redacted_thinking', ['data']],
])

const DATA_URL = /^data:(?!text\/)[\w.+/-]+;base64,/

/** Estimates the input tokens of a request body. Everything counts as text, except encoded media and encrypted state. */
export function estimateInput(body: Buffer): number {
  const { levels, lists, names } = sizeOfJson(body)
  const mayParse = body.length > ENCODED_BYTES_COUNTED && levels + lists + names <= PARSED_ITEMS_MAX
  const call = mayParse ? parseJson(body.toString()) : undefined
  let level = collectChildren([call], 'messages', 'input')
  let parts = level
  for (let depth = 1; depth < PART_LEVELS_MAX; depth++) {
    level = collectChildren(level, 'content', 'output', 'source')
    parts = parts.concat(level)
  }
  const uncounted = parts.map((part) => Math.max(0, encodedBytes(part) - ENCODED_BYTES_COUNTED))
  return Math.ceil(uncounted.reduce((left, bytes) => left - bytes, body.length) / BYTES_PER_TOKEN)
}

/** The objects in the members with these names, which may be lists. */
function collectChildren(
  parents: readonly unknown[],
  ...names: readonly string[]
): readonly unknown[] {
  const members = parents.flatMap((parent) => names.map((name) => memberOf(parent, name)))
  return members.flat().filter((member) => typeof member === 'object')
}

/** The length of a content part's binary data in base64. 0: it has none. */
function encodedBytes(part: unknown): number {
  const data = DATA_PATHS.get(memberOf(part, 'type'))?.reduce(memberOf, part)
  const mediaType = memberOf(memberOf(part, 'source'), 'media_type')
  if (typeof data !== 'string' || (typeof mediaType === 'string' && mediaType.startsWith('text/')))
    return 0
  return /[^\w+/=-]/.test(data.replace(DATA_URL, '')) ? 0 : data.length
}
