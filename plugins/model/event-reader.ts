import type { ByteSink } from 'raftway/plugin'
import { memberOf, parseJson } from './json-members.ts'
import { errorJson, readError, type ProviderError } from './provider-error.ts'
import {
  BYTES_PER_TOKEN,
  ENCODED_BYTES_COUNTED,
  NO_USAGE,
  readReport,
  servedModel,
  type Usage,
} from './usage.ts'

/** Size of a line in an event stream, or of a compressed response, from which `model` reads token counts. @limit Other plugins */
export const MODEL_READ_BYTES_MAX = 16 * 1_024 * 1_024
const LF = 10
const CR = 13
const LOWER_D = 100
const LOWER_E = 101
const DATA = 'data:'
/** Shorter data lines are always read. `data: [DONE]` and Anthropic's `message_stop` are among them. */
const SHORT_LINE_BYTES = 48
/** After the last event of a stream in Responses. */
const LAST_RESPONSES = /^response\.(?:completed|incomplete)$/
/** Events that only announce a response. Another provider can still take over after them. */
const PREAMBLE =
  /^(?:response\.(?:created|queued|in_progress|content_part\.added)|message_start|ping|keepalive)$/
/** Items and blocks that are empty when they begin. */
const EMPTY_AT_START: readonly unknown[] = ['message', 'reasoning', 'text', 'thinking']
/** A piece with one of these is parsed. Within a JSON string, the quotes would be escaped. */
const NOTABLE = /"(?:error|response\.failed|web_search_call)"/

/** Some providers end a stream after this, without `[DONE]`. Within a JSON string, the quotes would be escaped. */
const FINISH_REASON = /"finish_reason": ?"[^"]/

/** What an `EventReader` needs, and what it reports. */
export type EventReaderOptions = {
  /** The client does not get the chunk that has only the usage. */
  readonly hidesUsage: boolean
  /** Events have names, as in Responses and Messages. */
  readonly hasEventNames: boolean
  readonly onFirstToken: () => void
  /** The first event with output is about to pass. */
  readonly onOutput: () => void
  /** The provider's first error is about to pass. Returns the error for the client. */
  readonly onError: (error: ProviderError) => ProviderError
}

/** What the client gets for a data line: the line, nothing, or an event before or instead of the provider's. */
type Verdict = 'pass' | 'hide' | { readonly event: Buffer; readonly keepsOwn: boolean }

/**
 * Reads the tokens of an event stream while it passes, line by line. It parses lines until the first token. After that it parses only
 * lines that mention token counts or errors: parsing all of them would cost several times as much as proxying them.
 */
export class EventReader {
  usage: Usage = NO_USAGE
  /** See `servedModel`. */
  model: string | null = null
  /** The provider has sent its last event, or an error. */
  isComplete = false
  readonly #options: EventReaderOptions
  #hasOutput = false
  #hasFailed = false
  /** The current piece matches NOTABLE. */
  #isNotable = true
  /** The beginning of a line whose end has not arrived, and an `event:` line before it. */
  #held: Buffer[] = []
  #heldBytes = 0
  /** Bytes of a data line other than its text, measured on the first token's line. -1: no token yet. */
  #frameBytes = -1
  /** Data lines since the first token, and their bytes. */
  #lines = 0
  #lineBytes = 0

  constructor(options: EventReaderOptions) {
    this.#options = options
  }

