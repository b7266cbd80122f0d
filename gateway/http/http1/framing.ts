import { CONTENT_LENGTH_DIGITS_MAX } from '#shared/base/bounds.ts'
import { errorMessage } from '#shared/base/traffic-messages.ts'
import { COLON, CR, equalsLower, SPACE, TAB } from './bytes.ts'
import type { Refusal } from './head-bounds.ts'

const NO_LENGTH = errorMessage('BAD_REQUEST.length')
const TWO_LENGTHS = errorMessage('BAD_REQUEST.two-lengths')
const BOTH = errorMessage('BAD_REQUEST.length-and-coding')
const TWO_CODINGS = errorMessage('BAD_REQUEST.two-codings')
const OLD_CODING = errorMessage('BAD_REQUEST.coding-http10')
const NOT_CHUNKED = errorMessage('BAD_REQUEST.not-chunked')
const OTHER_CODING = errorMessage('TRANSFER_CODING_NOT_SUPPORTED')

/**
 * Determines where a body ends, from the fields of its head (RFC 9112 6). Rejects anything that two parsers could interpret
 * differently: repeated lengths even if they agree, a length together with a transfer coding, and any coding but exactly `chunked`.
 */
export class Framing {
  /** Null if there is no Content-Length. */
  contentLength: number | null = null
  isChunked = false

  clear(): void {
    this.contentLength = null
    this.isChunked = false
  }

  /** Reads a Content-Length field. */
  length(bytes: Uint8Array, from: number, to: number): Refusal | null {
    const isUsual = bytes[from - 2] === COLON && bytes[from - 1] === SPACE && bytes[to] === CR
    if (!isUsual && hasTab(bytes, from, to)) return NO_LENGTH
    if (this.contentLength !== null) return TWO_LENGTHS
    if (from === to || to - from > CONTENT_LENGTH_DIGITS_MAX) return NO_LENGTH
    let length = 0
    for (let at = from; at < to; at++) {
      const digit = (bytes[at] ?? 0) - 48
      if (digit < 0 || digit > 9) return NO_LENGTH
      length = length * 10 + digit
    }
    this.contentLength = length
    return null
  }

  /** Reads a Content-Length of a response. Equal lengths in a list or in several fields count as one (RFC 9112 6.3). */
  equalLengths(value: string): Refusal | null {
    for (const text of value.split(',')) {
      const length = /^[ \t]*([0-9]{1,15})[ \t]*$/.exec(text)?.[1]
      if (length === undefined) return NO_LENGTH
      if (this.contentLength !== null && this.contentLength !== Number(length)) return TWO_LENGTHS
      this.contentLength = Number(length)
    }
    return null
  }

  /** Reads a Transfer-Encoding field. */
  coding(bytes: Uint8Array, from: number, to: number): Refusal | null {
    if (hasTab(bytes, from, to)) return NOT_CHUNKED
    if (this.isChunked) return TWO_CODINGS
    if (equalsLower(bytes, from, to, 'chunked')) {
      this.isChunked = true
      return null
    }
    const isLast = to - from > 8 && equalsLower(bytes, to - 7, to, 'chunked')
    const before = bytes[to - 8]
    return isLast && (before === 44 || before === 32) ? OTHER_CODING : NOT_CHUNKED
  }

  /** Checks the fields against each other. */
  check(minor: number): Refusal | null {
    if (!this.isChunked) return null
    if (this.contentLength !== null) return BOTH
    return minor === 0 ? OLD_CODING : null
  }
}

/** Whether a tab is adjacent to the value. The whitespace is legal, but parsers disagree about it. */
function hasTab(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from - 1; bytes[at] === SPACE || bytes[at] === TAB; at--) {
    if (bytes[at] === TAB) return true
  }
  for (let at = to; bytes[at] === SPACE || bytes[at] === TAB; at++) {
    if (bytes[at] === TAB) return true
  }
  return false
}
