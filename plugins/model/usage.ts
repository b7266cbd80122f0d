import { MODEL_TOKENS_MAX } from '../../shared/limits/model-limits.ts'
import { memberOf } from './json-members.ts'
import type { Price } from './options.ts'

/** The tokens of a call. Null: the provider has not told. `input` includes `cacheRead` and `cacheWrite`. */
export type Usage = {
  readonly input: number | null
  readonly output: number | null
  readonly cacheRead: number
  readonly cacheWrite: number
}

export const NO_USAGE: Usage = { input: null, output: null, cacheRead: 0, cacheWrite: 0 }

/** The rule of thumb of OpenAI and Anthropic, for English text. */
export const BYTES_PER_TOKEN = 4

/** Reads a `usage` object of any of the formats. What it does not tell stays as in `before`. */
export function readUsage(usage: unknown, before: Usage): Usage {
  const details =
    memberOf(usage, 'prompt_tokens_details') ?? memberOf(usage, 'input_tokens_details')
  const output = countOf(usage, 'completion_tokens') ?? countOf(usage, 'output_tokens')
  const input = countOf(usage, 'prompt_tokens') ?? countOf(usage, 'input_tokens')
  const read = countOf(details, 'cached_tokens')
  const written = countOf(details, 'cache_write_tokens')
  const cacheRead = read ?? countOf(usage, 'cache_read_input_tokens') ?? before.cacheRead
  const cacheWrite = written ?? countOf(usage, 'cache_creation_input_tokens') ?? before.cacheWrite
  // OpenAI counts cached tokens as part of the input. Anthropic counts them beside it.
  const beside = (read ?? written) === null ? cacheRead + cacheWrite : 0
  return {
    input: input === null ? before.input : input + beside,
    output: output ?? before.output,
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

const BASE64 = new Uint8Array(256).map((_, byte) =>
  Number(/[\w+/]/.test(String.fromCharCode(byte))),
)

/** Estimates the input tokens of a request body. */
export function estimateInput(body: Buffer): number {
  let counted = 0
  let run = 0
  for (let at = 0; at < body.length; at++) {
    run = BASE64[body[at] ?? 0] === 1 ? run + 1 : 0
    if (run <= ENCODED_BYTES_COUNTED) counted += 1
  }
  return Math.ceil(counted / BYTES_PER_TOKEN)
}
