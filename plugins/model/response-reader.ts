import {
  errorReply,
  withReason,
  type Reply,
  type StreamedBody,
  type TakeBytes,
} from '../../gateway/plugin.ts'
import { unpackedSync } from '../../shared/plugins/unpack.ts'
import { MODEL_READ_BYTES_MAX, EventReader } from './event-reader.ts'
import { JsonMembers, memberOf, parseJson } from './json-members.ts'
import { BYTES_PER_TOKEN, NO_USAGE, readUsage, servedModel, type Usage } from './usage.ts'

/** The data read from a response until it ended or was aborted. */
type Reading = {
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
  readonly reading: () => Reading
}

const BROKEN = withReason(
  errorReply('UPSTREAM_BAD_RESPONSE'),
  'the response of the provider is incomplete, or has an event that is too large',
)

/** Reads a JSON response while it passes. */
export function jsonReader(): ResponseReader {
  const members = new JsonMembers((name) => name === 'usage' || name === 'model')
  let length = 0
  return {
    keepsLength: true,
    data(bytes, from, to, pass) {
      length += to - from
      members.write(bytes.subarray(from, to))
      return pass(bytes, from, to)
    },
    reading() {
      const found = Object.fromEntries(members.found.map(({ name, value }) => [name, value]))
      return {
        usage: readUsage(found['usage'], NO_USAGE),
        model: servedModel(found, null),
        estimate: Math.ceil(length / BYTES_PER_TOKEN),
        isCut: false,
      }
    },
  }
}

/** Like `jsonReader`, and estimates the output by the text of all choices. Their log probabilities can be far longer. */
export function choicesReader(): ResponseReader {
  const json = jsonReader()
  const pieces: Buffer[] = []
  let length = 0
  return {
    keepsLength: true,
    data(bytes, from, to, pass) {
      length += to - from
      if (length <= MODEL_READ_BYTES_MAX) pieces.push(Buffer.from(bytes.subarray(from, to)))
      return json.data(bytes, from, to, pass)
    },
    reading() {
      const choices = memberOf(parseJson(Buffer.concat(pieces).toString()), 'choices')
      if (!Array.isArray(choices)) return json.reading()
      const bytes = choices.reduce(
        (sum: number, choice) => sum + Buffer.byteLength(outputOf(choice)),
        0,
      )
      return { ...json.reading(), estimate: Math.ceil(bytes / BYTES_PER_TOKEN) }
    },
  }
}

function outputOf(choice: unknown): string {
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
 * complete one. `flush` sends what came before, which may be the provider's error.
 */
export function streamReader(
  options: ConstructorParameters<typeof EventReader>[0] & { readonly flush: () => void },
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
      if (rest.length > 0) pass(rest, 0, rest.length)
      if (events.isComplete) return undefined
      options.flush()
      return BROKEN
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

const DROP: TakeBytes = () => true

/**
 * Reads a response that the provider compressed, although the gateway asked it not to. The bytes pass unchanged. `plain` receives them
 * decompressed at the end.
 */
export function codedReader(coding: string, plain: ResponseReader): ResponseReader {
  const pieces: Buffer[] = []
  let length = 0
  let reading: Reading | null = null
  const read = (): Reading => {
    const body =
      length > MODEL_READ_BYTES_MAX
        ? null
        : unpackedSync(Buffer.concat(pieces), coding, MODEL_READ_BYTES_MAX)
    if (body === null) return { usage: NO_USAGE, estimate: length, isCut: false }
    plain.data(body, 0, body.length, DROP)
    return plain.reading()
  }
  return {
    keepsLength: true,
    data(bytes, from, to, pass) {
      length += to - from
      if (length <= MODEL_READ_BYTES_MAX) pieces.push(Buffer.from(bytes.subarray(from, to)))
      return pass(bytes, from, to)
    },
    end: () => ((reading ??= read()).isCut ? BROKEN : undefined),
    reading: () => (reading ??= read()),
  }
}
