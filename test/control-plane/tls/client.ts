// Calls to nodes with TLS, and tokens for them.
import { randomBytes, randomUUID } from 'node:crypto'
import { request as httpsRequest } from 'node:https'
import { formatToken, hashOfSecret } from '#shared/callers/token-text.ts'
import { Cluster } from '../../nodes/cluster.ts'

export type Answer = { readonly status: number; readonly body: Record<string, unknown> }

/** Nodes with TLS and without tokens, unless a test gives other options. */
export function tlsCluster(): Cluster {
  return new Cluster(() => ({ tls: 'on', auth: 'off' }))
}

/** Sends one API request. Trusts `ca`, and uses the client certificate in `pair` if given. */
export function call(
  url: string,
  how: {
    readonly ca: string
    readonly method?: string
    readonly body?: unknown
    readonly token?: string
    readonly pair?: { readonly key: string; readonly cert: string }
    readonly headers?: Readonly<Record<string, string>>
  },
): Promise<Answer> {
  const { ca, method = 'GET', body, token, pair } = how
  return new Promise((resolve, reject) => {
    const headers = {
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ...how.headers,
    }
    const request = httpsRequest(
      url,
      { ca, method, headers, agent: false, ...pair },
      (response) => {
        const pieces: Buffer[] = []
        response.on('data', (piece: Buffer) => pieces.push(piece))
        response.on('error', reject)
        response.on('end', () => {
          const text = Buffer.concat(pieces).toString()
          const parsed = text === '' ? {} : (JSON.parse(text) as Record<string, unknown>)
          resolve({ status: response.statusCode ?? 0, body: parsed })
        })
      },
    )
    request.on('error', reject)
    request.end(body === undefined ? undefined : JSON.stringify(body))
  })
}

/** A token and its definition. */
export function aToken(
  letter: 't' | 'j',
  spec: Readonly<Record<string, unknown>>,
  fingerprint: string,
): { readonly name: string; readonly text: string; readonly spec: Record<string, unknown> } {
  const secret = randomBytes(32).toString('base64url')
  const name = `t-${randomUUID()}`
  const text = formatToken({ letter, name, secret, fingerprint })
  return { name, text, spec: { ...spec, hash: hashOfSecret(secret) } }
}
