import type { TakeBytes } from '../../gateway/plugin.ts'
import { memberOf, parseJson } from './json-members.ts'
import { BYTES_PER_TOKEN, NO_USAGE, readUsage, servedModel, type Usage } from './usage.ts'

/** Size of a line in an event stream, or of a compressed response, from which `model` reads token counts. @limit Other plugins */
export const MODEL_READ_BYTES_MAX = 16 * 1_024 * 1_024
const LF = 10
const CR = 13
const LOWER_D = 100
const DATA = 'data:'
/** Shorter data lines are always read. `data: [DONE]` and Anthropic's `message_stop` are among them. */
const SHORT_LINE_BYTES = 48
/** After the last event of a stream in Responses. */
const LAST_RESPONSES = /^response\.(?:completed|incomplete|failed)$/

/** Some providers end a stream after this, without `[DONE]`. Within a JSON string, the quotes would be escaped. */
const FINISH_REASON = /"finish_reason": ?"[^"]/

/**
 * Reads the tokens of an event stream while it passes, line by line. It parses lines until the first token. After that it parses only
 * lines that mention token counts: parsing all of them would cost several times as much as proxying them.
 */
export class EventReader {
  usage: Usage = NO_USAGE
  /** See `servedModel`. */
  model: string | null = null
  /** The provider has sent its last event. */
  isComplete = false
  readonly #hidesUsage: boolean
  readonly #onFirstToken: () => void
  /** The beginning of a line whose end has not arrived. */
  #held: Buffer[] = []
  #heldBytes = 0
  /** Bytes of a data line other than its text, measured on the first token's line. -1: no token yet. */
  #frameBytes = -1
  /** Data lines since the first token, and their bytes. */
  #lines = 0
  #lineBytes = 0

  /** With `hidesUsage`, the client does not get the chunk that has only the usage. */
  constructor(options: { readonly hidesUsage: boolean; readonly onFirstToken: () => void }) {
    this.#hidesUsage = options.hidesUsage
    this.#onFirstToken = options.onFirstToken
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
  write(bytes: Buffer, from: number, to: number, pass: TakeBytes): boolean {
    let end = to
    while (end > from && bytes[end - 1] !== LF) end -= 1
    let mayContinue = true
    if (end > from && this.#heldBytes === 0) mayContinue = this.#readLines(bytes, from, end, pass)
    else if (end > from) {
      const joined = Buffer.concat([...this.#held, bytes.subarray(from, end)])
      this.#held = []
      this.#heldBytes = 0
      mayContinue = this.#readLines(joined, 0, joined.length, pass)
    }
    if (end < to) {
      this.#held.push(Buffer.from(bytes.subarray(end, to)))
      this.#heldBytes += to - end
    }
    return mayContinue
  }

  /** Reads a last line without a line feed, and returns its bytes for the client. */
  finish(): Buffer {
    const rest = Buffer.concat(this.#held)
    this.#held = []
    this.#heldBytes = 0
    return rest[0] === LOWER_D && this.#readLine(rest, 0, rest.length) === 'hide' ? NOTHING : rest
  }

  /** The bytes end with a line feed. */
  #readLines(bytes: Buffer, from: number, to: number, pass: TakeBytes): boolean {
    // Once per piece, which is cheaper than parsing each line.
    this.isComplete ||= FINISH_REASON.test(bytes.toString('latin1', from, to))
    let mayContinue = true
    let passed = from
    for (let at = from; at < to;) {
      const first = bytes[at]
      const end = first === LF ? at : bytes.indexOf(LF, at)
      let next = end + 1
      if (first === LOWER_D && this.#readLine(bytes, at, end) === 'hide') {
        if (at > passed) mayContinue = pass(bytes, passed, at)
        // The empty line that ends the event.
        if (next < to && bytes[next] === CR) next += 1
        if (next < to && bytes[next] === LF) next += 1
        passed = next
      }
      at = next
    }
    return passed < to ? pass(bytes, passed, to) : mayContinue
  }

  #readLine(bytes: Buffer, from: number, to: number): 'pass' | 'hide' {
    const length = to - from
    if (this.#frameBytes >= 0 && length > SHORT_LINE_BYTES && !namesTokens(bytes, from, to)) {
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
    this.#readText(event, length)
    return this.#readUsage(event)
  }

  #readText(event: unknown, lineBytes: number): void {
    const text = textOf(event)
    if (text === null) return
    if (this.#frameBytes < 0) {
      this.#frameBytes = Math.max(0, lineBytes - Buffer.byteLength(text))
      this.#onFirstToken()
    }
    this.#lines += 1
    this.#lineBytes += lineBytes
  }

  #readUsage(event: unknown): 'pass' | 'hide' {
    const type = memberOf(event, 'type')
    const holder = memberOf(event, 'message') ?? memberOf(event, 'response') ?? event
    this.model = servedModel(holder, this.model)
    if (type === 'message_start') {
      // Its output tokens are those of the first event only.
      const usage = readUsage(memberOf(memberOf(event, 'message'), 'usage'), this.usage)
      this.usage = { ...usage, output: null }
      return 'pass'
    }
    const usage = memberOf(event, 'usage') ?? memberOf(memberOf(event, 'response'), 'usage') ?? null
    if (usage !== null) this.usage = readUsage(usage, this.usage)
    const choices = memberOf(event, 'choices')
    const isUsageAlone = usage !== null && Array.isArray(choices) && choices.length === 0
    const isLast =
      typeof type === 'string' && (type === 'message_stop' || LAST_RESPONSES.test(type))
    if (isLast || isUsageAlone) this.isComplete = true
    return isUsageAlone && this.#hidesUsage ? 'hide' : 'pass'
  }
}

const NOTHING = Buffer.alloc(0)

/** The output that an event adds: text, reasoning, or part of a tool call, which may be empty. Null: it adds none. */
function textOf(event: unknown): string | null {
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
