import { HOST_CHARS_MAX } from '#shared/base/bounds.ts'

/** Largest ClientHello. Post-quantum keys take 2 KiB of it. */
export const CLIENT_HELLO_BYTES_MAX = 16 * 1024
/** TLS records that a ClientHello may span. */
export const CLIENT_HELLO_RECORDS_MAX = 64

/** Result of reading the start of a TLS connection. */
export type HelloRead =
  /** Undecided until there are `needed` bytes in total. */
  | { readonly type: 'more'; readonly needed: number }
  /** The first bytes are not TLS. */
  | { readonly type: 'other' }
  | { readonly type: 'malformed'; readonly reason: string }
  | {
      readonly type: 'hello'
      /** SNI in lower case, without a final dot. Null if the client sends none. */
      readonly serverName: string | null
      /** The client's ticket for session resumption. Null if it has none. */
      readonly ticket: Uint8Array | null
      /** The ALPN protocol, if the client offers exactly one. */
      readonly onlyProtocol?: string
    }

const HANDSHAKE = 22
const CLIENT_HELLO = 1
const RECORD_HEAD_BYTES = 5
const MESSAGE_HEAD_BYTES = 4
/** The longest unencrypted record (RFC 8446 5.1). */
const RECORD_BYTES_MAX = 16_384
const SERVER_NAME = 0
const ALPN = 16
const SESSION_TICKET = 35
const PRE_SHARED_KEY = 41
const HOST_NAME = 0

/**
 * Reads the server name (RFC 6066 3) and the first ticket (RFC 5077 3.2, RFC 8446 4.2.11) of a ClientHello. `bytes` is
 * everything received so far. Decrypts nothing, and validates nothing else: that is up to the target. The message may
 * span several records. Until all of them are there, only record headers are read, so calling it again costs nothing.
 */
export function readClientHello(bytes: Uint8Array): HelloRead {
  const gathered = gather(bytes)
  if ('type' in gathered) return gathered
  const cursor = new Cursor(gathered.message)
  const extensions = extensionsIn(cursor)
  if (cursor.isBroken) return malformed('an inconsistent length')
  return extensions.serverName === REFUSED
    ? malformed('an invalid server name')
    : { type: 'hello', ...extensions }
}

/** Marks a refused server name. No valid name is empty. */
const REFUSED = ''

/** Joins the message from its records, or returns why that is not possible yet. */
function gather(bytes: Uint8Array): HelloRead | { readonly message: Uint8Array } {
  const fragments: Uint8Array[] = []
  let gathered = 0
  let wanted = MESSAGE_HEAD_BYTES
  for (let at = 0; ;) {
    const head = recordAt(bytes, at)
    if ('type' in head) return head
    const end = at + RECORD_HEAD_BYTES + head.length
    const isCut = bytes.length < end
    const fragment = bytes.subarray(at + RECORD_HEAD_BYTES, Math.min(end, bytes.length))
    fragments.push(fragment)
    gathered += fragment.length
    if (wanted === MESSAGE_HEAD_BYTES && gathered >= MESSAGE_HEAD_BYTES) {
      const [type, high = 0, middle = 0, low = 0] = joined(fragments, MESSAGE_HEAD_BYTES)
      if (type !== CLIENT_HELLO) return malformed('a first message that is not a ClientHello')
      wanted += (high << 16) | (middle << 8) | low
      if (wanted > CLIENT_HELLO_BYTES_MAX) return malformed('a ClientHello that is too long')
    }
    if (gathered >= wanted) return { message: joined(fragments, wanted) }
    if (isCut) {
      // Wait for the end of the record or of the message, whichever comes first.
      const needed = Math.min(end, bytes.length + wanted - gathered)
      return { type: 'more', needed }
    }
    at = end
    // Many tiny records would cost a scan of all of them on each call.
    if (fragments.length === CLIENT_HELLO_RECORDS_MAX) {
      return malformed('a ClientHello in too many records')
    }
  }
}

function recordAt(bytes: Uint8Array, at: number): HelloRead | { readonly length: number } {
  const [type, major] = [bytes[at], bytes[at + 1]]
  if (type !== undefined && type !== HANDSHAKE) return elsewhere(at)
  if (major !== undefined && major !== 3) return elsewhere(at)
  if (bytes.length < at + RECORD_HEAD_BYTES) {
    return {
      type: 'more',
      needed: bytes.length < at + 2 ? bytes.length + 1 : at + RECORD_HEAD_BYTES,
    }
  }
  const length = ((bytes[at + 3] ?? 0) << 8) | (bytes[at + 4] ?? 0)
  if (length === 0 || length > RECORD_BYTES_MAX) return malformed('a record with an invalid length')
  return { length }
}

