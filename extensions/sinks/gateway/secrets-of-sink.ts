import type { SinkSpec } from '../spec.ts'
import type { Secrets } from '#gateway/callers/secrets/secrets.ts'

/** A sender's access to Secrets. */
export type SinkSecrets = Pick<Secrets, 'get' | 'getFor'>

type SecretReference = { readonly secret: string }

/** The Secrets of one Sink. */
export class SecretsOfSink implements SinkSecrets {
  readonly #all: SinkSecrets
  /** The name in SNI, which selects the server behind a shared address. */
  readonly #serverNames: readonly string[]
  /** The values that were last sent, by name. */
  readonly #sent = new Map<string, string>()

  constructor(all: SinkSecrets, { clickhouse, http, kafka, opensearch, otlp, postgres }: SinkSpec) {
    const tls = (clickhouse ?? http ?? kafka ?? opensearch ?? otlp ?? postgres)?.tls
    this.#all = all
    this.#serverNames = tls === false || tls?.serverName === undefined ? [] : [tls.serverName]
  }

  get(name: string): string | null {
    return this.#all.get(name)
  }

  getFor(name: string, url: string): string | null {
    const text = this.#all.getFor(name, url, this.#serverNames)
    if (text !== null) this.#sent.set(name, text)
    return text
  }

  /** Removes the Secrets from a server's error message, which goes to logs and alarms. */
  redact(message: string): string {
    let redacted = message.replaceAll(/\bBasic [A-Za-z0-9+/]{8,}=*/g, 'Basic …')
    for (const [name, text] of this.#sent) {
      // A server may quote a token without its scheme.
      const token = text.trim().replace(/^\w+ +(?=\S{8})/, '')
      if (token !== '') redacted = redacted.replaceAll(token, `{{secret.${name}}}`)
    }
    return redacted
  }
}

/** Returns the text of a Secret to send to a URL. Throws if it cannot be used. */
export function secretFor(secrets: SinkSecrets, { secret }: SecretReference, url: string): string {
  const text = secrets.getFor(secret, url)
  if (text !== null) return text
  throw new Error(`the Secret "${secret}" cannot be used here, or is not for this host`)
}

/** Returns the authentication headers. They contain the current Secret, so fetch them for each call. */
export function authorizationFor(
  secrets: SinkSecrets,
  url: string,
  place: {
    readonly authorization?: SecretReference | undefined
    readonly authorizationHeader?: string | undefined
    readonly username?: string | undefined
    readonly password?: SecretReference | undefined
  },
): Readonly<Record<string, string>> {
  const { authorization, authorizationHeader = 'authorization', password, username } = place
  if (authorization !== undefined) {
    return { [authorizationHeader]: secretFor(secrets, authorization, url) }
  }
  if (username === undefined) return {}
  const secret = password === undefined ? '' : secretFor(secrets, password, url)
  const login = Buffer.from(`${username}:${secret}`).toString('base64')
  return { authorization: `Basic ${login}` }
}
