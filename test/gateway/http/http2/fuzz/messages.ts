// Random valid messages of HTTP/2, and what a run of the fuzzer has found.
import type { Random } from '#shared/base/random.ts'

/** A request or a response. Fields are flat lists of names and values. */
export type Message = {
  interims: string[][]
  head: string[]
  body: Buffer
  trailers: string[] | null
}

/** The result of a run. */
export type Tally = {
  messages: number
  damaged: number
  /** How often node:http2 accepted a damaged message that we refused, by our reason. */
  readonly stricter: Map<string, number>
  /** How often we accepted a damaged message that node:http2 refused, by the rule that allows it. */
  readonly allowed: Map<string, number>
  readonly differences: string[]
}

export function newTally(): Tally {
  return { messages: 0, damaged: 0, stricter: new Map(), allowed: new Map(), differences: [] }
}

const NAMES = [
  'accept',
  'accept-encoding',
  'authorization',
  'cache-control',
  'etag',
  'via',
  'x-a',
  'x-b',
]
const VALUES = ['', 'a', 'gzip, deflate', 'no-cache', 'Mon, 21 Oct 2013 20:13:21 GMT']
const TOKEN = "abcdefghijklmnopqrstuvwxyz0123456789-_.!#$%&'*+^`|~"
const VISIBLE = Array.from({ length: 223 }, (_, n) => String.fromCharCode(n + 33))
  .join('')
  .replace('\x7f', '')
/** Bodies are slices of this. Its period is a prime, so that misplaced bytes are detected. */
const BYTES = Buffer.from(Array.from({ length: 400_000 }, (_, n) => n % 251))

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!
}

/** `bodyBytesMax` is at most 300,000. Few bodies come near it. */
export function randomMessage(
  random: Random,
  kind: 'request' | 'response',
  bodyBytesMax: number,
): Message {
  const size = random.below(random.below(50) === 0 ? bodyBytesMax : pick(random, [1, 10, 1_000]))
  const start = random.below(251)
  const head =
    kind === 'request'
      ? requestLine(random)
      : [':status', pick(random, ['200', '201', '404', '500'])]
  for (let count = random.below(8); count > 0; count--) head.push(nameOf(random), valueOf(random))
  // Such a field needs CONTINUATION frames.
  if (random.below(200) === 0) head.push('x-large', textOf(random, VISIBLE, 20_000))
  if (random.below(3) === 0) head.push('content-length', String(size))
  const hasInterim = kind === 'response' && random.below(8) === 0
  return {
    interims: hasInterim ? [[':status', '103', 'link', valueOf(random)]] : [],
    head,
    body: BYTES.subarray(start, start + size),
    trailers: random.below(4) === 0 ? [nameOf(random), valueOf(random)] : null,
  }
}

/** Returns a text that is equal for equal messages. The order of pseudo-fields has no meaning. */
export function textOfMessage({ interims, head, body, trailers }: Message): string {
  const lines = head.flatMap((name, i) => (i % 2 === 0 ? [`${name}: ${head[i + 1]}`] : []))
  const pseudo = lines.filter((line) => line.startsWith(':')).sort()
  const others = lines.filter((line) => !line.startsWith(':'))
  return `${JSON.stringify([interims, pseudo, others, trailers ?? []])} ${body.toString('latin1')}`
}

function requestLine(random: Random): string[] {
  const method = pick(random, ['GET', 'POST', 'PUT'])
  const path = `/${textOf(random, 'abc019', random.below(12))}`
  return [
    ':method',
    method,
    ':scheme',
    'http',
    ':authority',
    pick(random, ['a.test', 'b.test:81']),
    ':path',
    path,
  ]
}

function nameOf(random: Random): string {
  return random.below(4) > 0 ? pick(random, NAMES) : `x-${textOf(random, TOKEN, random.below(20))}`
}

function valueOf(random: Random): string {
  if (random.below(2) === 0) return pick(random, VALUES)
  return textOf(random, pick(random, [TOKEN, VISIBLE]), random.below(pick(random, [20, 300])))
}

function textOf(random: Random, letters: string, length: number): string {
  const bytes = Buffer.allocUnsafe(length)
  for (let at = 0; at < length; at++) bytes[at] = letters.charCodeAt(random.below(letters.length))
  return bytes.toString('latin1')
}
