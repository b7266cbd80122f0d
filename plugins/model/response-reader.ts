import { decompressSync } from 'raftway/content'
import {
  errorReply,
  withReason,
  type Reply,
  type StreamedBody,
  type ByteSink,
} from 'raftway/plugin'
import { MODEL_READ_BYTES_MAX, EventReader, type EventReaderOptions } from './event-reader.ts'
import { JsonMembers, memberOf, parseJson } from './json-members.ts'
import { JsonStrings } from './json-strings.ts'
import { readError } from './provider-error.ts'
import { BYTES_PER_TOKEN, NO_USAGE, readReport, servedModel, type Usage } from './usage.ts'

/** The data read from a response until it ended or was aborted. */
type ResponseSummary = {
  readonly usage: Usage
  /** See `servedModel`. */
  readonly model?: string | null
  /** Output tokens by the length of the response, if `usage` has none. */
  readonly estimate: number
  /** A stream lacks its last event. */
  readonly isCut: boolean
}

/** A body filter that reads the tokens of a provider's response. */
export type ResponseReader = StreamedBody & {
  /** Call it after the last byte. */
  readonly reading: () => ResponseSummary
}

const BROKEN = withReason(
  errorReply('UPSTREAM_BAD_RESPONSE'),
  'the response of the provider is incomplete, or has an event that is too large',
)

const REPORTED = new Set(['usage', 'model', 'service_tier', 'tool_usage', 'error', 'status'])
const SEARCH_PATHS = new Set(['.output', '.output.type', '.output.action', '.output.action.type'])

/** What a JSON reader needs, and what it reports. */
type JsonReaderOptions = Pick<EventReaderOptions, 'onError'> & {
  /** The response is in the format Responses, whose usage does not include web searches. */
  readonly countsSearches: boolean
}

/** Reads a JSON response while it passes. */
export function jsonReader({ onError, countsSearches }: JsonReaderOptions): ResponseReader {
  const members = new JsonMembers((name) => REPORTED.has(name))
  const searches = countsSearches ? searchCounter() : null
  const found = (): object =>
    Object.fromEntries(members.found.map(({ name, value }) => [name, value]))
  let length = 0
  return {
    keepsLength: true,
    data(bytes, from, to, pass) {
      length += to - from
      members.write(bytes.subarray(from, to))
      searches?.write(bytes.subarray(from, to))
      return pass(bytes, from, to)
    },
    end() {
      const error = readError(found())
      if (error !== null) onError(error)
      return undefined
    },
    reading: () => ({
      usage: readReport(found(), { ...NO_USAGE, webSearches: searches?.count() ?? 0 }),
      model: servedModel(found(), null),
      estimate: Math.ceil(length / BYTES_PER_TOKEN),
      isCut: false,
    }),
  }
}

/** Counts the items that are web searches. OpenAI does not bill those that only read a page. */
function searchCounter(): { write(piece: Buffer): void; count(): number } {
  const strings = new JsonStrings({ isSkipped: (path) => !SEARCH_PATHS.has(path), isByLine: false })
  let count = 0
  return {
    write: (piece) =>
      strings.write(piece, ({ path, text }) => {
        if (path === '.output.type') count += Number(text === 'web_search_call')
        else count -= Number(text === 'open_page' || text === 'find_in_page')
      }),
    count: () => Math.max(0, count),
  }
}

/** Like `jsonReader`, and estimates the output by the text of all choices. Their log probabilities can be far longer. */
export function choicesReader(options: JsonReaderOptions): ResponseReader {
  const json = jsonReader(options)
  const pieces: Buffer[] = []
  let length = 0
  return {
    ...json,
    data(bytes, from, to, pass) {
      length += to - from
      if (length <= MODEL_READ_BYTES_MAX) pieces.push(Buffer.from(bytes.subarray(from, to)))
      return json.data(bytes, from, to, pass)
    },
    reading() {
      const choices = memberOf(parseJson(Buffer.concat(pieces).toString()), 'choices')
      if (!Array.isArray(choices)) return json.reading()
      const bytes = choices.reduce(
        (sum: number, choice) => sum + Buffer.byteLength(extractOutput(choice)),
        0,
      )
      return { ...json.reading(), estimate: Math.ceil(bytes / BYTES_PER_TOKEN) }
    },
  }
}

