import { createPrivateKey, createPublicKey, hash, type KeyObject } from 'node:crypto'
import { FlattenedSign } from 'jose'
import { z } from 'zod'
import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import { httpRequest, type HttpResponse } from '#shared/net/http-client.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { tryParseJson } from '#shared/text/json.ts'

const CALL_MS_MAX = 30_000
const RESPONSE_BYTES_MAX = 256 * 1024
/** Authorities may refuse a good nonce at any time (RFC 8555 6.5). */
const NONCE_TRIES_MAX = 10
const ERROR_PREFIX = 'urn:ietf:params:acme:error:'

// Plain HTTP would expose the account and allow false certificates (RFC 8555 6.1).
const url = z.url({ protocol: /^https$/ })
const problemSchema = z.object({
  type: z.string().optional(),
  detail: z.string().optional(),
  subproblems: z
    .array(z.object({ identifier: z.object({ value: z.string() }).optional() }))
    .optional(),
})
const directorySchema = z.object({
  newNonce: url,
  newAccount: url,
  newOrder: url,
  renewalInfo: url.optional(),
  meta: z
    .object({
      externalAccountRequired: z.boolean().optional(),
      profiles: z.record(z.string(), z.unknown()).optional(),
    })
    .optional(),
})

/** RFC 8555 7.1.3. */
export const ORDER = z.object({
  status: z.enum(['pending', 'ready', 'processing', 'valid', 'invalid']),
  authorizations: z.array(url).max(200),
  finalize: url,
  certificate: url.optional(),
  error: problemSchema.nullish(),
})

/** RFC 8555 7.1.4. Some types of challenges have no token. */
export const AUTHORIZATION = z.object({
  status: z.string(),
  identifier: z.object({ value: z.string() }),
  challenges: z.array(
    z.object({
      type: z.string(),
      url: z.string(),
      status: z.string(),
      token: z
        .string()
        .regex(/^[\w-]{1,256}$/)
        .optional(),
      error: problemSchema.nullish(),
    }),
  ),
})

/** A failed step of an order. */
export class AcmeError extends Error {
  /** The ACME error type without its prefix, such as `rateLimited`. Empty if there is none. */
  readonly type: string
  /** Whether the same step may succeed later. Otherwise the order is given up. */
  readonly isTemporary: boolean
  /** The time from Retry-After in milliseconds since 1970, or 0. */
  readonly retryAtMs: number
  /** The hosts that the authority has refused. Empty: the error is not about certain hosts. */
  readonly hosts: readonly string[]

  constructor(
    message: string,
    facts: Partial<Pick<AcmeError, 'type' | 'isTemporary' | 'retryAtMs' | 'hosts'>> = {},
  ) {
    super(message)
    this.type = facts.type ?? ''
    this.isTemporary = facts.isTemporary ?? false
    this.retryAtMs = facts.retryAtMs ?? 0
    this.hosts = facts.hosts ?? []
  }
}

/** Formats a problem document (RFC 8555 6.7). */
export function problemText({
  type = '',
  detail = 'no details',
}: z.infer<typeof problemSchema>): string {
  return type === '' ? detail : `${detail} (${type.replace(ERROR_PREFIX, '')})`
}

export type ClientOptions = {
  readonly directory: string
  /** PEM. Undefined: the CAs of Node. */
  readonly trust: string | undefined
  readonly guard: TargetGuard
  readonly signal: AbortSignal
  readonly now: () => number
}

/** What an authority needs to create an account. `binding.key` is in base64url. */
export type Registration = {
  readonly email: string | undefined
  readonly binding: () => { readonly keyId: string; readonly key: string } | null
}

/** A parsed response. `retryAtMs`: as in `AcmeError`. */
export type AcmeResponse<T> = {
  readonly body: T
  readonly location: string
  readonly retryAtMs: number
}

/** The requests of one account to one authority, one at a time. All methods reject with AcmeError. */
export class AcmeClient {
  readonly directory: z.infer<typeof directorySchema>
  readonly #options: ClientOptions
  #key: KeyObject | null = null
  #accountUrl: string | null = null
  #nonce: string | null = null

  private constructor(options: ClientOptions, directory: AcmeClient['directory']) {
    this.#options = options
    this.directory = directory
  }

  /** Reads the directory. */
  static async open(options: ClientOptions): Promise<AcmeClient> {
    const response = await send(options, { url: options.directory })
    return new AcmeClient(options, parsed(response, directorySchema, options).body)
  }

