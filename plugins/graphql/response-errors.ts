import { decompressSync } from 'raftway/content'
import type { ResponseError, StreamedBody, ByteSink } from 'raftway/plugin'
import { classifyErrors } from './error-classes.ts'

/** The part of a response without data that decides whose fault it is. */
const KEPT_CHARS_MAX = 16_384
/** Size of a compressed GraphQL response, after unpacking, in which errors are counted. @limit Other plugins */
const GRAPHQL_UNPACKED_BYTES_MAX = 1_024 * 1_024

const QUOTE = 0x22
const BACKSLASH = 0x5c
const OPEN = 0x7b
const CLOSE = 0x7d

const mix = (hash: number, byte: number): number => (Math.imul(hash, 31) + byte) | 0
const hashName = (name: string): number => Buffer.from(name).reduce(mix, 0)
const ERRORS = hashName('errors')
const DATA = hashName('data')
/** Members whose objects have `errors` of their own, in the formats of `@defer` and of Apollo's multipart subscriptions. */
const ENVELOPES = ['incremental', 'completed', 'payload'].map(hashName)

/**
 * Counts the GraphQL errors in a response while its bytes pass. It follows only the nesting of objects, so a result may be
 * in a batch, an event or a multipart part. Nothing is held back.
 */
export class ErrorCounter implements StreamedBody {
  readonly keepsLength = true
  readonly #coding: string | null
  readonly #length: number
  /** Copies of the compressed bytes. */
  readonly #packed: Buffer[] = []
  #packedBytes = 0
  #count = 0
  /** The start of the response. Null once a result has data. */
  #text: string | null = ''
  #depth = 0
  #isInString = false
  /** Bytes to skip at the start of the next piece. */
  #escaped = 0
  /** Hash of the latest string. Before an object or a list of objects, that is the name of the member. */
  #latest = 0
  /** `#latest` when the enclosing objects at depths 2 and 3 began. */
  #outer = 0
  #inner = 0

  /** `coding`: the Content-Encoding in lower case, or null. `length`: the Content-Length, or NaN. */
  constructor(coding: string | null, length: number) {
    this.#coding = coding
    this.#length = length
  }

  data(bytes: Buffer, from: number, to: number, pass: ByteSink): boolean {
    if (this.#coding === null) this.#scan(bytes, from, to)
    else if ((this.#packedBytes += to - from) <= GRAPHQL_UNPACKED_BYTES_MAX)
      this.#packed.push(Buffer.from(bytes.subarray(from, to)))
    return pass(bytes, from, to)
  }

  /** Returns the number of errors. Call it once, when the response has ended or was aborted. */
  finish(): number {
    const body =
      this.#coding === null
        ? null
        : decompressSync(Buffer.concat(this.#packed), this.#coding, GRAPHQL_UNPACKED_BYTES_MAX)
    if (body !== null) this.#scan(body, 0, body.length)
    return this.#count
  }

  /** After `finish`: the error that a response without any data stands for. Null: it has data, or no errors. */
  get failure(): ResponseError | null {
    return this.#count === 0 || this.#text === null ? null : classifyErrors(this.#text)
  }

  #scan(bytes: Buffer, from: number, to: number): void {
    // Most responses arrive in one piece, and a native search is ten times as fast.
    if (to - from === this.#length && !bytes.toString('latin1', from, to).includes('errors"'))
      return
    let at = from + this.#escaped
    let isInString = this.#isInString
    let latest = this.#latest
    for (; at < to; at++) {
      const byte = bytes[at] ?? 0
      if (isInString) {
        if (byte === QUOTE) isInString = false
        else if (byte === BACKSLASH) at++
        else latest = mix(latest, byte)
      } else if (byte === QUOTE && this.#depth > 0) {
        isInString = true
        latest = 0
      } else if (byte === OPEN) this.#open(latest)
      else if (byte === CLOSE && this.#depth > 0)
        latest = --this.#depth === 1 ? this.#outer : this.#inner
    }
    this.#escaped = at - to
    this.#isInString = isInString
    this.#latest = latest
    if (this.#text !== null && this.#text.length < KEPT_CHARS_MAX)
      this.#text += bytes.toString('latin1', from, Math.min(to, from + KEPT_CHARS_MAX))
  }

  #open(name: number): void {
    const depth = ++this.#depth
    if (depth === 2) this.#outer = name
    else if (depth === 3) this.#inner = name
    if (depth !== 2 && !(depth === 3 && ENVELOPES.includes(this.#outer))) return
    if (name === ERRORS) this.#count++
    else if (name === DATA) this.#text = null
  }
}
