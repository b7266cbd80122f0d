import { createHash, createHmac } from 'node:crypto'
import type { IncomingHttpHeaders, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { SignatureV4 } from '@smithy/signature-v4'
import { onTestFinished } from 'vitest'
import { START_MS, testGateway, type TestGateway } from 'raftway/testing'
import type { AwsCredentials } from '../sigv4.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { startTarget } from '#test/gateway/support/target.ts'

/** A request as a server received it. */
export type Seen = {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** A server that keeps its requests. A test may replace `respond`. */
export type Server = {
  readonly url: string
  readonly seen: readonly Seen[]
  respond: (request: Seen, response: ServerResponse) => unknown
}

/** Starts a server, and stops it when the test ends. */
export async function startServer(
  respond: Server['respond'] = (_request, response) => response.end('{}'),
): Promise<Server> {
  const seen: Seen[] = []
  const target = await startTarget((request, response) => {
    const { method = '', url = '', headers } = request
    void text(request).then(
      (body) => {
        seen.push({ method, url, headers, body })
        return server.respond({ method, url, headers, body }, response)
      },
      () => {},
    )
  })
  onTestFinished(() => target.close())
  const server = { url: target.url, seen, respond }
  return server
}

/** Issues `token-1`, `token-2` and so on, each for 100 seconds. */
export function startIssuer(): Promise<Server> {
  let count = 0
  return startServer((_request, response) =>
    response.end(JSON.stringify({ access_token: `token-${++count}`, expires_in: '100' })),
  )
}

/** The Authorization of each request. */
export function authorizations({ seen }: Server): readonly unknown[] {
  return seen.map(({ headers }) => headers.authorization)
}

/** A Secret. */
export function secret(name: string, value: string, more: object = {}): DefinitionInput {
  return { kind: 'Secret', name, spec: { value, ...more } }
}

/** The options for a client whose Secret is `client`. */
export function clientAt({ url }: Server): {
  tokenUrl: string
  clientId: string
  clientSecret: { secret: string }
} {
  return { tokenUrl: `${url}/token`, clientId: 'gateway', clientSecret: { secret: 'client' } }
}

/** A worker whose clock the test moves. */
export type Gateway = {
  readonly worker: TestGateway
  readonly clock: { nowMs: number }
  readonly send: (path?: string, init?: RequestInit) => Promise<{ status: number; body: string }>
  /** The reason in the latest access record. */
  readonly reason: () => unknown
}

/** Starts a worker, and stops it when the test ends. */
export async function startGateway(...definitions: readonly DefinitionInput[]): Promise<Gateway> {
  const clock = { nowMs: START_MS }
  const worker = await testGateway({ definitions, clock: () => clock.nowMs })
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return {
    worker,
    clock,
    async send(path = '/', init = {}) {
      const response = await fetch(worker.url + path, init)
      return { status: response.status, body: await response.text() }
    },
    reason: () => worker.records().at(-1)?.reason,
  }
}

/** The Authorization that the signer of the AWS SDK computes for a request. */
export async function sdkAuthorization(
  { method, url, headers, body }: Seen,
  service: string,
  credentials: AwsCredentials,
): Promise<unknown> {
  const { sessionToken, ...key } = credentials
  const signer = new SignatureV4({
    service,
    region: 'eu-central-1',
    credentials: { ...key, ...(sessionToken && { sessionToken }) },
    sha256: Sha256,
    uriEscapePath: service !== 's3',
  })
  const [path = '', search] = url.split('?')
  const parameters = new URLSearchParams(search)
  const isSigned = ([name, value]: [string, unknown]): boolean =>
    name === 'x-amz-content-sha256'
      ? value === 'UNSIGNED-PAYLOAD'
      : /^(?:host$|content-type$|x-amz-)/.test(name)
  const signed = await signer.sign(
    {
      protocol: 'http:',
      hostname: '',
      method,
      path,
      query: Object.fromEntries(
        [...parameters.keys()].map((name) => [name, parameters.getAll(name)]),
      ),
      headers: Object.fromEntries(
        Object.entries(headers)
          .filter(isSigned)
          .map(([name, value]) => [name, String(value)]),
      ),
      body,
    },
    {
      signingDate: new Date(
        String(headers['x-amz-date']).replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'),
      ),
    },
  )
  return signed.headers['authorization']
}

class Sha256 {
  readonly #hash: Pick<ReturnType<typeof createHmac>, 'digest'> & {
    update(data: Uint8Array): unknown
  }

  constructor(key?: unknown) {
    this.#hash = key === undefined ? createHash('sha256') : createHmac('sha256', key as Uint8Array)
  }

  update(data: Uint8Array): void {
    this.#hash.update(data)
  }

  async digest(): Promise<Uint8Array> {
    return this.#hash.digest()
  }
}
