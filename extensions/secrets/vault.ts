import { readFile } from 'node:fs/promises'
import { z } from 'zod'
import { describeFileError } from '#shared/base/errors.ts'
import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import { httpRequest } from '#shared/net/http-client.ts'
import { tryParseJson } from '#shared/text/json.ts'
import type { VaultOptions } from './options.ts'

const CALL_MS_MAX = 5_000
const RESPONSE_BYTES_MAX = 2 * 1024 * 1024
/** After five failed logins within 15 minutes, Vault locks an AppRole for all its users. Each node may become the leader and try. */
const REFUSED_LOGIN_PAUSE_MS = 20 * 60_000

const authSchema = z.object({
  auth: z.object({ client_token: z.string(), lease_duration: z.number() }),
})
const secretSchema = z.object({ data: z.object({ data: z.record(z.string(), z.unknown()) }) })
const errorsSchema = z.object({ errors: z.array(z.string()).default([]) })

/** A failure of a whole store, and not of one secret. */
export class StoreDown extends Error {}

type Response = { readonly status: number; readonly body: unknown; readonly errors: string }
type Session = { readonly credential: string; readonly token: string; readonly renewAtMs: number }

/** Reads secrets from the KV 2 engine of one Vault or OpenBao server. It reads its credential from disk for each login. */
export class Vault {
  readonly #name: string
  readonly #options: VaultOptions
  readonly #now: () => number
  readonly #closed = new AbortController()
  #session: Session | null = null
  #opening: Promise<Session> | null = null
  #refused: {
    readonly credential: string
    readonly untilMs: number
    readonly error: StoreDown
  } | null = null

  /** `now` returns milliseconds. */
  constructor(name: string, options: VaultOptions, now: () => number) {
    this.#name = name
    this.#options = options
    this.#now = now
  }

  /** Returns the fields of the newest version of a secret. Rejects with StoreDown, or with an Error about this path. */
  async read(path: string): Promise<Readonly<Record<string, unknown>>> {
    const location = `${this.#options.mount}/data/${path}`
    let session = await this.open()
    let response = await this.#call(location, { token: session.token })
    // A missing right is 403 too, and a new login would not cure it.
    if (response.status === 403 && response.errors.includes('invalid token')) {
      if (this.#session === session) this.#session = null
      session = await this.open()
      response = await this.#call(location, { token: session.token })
    }
    const { status, body, errors } = response
    const secret = secretSchema.safeParse(body).data
    if (status === 200 && secret !== undefined) return secret.data.data
    if (status === 404)
      throw new Error(
        `Vault ${this.#name} has no secret at ${location}: check the path, and that \`mount\` is a KV 2 engine`,
      )
    if (status === 403 && !errors.includes('invalid token'))
      throw new Error(
        `Vault ${this.#name} denies ${location}: allow "read" on it in the policy of the nodes`,
      )
    throw this.#failure(response)
  }

  /** Logs in or renews the token, if that is due. Concurrent calls share one request. Rejects with StoreDown. */
  open(): Promise<Session> {
    this.#opening ??= this.#open().finally(() => (this.#opening = null))
    return this.#opening
  }

  /** Ends all calls. */
  close(): void {
    this.#closed.abort()
  }

  async #open(): Promise<Session> {
    const { tokenFile, appRole, kubernetes } = this.#options.login
    const credential = (
      await this.#readFile(tokenFile ?? appRole?.secretIdFile ?? kubernetes?.tokenFile ?? '')
    ).trim()
    const known = this.#session?.credential === credential ? this.#session : null
    if (known !== null && this.#now() < known.renewAtMs) return known
    const token = tokenFile === undefined ? known?.token : credential
    if (token !== undefined) {
      // A secret id may be valid for one login only, so a token is renewed for as long as possible.
      const renewed = await this.#call('auth/token/renew-self', { token, body: {} })
      if (renewed.status >= 500) throw this.#failure(renewed)
      const session = this.#toSession(credential, renewed)
      if (session !== null) return (this.#session = session)
      // Root tokens, and those that an agent maintains, cannot be renewed.
      if (tokenFile !== undefined)
        return (this.#session = { credential, token, renewAtMs: Infinity })
    }
    if (this.#refused?.credential === credential && this.#now() < this.#refused.untilMs)
      throw this.#refused.error
    const body = appRole
      ? { role_id: appRole.roleId, secret_id: credential }
      : { role: kubernetes?.role, jwt: credential }
    const response = await this.#call(`auth/${(appRole ?? kubernetes)?.mount}/login`, { body })
    this.#session = this.#toSession(credential, response)
    if (this.#session !== null) return this.#session
    const error = this.#failure(response, ' to the login')
    if (appRole && response.status === 400)
      this.#refused = { credential, untilMs: this.#now() + REFUSED_LOGIN_PAUSE_MS, error }
    throw error
  }

  /** A renewal near the end of a token grants less time, so each lease is planned by its own length. */
  #toSession(credential: string, { body }: Response): Session | null {
    const auth = authSchema.safeParse(body).data?.auth
    if (auth === undefined) return null
    const renewAtMs =
      auth.lease_duration === 0 ? Infinity : this.#now() + (auth.lease_duration * 1_000) / 2
    return { credential, token: auth.client_token, renewAtMs }
  }

  async #call(
    path: string,
    { token, body }: { readonly token?: string; readonly body?: object },
  ): Promise<Response> {
    const { url, namespace, caFile } = this.#options
    const ca = caFile === undefined ? undefined : await this.#readFile(caFile)
    const { status, text } = await httpRequest({
      // Vault rejects doubled slashes.
      url: `${url.replace(/\/+$/, '')}/v1/${path.split('/').filter(Boolean).join('/')}`,
      guard: null,
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        ...(token !== undefined && { 'x-vault-token': token }),
        ...(namespace !== undefined && { 'x-vault-namespace': namespace }),
      },
      body: body === undefined ? null : JSON.stringify(body),
      tls: () => (ca === undefined ? {} : { ca }),
      signal: this.#closed.signal,
      timeoutMs: CALL_MS_MAX,
      responseBytesMax: RESPONSE_BYTES_MAX,
    }).catch((error: unknown) => {
      throw new StoreDown(
        `cannot reach Vault ${this.#name}: ${describeConnectionFailure(error).replace('`ca`', '`caFile`')}`,
      )
    })
    const parsed = tryParseJson(text)
    const errors = (errorsSchema.safeParse(parsed).data?.errors ?? [])
      .join(' ')
      .replaceAll(/\s+/g, ' ')
      .trim()
      .slice(0, 300)
    return { status, body: parsed, errors }
  }

  #failure({ status, errors }: Response, to = ''): StoreDown {
    return new StoreDown(
      `Vault ${this.#name} responded ${status}${to}${errors === '' ? '' : `: ${errors}`}`,
    )
  }

  #readFile(file: string): Promise<string> {
    return readFile(file, 'utf8').catch((error: unknown) => {
      throw new StoreDown(
        `cannot read ${file} for Vault ${this.#name}: ${describeFileError(error)}`,
      )
    })
  }
}