function elsewhere(at: number): HelloRead {
  return at === 0 ? { type: 'other' } : malformed('another record within the ClientHello')
}

function joined(fragments: readonly Uint8Array[], length: number): Uint8Array {
  const [first] = fragments
  if (first !== undefined && first.length >= length) return first.subarray(0, length)
  const whole = new Uint8Array(length)
  let at = 0
  for (const fragment of fragments) {
    const part = fragment.subarray(0, length - at)
    whole.set(part, at)
    at += part.length
  }
  return whole
}

type Extensions = Omit<Extract<HelloRead, { type: 'hello' }>, 'type'>

/**
 * Reads the extensions. `serverName` is null if absent, REFUSED if it is not a host. Sets `isBroken` on the cursor if a
 * length does not fit.
 */
function extensionsIn(message: Cursor): Extensions {
  // Version and random, session, cipher suites, compression methods (RFC 8446 4.1.2).
  message.skip(MESSAGE_HEAD_BYTES + 2 + 32)
  message.skip(message.number(1))
  message.skip(message.number(2))
  message.skip(message.number(1))
  // A client may omit extensions.
  if (message.isAtEnd) return { serverName: null, ticket: null }
  const extensions = message.part(message.number(2))
  if (!message.isAtEnd) message.isBroken = true
  let serverName: string | null = null
  let ticket: Uint8Array | null = null
  let onlyProtocol: string | null = null
  while (!extensions.isAtEnd && !extensions.isBroken) {
    const type = extensions.number(2)
    const extension = extensions.part(extensions.number(2))
    if (type === SESSION_TICKET) ticket ??= readBytes(extension)
    else if (type === PRE_SHARED_KEY) ticket ??= firstIdentityIn(extension)
    else if (type === ALPN) onlyProtocol = readOnlyProtocol(extension.rest())
    if (type !== SERVER_NAME) continue
    if (serverName !== null) return { serverName: REFUSED, ticket }
    serverName = nameIn(extension)
    if (extension.isBroken) message.isBroken = true
  }
  if (extensions.isBroken) message.isBroken = true
  return onlyProtocol === null ? { serverName, ticket } : { serverName, ticket, onlyProtocol }
}

/** RFC 7301 3.1: the length of the list in two bytes, and then each name after its length. */
function readOnlyProtocol(list: Uint8Array): string | null {
  const isOne = list[0] === 0 && list[1] === list.length - 2 && list[2] === list.length - 3
  return isOne ? String.fromCharCode(...list.subarray(3)) : null
}

/** Returns null if the extension is empty or malformed. The TLS handshake validates it. */
function firstIdentityIn(extension: Cursor): Uint8Array | null {
  const identities = extension.part(extension.number(2))
  return readBytes(identities.part(identities.number(2)))
}

function readBytes(cursor: Cursor): Uint8Array | null {
  const bytes = cursor.rest()
  return bytes.length === 0 ? null : bytes
}

/** Reads the one name of the only defined type. */
function nameIn(extension: Cursor): string {
  const list = extension.part(extension.number(2))
  const type = list.number(1)
  const name = list.part(list.number(2))
  if (!extension.isAtEnd || list.isBroken) extension.isBroken = true
  if (type !== HOST_NAME || !list.isAtEnd) return REFUSED
  return hostIn(name.rest())
}

function hostIn(bytes: Uint8Array): string {
  const text = String.fromCharCode(...bytes.subarray(0, HOST_CHARS_MAX + 2)).toLowerCase()
  const host = text.endsWith('.') ? text.slice(0, -1) : text
  const isHost = host.length <= HOST_CHARS_MAX && /^[a-z0-9_-]+(\.[a-z0-9_-]+)*$/.test(host)
  return isHost ? host : REFUSED
}

function malformed(reason: string): HelloRead {
  return { type: 'malformed', reason }
}

/** Reads bytes in order. After a read past the end it is broken, and returns only empty parts. */
class Cursor {
  readonly #bytes: Uint8Array
  #at = 0
  isBroken = false

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  number(size: 1 | 2): number {
    const [high = 0, low = 0] = this.#consume(size)
    return size === 1 ? high : (high << 8) | low
  }

  skip(size: number): void {
    this.#consume(size)
  }

  part(size: number): Cursor {
    return new Cursor(this.#consume(size))
  }

  rest(): Uint8Array {
    return this.#bytes.subarray(this.#at)
  }

  #consume(size: number): Uint8Array {
    if (this.#at + size > this.#bytes.length) {
      this.isBroken = true
      this.#at = this.#bytes.length
      return NOTHING
    }
    this.#at += size
    return this.#bytes.subarray(this.#at - size, this.#at)
  }
}

const NOTHING = new Uint8Array(0)