function extractOutput(choice: unknown): string {
  const message = memberOf(choice, 'message')
  const parts = ['content', 'reasoning_content', 'reasoning', 'tool_calls'].map((name) =>
    memberOf(message, name),
  )
  return [memberOf(choice, 'text'), ...parts]
    .map((part) => (typeof part === 'string' ? part : part ? JSON.stringify(part) : ''))
    .join('')
}

/**
 * Reads an event stream while it passes. A stream that ends without its last event is aborted, because clients would mistake it for a
 * complete one. `onIncomplete` is called before that, and returns true if the client gets another response instead.
 */
export function streamReader(
  options: EventReaderOptions & { readonly onIncomplete: () => boolean },
): ResponseReader {
  const events = new EventReader(options)
  let rest: Buffer | null = null
  return {
    data(bytes, from, to, pass) {
      const mayContinue = events.write(bytes, from, to, pass)
      return events.isOverflowing ? BROKEN : mayContinue
    },
    end(pass): Reply | undefined {
      rest ??= events.finish()
      // Half a line would hide the error that follows it.
      if (rest.length > 0 && events.isComplete) pass(rest, 0, rest.length)
      return events.isComplete || options.onIncomplete() ? undefined : BROKEN
    },
    reading() {
      rest ??= events.finish()
      return {
        usage: events.usage,
        model: events.model,
        estimate: events.estimate,
        isCut: !events.isComplete,
      }
    },
  }
}

const DROP: ByteSink = () => true

/**
 * Reads a response that the provider compressed, although the gateway asked it not to. `plain` receives it decompressed at the end.
 * The client gets either the `unchanged` bytes as they arrive, or the `decoded` output of `plain`.
 */
export function codedReader(
  coding: string,
  plain: ResponseReader,
  output: 'unchanged' | 'decoded',
): ResponseReader {
  const isDecoded = output === 'decoded'
  const pieces: Buffer[] = []
  let length = 0
  /** Undefined: not tried yet. */
  let isReadable: boolean | undefined
  const read = (pass: ByteSink): boolean => {
    const body =
      length > MODEL_READ_BYTES_MAX
        ? null
        : decompressSync(Buffer.concat(pieces), coding, MODEL_READ_BYTES_MAX)
    if (body !== null) plain.data(body, 0, body.length, pass)
    return body !== null
  }
  return {
    ...(!isDecoded && { keepsLength: true }),
    data(bytes, from, to, pass) {
      length += to - from
      if (length <= MODEL_READ_BYTES_MAX) pieces.push(Buffer.from(bytes.subarray(from, to)))
      return isDecoded || pass(bytes, from, to)
    },
    end(pass) {
      const out = isDecoded ? pass : DROP
      isReadable = read(out)
      if (isReadable) return plain.end?.(out)
      return isDecoded ? BROKEN : undefined
    },
    reading() {
      isReadable ??= read(DROP)
      return isReadable ? plain.reading() : { usage: NO_USAGE, estimate: length, isCut: false }
    },
  }
}

/** Returns a reader whose output passes a filter that never refuses. */
export function withFilter(reader: ResponseReader, filter: StreamedBody): ResponseReader {
  const through =
    (pass: ByteSink): ByteSink =>
    (bytes, from, to) =>
      filter.data(bytes, from, to, pass) === true
  return {
    data: (bytes, from, to, pass) => reader.data(bytes, from, to, through(pass)),
    end: (pass) => reader.end?.(through(pass)),
    reading: reader.reading,
  }
}
