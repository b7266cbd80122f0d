import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto'
import { cookieValue } from 'raftway/http'
import { encodeHeaderValue } from 'raftway/plugin'
import type { OidcOptions } from './options.ts'

/** Characters in one session cookie, and cookies per session. Browsers keep 4 KiB of each. */
const SESSION_COOKIE_CHARS_MAX = 3_600
const SESSION_COOKIES_MAX = 4
const NONCE_BYTES = 12
const TAG_BYTES = 16

/** Encrypts cookies (AES-256-GCM), so that a browser can neither read nor forge them. */
export class CookieSeal {
  readonly #key: Uint8Array

  /** A cookie can only be opened with the `context` that it was sealed with. */
  constructor(secret: string, context: string) {
    this.#key = new Uint8Array(hkdfSync('sha256', secret, '', `raftway oidc\0${context}`, 32))
  }

  seal(purpose: string, value: unknown): string {
    const nonce = randomBytes(NONCE_BYTES)
    const cipher = createCipheriv('aes-256-gcm', this.#key, nonce)
    cipher.setAAD(Buffer.from(purpose))
    const sealed = [nonce, cipher.update(JSON.stringify(value), 'utf8'), cipher.final()]
    return Buffer.concat([...sealed, cipher.getAuthTag()]).toString('base64url')
  }

  /** Returns the value that `seal` encrypted for the same purpose. Null for anything else. */
  open(purpose: string, text: string): unknown {
    const bytes = Buffer.from(text, 'base64url')
    if (bytes.length < NONCE_BYTES + TAG_BYTES) return null
    const nonce = bytes.subarray(0, NONCE_BYTES)
    const decipher = createDecipheriv('aes-256-gcm', this.#key, nonce, { authTagLength: TAG_BYTES })
    decipher.setAAD(Buffer.from(purpose))
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES))
    try {
      const plain = [decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]
      return JSON.parse(Buffer.concat(plain).toString()) as unknown
    } catch {
      return null
    }
  }
}

/** Returns the name of the session cookie, and the context that it is sealed with. */
export function describeCookie({
  issuer,
  clientId,
  cookie: name = 'raftway-session',
}: Pick<OidcOptions, 'issuer' | 'clientId' | 'cookie'>): {
  readonly name: string
  readonly context: string
} {
  return { name, context: JSON.stringify([issuer, clientId, name]) }
}

/** Whether a value fits into the cookies of `setCookies` once it is sealed. */
export function fitsInCookies(value: unknown): boolean {
  const bytes = NONCE_BYTES + Buffer.byteLength(JSON.stringify(value)) + TAG_BYTES
  return Math.ceil((bytes * 4) / 3) <= SESSION_COOKIE_CHARS_MAX * SESSION_COOKIES_MAX
}

/** 256 random bits, in a form that PKCE and cookies accept. */
export function randomText(): string {
  return randomBytes(32).toString('base64url')
}

/** Attributes of a cookie. */
export type CookieOptions = {
  readonly path: string
  readonly isSecure: boolean
  /** 0 deletes the cookie. */
  readonly seconds: number
}

/**
 * Returns a value of Set-Cookie. With SameSite=Lax, browsers send the cookie when a user follows a link here. They do not
 * send it with other requests from foreign sites.
 */
export function setCookie(
  name: string,
  value: string,
  { path, isSecure, seconds }: CookieOptions,
): string {
  const secure = isSecure ? '; Secure' : ''
  return encodeHeaderValue(
    `${name}=${value}; Path=${path}; Max-Age=${seconds}; HttpOnly; SameSite=Lax${secure}`,
  )
}

/**
 * Returns the Set-Cookie values for a text, split over several cookies if necessary. The first one contains their
 * number. Null if it needs more than SESSION_COOKIES_MAX.
 */
export function setCookies(name: string, text: string, options: CookieOptions): string[] | null {
  const count = Math.ceil(text.length / SESSION_COOKIE_CHARS_MAX)
  if (count > SESSION_COOKIES_MAX) return null
  const cookies: string[] = []
  for (let at = 0; at < count; at++) {
    const from = at * SESSION_COOKIE_CHARS_MAX
    const piece = text.slice(from, from + SESSION_COOKIE_CHARS_MAX)
    cookies.push(setCookie(pieceName(name, at), at === 0 ? `${count}.${piece}` : piece, options))
  }
  return cookies
}

/** Reads the text of `setCookies` from a Cookie field. Null if it is missing or incomplete. */
export function readCookies(field: string | undefined, name: string): string | null {
  const first = cookieValue(field, name)
  if (first === undefined || first.charAt(1) !== '.') return null
  const count = Number(first.charAt(0))
  if (!(count >= 1 && count <= SESSION_COOKIES_MAX)) return null
  let text = first.slice(2)
  for (let at = 1; at < count; at++) {
    const piece = cookieValue(field, pieceName(name, at))
    if (piece === undefined) return null
    text += piece
  }
  return text
}

/** Returns the Set-Cookie values that delete all cookies of a text. */
export function clearCookies(
  field: string | undefined,
  name: string,
  options: Omit<CookieOptions, 'seconds'>,
): string[] {
  const cookies: string[] = []
  for (let at = 0; at < SESSION_COOKIES_MAX; at++) {
    const each = pieceName(name, at)
    if (cookieValue(field, each) === undefined) continue
    cookies.push(setCookie(each, '', { ...options, seconds: 0 }))
  }
  return cookies
}

function pieceName(name: string, at: number): string {
  return at === 0 ? name : `${name}.${at}`
}
