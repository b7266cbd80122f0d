import type { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo, Server } from 'node:net'
import { json, text } from 'node:stream/consumers'
import { connect } from 'node:tls'
import { onTestFinished } from 'vitest'
import { httpRequest, type HttpResponse } from '#shared/net/http-client.ts'
import { createSelfSigned } from '#shared/net/self-signed.ts'

/** A request to an authority. `step` is the kind of resource, such as `new-order`. */
export type AcmeCall = {
  readonly step: string
  readonly path: string
  readonly payload: Record<string, unknown> | null
}

type Intercept = (
  call: AcmeCall,
  forward: () => Promise<HttpResponse>,
) => Promise<HttpResponse | null>

/** The paths of Pebble and of step-ca. */
const STEPS = {
  directory: /\/dir(ectory)?$/,
  nonce: /nonce/,
  account: /sign-me-up|new-account/,
  'new-order': /order-plz|new-order/,
  finalize: /finalize/,
  order: /\/(my-)?order\//,
  authorization: /\/authz\//i,
  challenge: /\/chal(Z|lenge)\//,
  certificate: /\/cert(Z|ificate)\//,
  'renewal-info': /renewalInfo/,
}

/** Stands in front of a real authority, which builds its URLs from the Host header. It can hold, drop or replace each response. */
export class AuthorityRelay {
  /** Every call that the authority has accepted. */
  readonly accepted: AcmeCall[] = []
  intercept: Intercept = (_call, forward) => forward()
  /** `acme` of a Certificate that uses the relay. */
  acme: object = {}

  /** Starts a relay that stops after the test. */
  static async start(directory: string): Promise<AuthorityRelay> {
    const relay = new AuthorityRelay()
    const pair = await createSelfSigned(['localhost'], Date.now(), {
      name: 'relay',
      lifetimeMs: 86_400_000,
    })
    const server = createServer(pair, (request, response) => {
      const serve = async (): Promise<void> => {
        const { url: path = '', method = '', headers } = request
        const body = await text(request)
        const encoded = body === '' ? '' : String(JSON.parse(body).payload)
        const payload =
          encoded === '' ? null : JSON.parse(Buffer.from(encoded, 'base64url').toString())
        const step = Object.entries(STEPS).find(([, pattern]) => pattern.test(path))?.[0] ?? path
        const call = { step, path, payload }
        const result = await relay.intercept(call, async () => {
          const own = {
            host: headers.host ?? '',
            'content-type': 'application/jose+json',
            'user-agent': 'relay',
          }
          const got = await callInsecurely(new URL(path, directory).href, {
            method,
            headers: own,
            body: body || null,
          })
          if (got.status < 300) relay.accepted.push(call)
          return got
        })
        if (result === null) response.destroy()
        else response.writeHead(result.status, result.headers).end(result.text)
      }
      serve().catch(() => response.destroy())
    })
    const url = `https://localhost:${await listen(server)}${new URL(directory).pathname}`
    relay.acme = { agreeTerms: true, directory: url, trust: pair.cert }
    return relay
  }

  /** The accepted calls of one step. */
  calls(step: keyof typeof STEPS): readonly AcmeCall[] {
    return this.accepted.filter((each) => each.step === step)
  }

  /** Each order that was finalized has one certificate. */
  get issuedCount(): number {
    return new Set(this.calls('finalize').map(({ path }) => path)).size
  }
}

/** Calls a test server without verifying its certificate. */
export function callInsecurely(
  url: string,
  more: Partial<Parameters<typeof httpRequest>[0]> = {},
): Promise<HttpResponse> {
  const tls = () => ({ rejectUnauthorized: false, servername: 'localhost' })
  return httpRequest({
    url,
    guard: null,
    headers: { 'user-agent': 'test' },
    tls,
    timeoutMs: 60_000,
    responseBytesMax: 1 << 20,
    ...more,
  })
}

/** Listens on a free port until the test ends. */
export async function listen(server: Server, port = 0): Promise<number> {
  await once(server.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

/** Starts a DNS webhook that sets records in Pebble's DNS server. Returns its URL, the records that exist, and the credentials it got. */
export async function startDnsWebhook(dnsUrl: string) {
  const records = new Set<string>()
  const credentials = new Set<string | undefined>()
  const server = createHttpServer((request, response) => {
    const serve = async (): Promise<void> => {
      const { fqdn: host, value } = (await json(request)) as { fqdn: string; value: string }
      const isPresent = request.url === '/dns/present'
      credentials.add(request.headers.authorization)
      records[isPresent ? 'add' : 'delete'](`${host} ${value}`)
      await callInsecurely(`${dnsUrl}/${isPresent ? 'set' : 'clear'}-txt`, {
        method: 'POST',
        body: JSON.stringify({ host, value }),
      })
      response.end()
    }
    serve().catch(() => response.destroy())
  })
  return { url: `http://127.0.0.1:${await listen(server)}/dns`, records, credentials }
}

/** The certificate that a port presents for a name, or null if the handshake fails. */
export function presented(port: number, servername?: string): Promise<X509Certificate | null> {
  return new Promise((resolve) => {
    const socket = connect(
      { host: '127.0.0.1', port, rejectUnauthorized: false, ...(servername && { servername }) },
      () => {
        resolve(socket.getPeerX509Certificate() ?? null)
        socket.destroy()
      },
    )
    socket.on('error', () => resolve(null))
  })
}
