import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  hash,
  hkdfSync,
  type KeyObject,
} from 'node:crypto'
import { SEAL_KEYS_MAX } from '../../base/bounds.ts'

/** A key that seals secrets. Its parts are key objects, so no log line can show them. */
export type SealKey = {
  /** 16 hex digits. Every text sealed with this key begins with them. */
  readonly id: string
  readonly encryption: KeyObject
  readonly nonce: KeyObject
  /** Authenticates a set of definitions, with HMAC. */
  readonly signing: KeyObject
}

/** The keys of one process. The first one seals, and all of them can open. */
export type SealKeys = readonly SealKey[]

/** The field that holds a secret. A sealed value opens only in its own field: a copy elsewhere is useless. */
export type SecretLocation = { readonly kind: string; readonly name: string; readonly path: string }

export type KeysRead =
  | { readonly ok: true; readonly keys: SealKeys }
  /** `message` never quotes the input. */
  | { readonly ok: false; readonly message: string }

export type OpenResult =
  | { readonly ok: true; readonly value: string }
  /** `no-key`: none of these keys sealed it. `damaged`: it was changed, or sealed for another field. */
  | { readonly ok: false; readonly reason: 'no-key' | 'damaged'; readonly keyId: string }

const KEY_BYTES = 32
const NONCE_BYTES = 12
const TAG_BYTES = 16

/** Reads keys of 32 bytes, one per line, as base64 or hex. Ignores empty lines and lines that begin with `#`. */
export function readSealKeys(text: string): KeysRead {
  const keys: SealKey[] = []
  for (const [at, line] of text.split('\n').entries()) {
    const word = line.trim()
    if (word === '' || word.startsWith('#')) continue
    const bytes = keyBytes(word)
    if (bytes === null) {
      const message = `line ${at + 1} is not a key: expected 32 bytes as base64 or hex`
      return { ok: false, message }
    }
    const key = deriveSealKey(bytes)
    if (keys.some(({ id }) => id === key.id))
      return { ok: false, message: `line ${at + 1} repeats key ${key.id}` }
    keys.push(key)
  }
  if (keys.length === 0) return { ok: false, message: 'it contains no key' }
  if (keys.length > SEAL_KEYS_MAX)
    return { ok: false, message: `more than ${SEAL_KEYS_MAX} keys (SEAL_KEYS_MAX)` }
  return { ok: true, keys }
}

/**
 * Seals a value with AES-256-GCM. The same value in the same field under the same key gives the same text, so a
 * repeated write changes nothing.
 *
 * The nonce is derived from all three (as in SIV modes, RFC 5297), so two different values never share one.
 */
export function sealSecret(key: SealKey, place: SecretLocation, value: string): string {
  const nonce = createHmac('sha256', key.nonce)
    .update(sealContext(place))
    .update('\0')
    .update(value)
    .digest()
    .subarray(0, NONCE_BYTES)
  const cipher = createCipheriv('aes-256-gcm', key.encryption, nonce)
  cipher.setAAD(Buffer.from(sealContext(place)))
  const sealed = Buffer.concat([nonce, cipher.update(value, 'utf8'), cipher.final()])
  return `${key.id}.${Buffer.concat([sealed, cipher.getAuthTag()]).toString('base64url')}`
}

/** Opens a text that `sealSecret` created. */
export function openSecret(keys: SealKeys, place: SecretLocation, sealed: string): OpenResult {
  const keyId = parseKeyId(sealed)
  const key = keys.find(({ id }) => id === keyId)
  if (key === undefined) return { ok: false, reason: 'no-key', keyId }
  const bytes = Buffer.from(sealed.slice(keyId.length + 1), 'base64url')
  if (bytes.length < NONCE_BYTES + TAG_BYTES) return { ok: false, reason: 'damaged', keyId }
  const nonce = bytes.subarray(0, NONCE_BYTES)
  const decipher = createDecipheriv('aes-256-gcm', key.encryption, nonce, {
    authTagLength: TAG_BYTES,
  })
  decipher.setAAD(Buffer.from(sealContext(place)))
  decipher.setAuthTag(bytes.subarray(-TAG_BYTES))
  try {
    const plain = [decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]
    return { ok: true, value: Buffer.concat(plain).toString() }
  } catch {
    return { ok: false, reason: 'damaged', keyId }
  }
}

/** Returns the id of the key that sealed a text. */
export function parseKeyId(sealed: string): string {
  return sealed.slice(0, Math.max(0, sealed.indexOf('.')))
}

function keyBytes(word: string): Buffer | null {
  if (/^[0-9a-fA-F]{64}$/.test(word)) return Buffer.from(word, 'hex')
  if (!/^[A-Za-z0-9+/_-]{43}=?$/.test(word)) return null
  const bytes = Buffer.from(word, 'base64')
  return bytes.length === KEY_BYTES ? bytes : null
}

/** Derives a seal key from 32 bytes. Each use gets a separate key (RFC 5869). */
export function deriveSealKey(bytes: Buffer): SealKey {
  const derive = (use: string): KeyObject =>
    createSecretKey(Buffer.from(hkdfSync('sha256', bytes, '', `raftway secret ${use}`, KEY_BYTES)))
  const id = hash('sha256', Buffer.concat([Buffer.from('raftway seal key id\0'), bytes]), 'hex')
  return {
    id: id.slice(0, 16),
    encryption: derive('encryption'),
    nonce: derive('nonce'),
    signing: derive('signing'),
  }
}

function sealContext({ kind, name, path }: SecretLocation): string {
  return ['raftway secret', kind, name, path].join('\0')
}