  /** Estimates the output tokens so far: by the length of the text, and at least one for each event. */
  get estimate(): number {
    const textBytes = this.#lineBytes - this.#lines * this.#frameBytes
    return Math.max(this.#lines, Math.ceil(textBytes / BYTES_PER_TOKEN))
  }

  /** A line is longer than MODEL_READ_BYTES_MAX. */
  get isOverflowing(): boolean {
    return this.#heldBytes > MODEL_READ_BYTES_MAX
  }

  /** Reads a piece, and passes on its complete lines. Returns what `pass` returned. */
  write(bytes: Buffer, from: number, to: number, pass: ByteSink): boolean {
    let end = to
    while (end > from && bytes[end - 1] !== LF) end -= 1
    let mayContinue = true
    if (end > from && this.#heldBytes === 0) mayContinue = this.#readLines(bytes, from, end, pass)
    else if (end > from) {
      const joined = this.#joinHeld(bytes.subarray(from, end))
      mayContinue = this.#readLines(joined, 0, joined.length, pass)
    }
    if (end < to) this.#hold(bytes.subarray(end, to))
    return mayContinue
  }

  /** Reads a last line without a line feed, and returns its bytes for the client. */
  finish(): Buffer {
    const rest = this.#joinHeld(NOTHING)
    const at = rest.lastIndexOf(LF) + 1
    this.#isNotable = true
    const verdict =
      rest[at] === LOWER_D ? this.#readLine(rest, { event: 0, from: at, to: rest.length }) : 'pass'
    if (typeof verdict === 'string') return verdict === 'hide' ? NOTHING : rest
    return Buffer.concat([verdict.event, verdict.keepsOwn ? rest : NOTHING])
  }

  #hold(bytes: Buffer): void {
    this.#held.push(Buffer.from(bytes))
    this.#heldBytes += bytes.length
  }

  #joinHeld(more: Buffer): Buffer {
    const joined = Buffer.concat([...this.#held, more])
    this.#held = []
    this.#heldBytes = 0
    return joined
  }

  /** The bytes end with a line feed. */
  #readLines(bytes: Buffer, from: number, to: number, pass: ByteSink): boolean {
    // Once per piece, which is cheaper than parsing each line.
    const text = bytes.toString('latin1', from, to)
    this.isComplete ||= FINISH_REASON.test(text)
    this.#isNotable = NOTABLE.test(text)
    let mayContinue = true
    let passed = from
    // Where the `event:` line before this one begins, or else this line.
    let event = from
    for (let at = from; at < to;) {
      const first = bytes[at]
      const end = first === LF ? at : bytes.indexOf(LF, at)
      let next = end + 1
      const verdict =
        first === LOWER_D ? this.#readLine(bytes, { event, from: at, to: end }) : 'pass'
      if (verdict !== 'pass') {
        if (event > passed) mayContinue = pass(bytes, passed, event)
        if (verdict !== 'hide') mayContinue = pass(verdict.event, 0, verdict.event.length)
        // The empty line that ends the event.
        if (next < to && bytes[next] === CR) next += 1
        if (next < to && bytes[next] === LF) next += 1
        passed = verdict !== 'hide' && verdict.keepsOwn ? event : next
      }
      event = first === LOWER_E ? at : next
      at = next
    }
    // An `event:` line waits for its data, which may call for another event before it.
    if (event < to) this.#hold(bytes.subarray(event, to))
    return passed < event ? pass(bytes, passed, event) : mayContinue
  }

  #readLine(bytes: Buffer, { event: eventAt, from, to }: Line): Verdict {
    const length = to - from
    // Long lines are rare, and mostly have images or encrypted state, which are not text.
    const isUsual = length > SHORT_LINE_BYTES && length <= ENCODED_BYTES_COUNTED && !this.#isNotable
    if (this.#frameBytes >= 0 && isUsual && !namesTokens(bytes, from, to)) {
      this.#lines += 1
      this.#lineBytes += length
      return 'pass'
    }
    const line = bytes.toString('utf8', from, to)
    if (!line.startsWith(DATA)) return 'pass'
    const data = line.slice(DATA.length).trim()
    if (data === '[DONE]') {
      this.isComplete = true
      return 'pass'
    }
    const event = parseJson(data)
    const error = this.#isNotable ? readError(event) : null
    if (error === null && !this.#hasOutput && !isPreamble(event)) {
      this.#hasOutput = true
      this.#options.onOutput()
    }
    this.#readText(event, length)
    const verdict = this.#readUsage(event)
    if (error === null || this.#hasFailed) return verdict
    return this.#fail(error, event, bytes.toString('latin1', eventAt, from))
  }

  /**
   * Ensures that the client gets an error in the one form that all clients raise. They ignore `response.failed`, and LangChain then
   * runs a tool with half of its arguments. `nameLine` is the `event:` line, or empty.
   */
  #fail(given: ProviderError, event: unknown, nameLine: string): Verdict {
    const { hasEventNames, onError } = this.#options
    this.#hasFailed = true
    this.isComplete = true
    const error = onError(given)
    const type = memberOf(event, 'type')
    const isNested = typeof memberOf(memberOf(event, 'error'), 'message') === 'string'
    const isNamed = type === 'error' && /^event: ?error\s*$/.test(nameLine)
    if (error === given && isNested && (isNamed || !hasEventNames)) return 'pass'
    const data = errorJson(error, { sequence_number: memberOf(event, 'sequence_number') ?? 0 })
    const text = `${hasEventNames ? 'event: error\n' : ''}data: ${data}\n\n`
    return { event: Buffer.from(text), keepsOwn: error === given && type === 'response.failed' }
  }