  /** Finds the account of a P-256 key, or creates it. A binding may be valid only once, so it is sent only for a new account. */
  async logIn(key: string, { email, binding }: Registration): Promise<void> {
    this.#key = createPrivateKey(key)
    const { newAccount } = this.directory
    const query = async (payload: object): Promise<void> => {
      this.#accountUrl = (await this.post(newAccount, payload, z.object({}))).location
    }
    try {
      return await query({ onlyReturnExisting: true })
    } catch (error) {
      if (!(error instanceof AcmeError) || error.type !== 'accountDoesNotExist') throw error
    }
    const external = binding()
    if (external === null && this.directory.meta?.externalAccountRequired === true)
      throw new AcmeError(
        'the authority requires external account binding: set `acme.externalAccount`',
      )
    await query({
      termsOfServiceAgreed: true,
      contact: email === undefined ? undefined : [`mailto:${email}`],
      externalAccountBinding:
        external === null
          ? undefined
          : await new FlattenedSign(Buffer.from(JSON.stringify(this.#jwk)))
              .setProtectedHeader({ alg: 'HS256', kid: external.keyId, url: newAccount })
              .sign(Buffer.from(external.key.trim(), 'base64url')),
    })
  }

  /** RFC 8555 8.1. */
  keyAuthorization(token: string): string {
    return `${token}.${hash('sha256', JSON.stringify(this.#jwk), 'base64url')}`
  }

  /** Sends a signed request. A null payload reads the resource (RFC 8555 6.3). */
  async post<T>(
    to: string,
    payload: object | null,
    schema: z.ZodType<T>,
  ): Promise<AcmeResponse<T>> {
    return parsed(await this.#post(to, payload), schema, this.#options)
  }

  /** Downloads a certificate chain as PEM. */
  async download(from: string): Promise<string> {
    return (await this.#post(from, null)).text
  }

  /** Reads a resource that needs no account. */
  async get<T>(from: string, schema: z.ZodType<T>): Promise<AcmeResponse<T>> {
    return parsed(await send(this.#options, { url: from }), schema, this.#options)
  }

  /** The members are in the order of a thumbprint (RFC 7638 3). */
  get #jwk() {
    const { crv, kty, x, y } = createPublicKey(this.#signingKey).export({ format: 'jwk' })
    return { crv: String(crv), kty: String(kty), x: String(x), y: String(y) }
  }

  get #signingKey(): KeyObject {
    if (this.#key === null) throw new Error('signed requests follow `logIn`')
    return this.#key
  }

  async #post(to: string, payload: object | null): Promise<HttpResponse> {
    const keep = ({ headers }: HttpResponse): void => {
      this.#nonce = headers['replay-nonce']?.toString() ?? null
    }
    for (let tries = 1; ; tries++) {
      if (this.#nonce === null)
        await send(this.#options, { url: this.directory.newNonce, method: 'HEAD' }, keep)
      const account = this.#accountUrl === null ? { jwk: this.#jwk } : { kid: this.#accountUrl }
      const jws = await new FlattenedSign(
        Buffer.from(payload === null ? '' : JSON.stringify(payload)),
      )
        .setProtectedHeader({ alg: 'ES256', nonce: this.#nonce, url: to, ...account })
        .sign(this.#signingKey)
      this.#nonce = null
      try {
        return await send(
          this.#options,
          { url: to, method: 'POST', body: JSON.stringify(jws) },
          keep,
        )
      } catch (error) {
        if (!(error instanceof AcmeError) || error.type !== 'badNonce' || tries === NONCE_TRIES_MAX)
          throw error
      }
    }
  }
}

async function send(
  options: ClientOptions,
  call: { readonly url: string; readonly method?: string; readonly body?: string },
  onResponse?: (response: HttpResponse) => void,
): Promise<HttpResponse> {
  const { guard, signal, trust } = options
  const { host } = new URL(call.url)
  const response = await httpRequest({
    ...call,
    guard,
    signal,
    // RFC 8555 6.1 requires a User-Agent.
    headers: {
      'user-agent': 'raftway',
      ...(call.body && { 'content-type': 'application/jose+json' }),
    },
    tls: () => (trust === undefined ? {} : { ca: trust }),
    timeoutMs: CALL_MS_MAX,
    responseBytesMax: RESPONSE_BYTES_MAX,
  }).catch((error: unknown) => {
    const reason = describeConnectionFailure(error).replace('`ca`', '`acme.trust`')
    throw new AcmeError(`cannot reach ${host}: ${reason}`, { isTemporary: true })
  })
  onResponse?.(response)
  const { status } = response
  if (status < 300) return response
  // The URL comes from a definition, so other bodies are not quoted.
  const problem = problemSchema.safeParse(tryParseJson(response.text)).data
  const isProblem = problem?.type?.startsWith(ERROR_PREFIX) === true
  const type = isProblem ? (problem.type?.slice(ERROR_PREFIX.length) ?? '') : ''
  throw new AcmeError(
    `${host} responded ${status}${isProblem ? `: ${problemText(problem)}` : ''}`,
    {
      type,
      isTemporary: status >= 500 || status === 429 || type === 'badNonce',
      retryAtMs: parseRetryAfter(response, options),
      // RFC 8555 6.7.1
      hosts: problem?.subproblems?.flatMap(({ identifier }) => identifier?.value ?? []) ?? [],
    },
  )
}

function parsed<T>(
  response: HttpResponse,
  schema: z.ZodType<T>,
  options: ClientOptions,
): AcmeResponse<T> {
  const result = schema.safeParse(tryParseJson(response.text))
  if (!result.success) {
    const field = result.error.issues[0]?.path.join('.') || 'the body'
    const message = `${new URL(options.directory).host} sent an invalid ACME response (${field}): check \`acme.directory\``
    throw new AcmeError(message, { isTemporary: true })
  }
  const location = String(response.headers['location'] ?? '')
  return { body: result.data, location, retryAtMs: parseRetryAfter(response, options) }
}

/** Let's Encrypt's longest limits last a week. */
const RETRY_AFTER_MS_MAX = 8 * 86_400_000

/** Retry-After has seconds or a date (RFC 9110 10.2.3). */
function parseRetryAfter({ headers }: HttpResponse, { now }: ClientOptions): number {
  const text = String(headers['retry-after'] ?? '')
  const atMs = /^\d+$/.test(text) ? now() + 1_000 * Number(text) : Date.parse(text)
  return Number.isNaN(atMs) ? 0 : Math.min(atMs, now() + RETRY_AFTER_MS_MAX)
}
