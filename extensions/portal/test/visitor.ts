// Helpers for tests that visit a portal through real gateways.
import { solveChallenge, type Challenge } from 'altcha-lib'
import { deriveKey } from 'altcha-lib/algorithms/pbkdf2'
import { request } from 'undici'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { call } from '#test/conformance/api-client.ts'
import type { Cluster } from '#test/nodes/cluster.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

export type Response = {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly text: string
}

/** Starts a gateway that takes the address of a client from X-Forwarded-For. */
export async function startPortalGateway(cluster: Cluster, name: string): Promise<RunningGateway> {
  const addresses = { http: '127.0.0.1:0', status: '127.0.0.1:0', controlUrls: [cluster.url(0)] }
  const own = { name, dataDir: temporaryFolder(), workers: 1, drainMs: 0 }
  const gateway = await startGateway(
    { ...own, ...addresses, network: { trustedProxies: ['127.0.0.1'] } },
    SILENT,
  )
  await until(`${name} to connect`, async () =>
    (await call(cluster.url(0), 'GET /v1/gateways')).text.includes(`"${name}"`),
  )
  return gateway
}

let visitors = 0

/** A browser without scripts, at an address of its own. It sends its cookies to every path, and follows no redirects. */
export class Visitor {
  readonly cookies = new Map<string, string>()
  readonly host: string
  /** The gateway that gets the requests. */
  gateway: RunningGateway
  /** The latest page. */
  page = ''
  readonly #address = `10.${++visitors >> 16}.${(visitors >> 8) & 255}.${visitors & 255}`

  constructor(gateway: RunningGateway, host: string) {
    this.gateway = gateway
    this.host = host
  }

  async send(line: string, headers: object = {}, body: string | null = null): Promise<Response> {
    const [method = '', path] = line.split(' ')
    const cookie = [...this.cookies].map((pair) => pair.join('=')).join('; ')
    const response = await request(`http://127.0.0.1:${this.gateway.httpPort}${path}`, {
      method,
      body,
      headers: { host: this.host, 'x-forwarded-for': this.#address, cookie, ...headers },
    })
    for (const each of [response.headers['set-cookie'] ?? []].flat()) {
      const [, name = '', value = ''] = /^(.*?)=([^;]*)/.exec(each) ?? []
      if (value === '') this.cookies.delete(name)
      else this.cookies.set(name, value)
    }
    this.page = await response.body.text()
    return { status: response.statusCode, headers: response.headers, text: this.page }
  }

  /** Sends a form from a page of the same origin. */
  post(
    path: string,
    fields: Record<string, string>,
    headers: object = { origin: `http://${this.host}` },
  ): Promise<Response> {
    return this.send(`POST ${path}`, headers, new URLSearchParams(fields).toString())
  }

  /** Opens the account, and sends one of its forms. */
  async change(action: string, fields: Record<string, string> = {}): Promise<Response> {
    await this.send('GET /portal/account')
    return this.post('/portal/account', { action, revision: this.field('revision'), ...fields })
  }

  /** The value of the first hidden field with this name on the latest page. */
  field(name: string): string {
    return new RegExp(`name="${name}" type="hidden" value="(.*?)"`).exec(this.page)?.[1] ?? ''
  }

  /** Solves a challenge with the library's own solver. */
  async prove(): Promise<string> {
    const challenge: Challenge = JSON.parse((await this.send('GET /portal/challenge')).text)
    const solution = await solveChallenge({ challenge, deriveKey, timeout: 0 })
    return JSON.stringify({ challenge, solution })
  }
}