  #readText(event: unknown, lineBytes: number): void {
    const text = extractOutput(event)
    if (text === null) return
    if (this.#frameBytes < 0) {
      this.#frameBytes = Math.max(0, lineBytes - Buffer.byteLength(text))
      this.#options.onFirstToken()
    }
    this.#lines += 1
    this.#lineBytes += lineBytes
  }

  #readUsage(event: unknown): 'pass' | 'hide' {
    const type = memberOf(event, 'type')
    const holder = memberOf(event, type === 'message_start' ? 'message' : 'response') ?? event
    this.model = servedModel(holder, this.model)
    this.usage = readReport(holder, this.usage)
    // Its output tokens are those of the first event only.
    if (type === 'message_start') this.usage = { ...this.usage, output: null }
    if (type === 'response.output_item.done' && isWebSearch(memberOf(event, 'item')))
      this.usage = { ...this.usage, webSearches: this.usage.webSearches + 1 }
    const usage = memberOf(event, 'usage') ?? null
    const choices = memberOf(event, 'choices')
    const isUsageAlone = usage !== null && Array.isArray(choices) && choices.length === 0
    const isLast =
      typeof type === 'string' && (type === 'message_stop' || LAST_RESPONSES.test(type))
    if (isLast || isUsageAlone) this.isComplete = true
    return isUsageAlone && this.#options.hidesUsage ? 'hide' : 'pass'
  }
}

/** A data line. `event` is the start of the `event:` line before it, or else `from`. */
type Line = { readonly event: number; readonly from: number; readonly to: number }

const NOTHING = Buffer.alloc(0)

function isPreamble(event: unknown): boolean {
  const type = memberOf(event, 'type')
  if (typeof type !== 'string') {
    const change = memberOf(memberOf(memberOf(event, 'choices'), '0'), 'delta') ?? {}
    return (
      extractOutput(event) === null &&
      Object.entries(change).every(([name, value]) => name === 'role' || !value)
    )
  }
  if (type !== 'response.output_item.added' && type !== 'content_block_start')
    return PREAMBLE.test(type)
  return EMPTY_AT_START.includes(
    memberOf(memberOf(event, 'item') ?? memberOf(event, 'content_block'), 'type'),
  )
}

/** OpenAI bills searches, but not the pages that a model opens. */
function isWebSearch(item: unknown): boolean {
  const action = memberOf(memberOf(item, 'action'), 'type') ?? 'search'
  return memberOf(item, 'type') === 'web_search_call' && action === 'search'
}

/** The output that an event adds: text, reasoning, or part of a tool call, which may be empty. Null: it adds none. */
function extractOutput(event: unknown): string | null {
  const delta = memberOf(event, 'delta')
  if (typeof delta === 'string') return delta
  if (memberOf(event, 'type') === 'content_block_delta')
    return firstText(delta, ['text', 'thinking', 'partial_json']) ?? ''
  const choice = memberOf(memberOf(event, 'choices'), '0')
  const change = memberOf(choice, 'delta')
  if (Array.isArray(memberOf(change, 'tool_calls'))) return ''
  const names = ['content', 'reasoning_content', 'reasoning', 'refusal']
  return firstText(change, names) ?? firstText(choice, ['text'])
}

function firstText(holder: unknown, names: readonly string[]): string | null {
  for (const name of names) {
    const text = memberOf(holder, name)
    if (typeof text === 'string' && text !== '') return text
  }
  return null
}

/** Every usage has such a member: `prompt_tokens`, `output_tokens`. Within a JSON string, the quote would be escaped. */
const NEEDLE = Buffer.from('t_tokens"')
const LAST = NEEDLE.length - 1
const QUOTE = 34
const LOWER_S = 115
/** How far the search advances, by the byte under the end of the needle (Horspool 1980). */
const SKIPS = new Uint8Array(256).fill(NEEDLE.length)
for (const [at, byte] of NEEDLE.subarray(0, -1).entries()) SKIPS[byte] = LAST - at

/** For lines of a few hundred bytes, this is faster than a call of `Buffer.indexOf`. */
function namesTokens(bytes: Buffer, from: number, to: number): boolean {
  for (let at = from + LAST; at < to;) {
    const byte = bytes[at] ?? 0
    const isLikely = byte === QUOTE && bytes[at - 1] === LOWER_S && bytes[at - LAST] === NEEDLE[0]
    if (isLikely && NEEDLE.compare(bytes, at - LAST, at + 1) === 0) return true
    at += SKIPS[byte] ?? 1
  }
  return false
}
