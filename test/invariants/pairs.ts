// One worker that serves every pair of plugins, each as an API with its own host. SECURITY.md lists the invariants that are tested with it.
import type { PluginName } from '#shared/registry/schema.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { once } from 'node:events'
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import { Agent, request as httpsRequest } from 'node:https'
import { join } from 'node:path'
import { createSecureContext } from 'node:tls'
import { expect, onTestFinished } from 'vitest'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { targets } from '../gateway/support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../gateway/support/one-worker.ts'
import { startTarget, type TestTarget } from '../gateway/support/target.ts'
import type { Pair as KeyPair } from '../gateway/support/test-authority.ts'
import { writeSite } from '#plugins/files/test/site.ts'
import {
  CALLERS,
  HEADERS,
  NEED_CALLER,
  RESPOND,
  startSamples,
  type Caller,
  type Samples,
} from './samples.ts'

/** An API with two plugins. It also has `key-auth` if they need a caller and neither identifies one. */
export type Pair = {
  /** Name of the API, and first label of its host. */
  readonly name: string
  readonly plugins: readonly string[]
  /** False: one of the plugins responds instead of the target. */
  readonly isForwarded: boolean
  /** The status of the sample requests. A portal and `oauth-server` have nothing at their paths. */
  readonly status: number
  readonly hasCaller: boolean
}

export type TestRequest = {
  /** Default ada. Null: no credentials. */
  readonly caller?: Caller | null
  /** Replaces the caller's client certificate. */
  readonly certificate?: KeyPair
  readonly method?: string
  readonly path?: string
  /** Lower-case names. They replace the headers that the plugins require, except that cookies add up. */
  readonly headers?: Readonly<Record<string, string | string[]>>
  readonly body?: string
}

/** Requests that every plugin accepts. `GET` is the default. */
export const GET = { method: 'GET', path: '/v1/models' } as const
export const POST = {
  method: 'POST',
  path: '/v1/chat/completions',
  headers: { 'content-type': 'application/json' },
  body: '{"jsonrpc":"2.0","id":1,"method":"ping","model":"small","query":"{ping}"}',
} as const

/** The root of `files`. Other paths fall through to the target. */
export const FILES = {
  'small.json': JSON.stringify('file'),
  'large.json': JSON.stringify('file'.repeat(20_000)),
  '.hidden.json': JSON.stringify('file'),
  '../outside.json': JSON.stringify('file'),
} as const

/** A request as the target received it. The default target responds with it, as JSON. */
export type Received = {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

type TestResponse = {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

type PairsOptions = {
  /** Starts only the pairs with this plugin. */
  readonly only?: PluginName
  /** Replaces the sample of a plugin in the pairs that have it. */
  readonly options?: PluginSet
  /** Plugins for every pair. They replace the pair's own. */
  readonly always?: PluginSet
  /** More fields for the API of a pair. Its `plugins` are added. */
  readonly spec?: (pair: Pair, target: TestTarget) => Partial<ApiSpec>
  readonly definitions?: (target: TestTarget) => readonly DefinitionInput[]
  readonly respond?: (request: Received, response: ServerResponse) => void
  readonly worker?: Parameters<typeof startImpatientWorker>[0]
}

export type Pairs = {
  readonly worker: OneWorker
  readonly samples: Samples
  /** Sends a request over TLS, with everything that the plugins of the pair require. */
  send(pair: Pair, request?: TestRequest): Promise<TestResponse>
  /** The requests that reached the target through a pair, in order. */
  received(pair: Pair): readonly Received[]
  /** Runs `check` for all pairs, several at a time. Fails with the names of all pairs for which it throws. */
  forEach(check: (pair: Pair) => Promise<void>): Promise<void>
}

const NAMES = [...pluginDeclarations().keys()] as PluginName[]
const EXAMPLES = Object.fromEntries(
  NAMES.map((name) => [name, pluginDeclarations().get(name)?.example]),
)
const PAIRS_AT_ONCE = 8

/** Starts the worker and its target, and stops them when the test ends. */
export async function startPairs(given: PairsOptions = {}): Promise<Pairs> {
  const samples = await startSamples()
  const received = new Map<string, Received[]>()
  const target = await startTarget((request, response) => {
    void receive(request).then(
      (message) => {
        const name = String(message.headers['x-forwarded-host']).split('.')[0] ?? ''
        received.set(name, [...(received.get(name) ?? []), message])
        return (given.respond ?? echo)(message, response)
      },
      () => {},
    )
  })
  const always = Object.keys(given.always ?? {}) as PluginName[]
  const pairs = NAMES.flatMap((a, at) =>
    NAMES.slice(at + 1).map((b) => pairOf([a, b], always)),
  ).filter(({ plugins }) => given.only === undefined || plugins.includes(given.only))
  const options = { ...EXAMPLES, ...samples.options, ...given.options, ...given.always }
  const apis = pairs.map((pair) => apiOf(pair, options, target, given.spec?.(pair, target)))
  const files = { site: join(await writeSite(FILES), 'www') }
  const worker = await startImpatientWorker(
    { https: {}, limitCounters: 16_384, files, ...given.worker },
    ...samples.definitions,
    ...(given.definitions?.(target) ?? []),
    ...apis,
  )
  const client = new Client(worker, samples)
  onTestFinished(async () => {
    client.close()
    await Promise.all([worker.stop({ drainMs: 0 }), target.close()])
  })
  worker.adopt(apiOf(LOGIN, options, target))
  for (const caller of CALLERS) await client.logIn(caller)
  return {
    worker,
    samples,
    send: (pair, request = {}) => client.send(pair, request),
    received: ({ name }) => received.get(name) ?? [],
    forEach: (check) => forEach(pairs, check),
  }
}

const LOGIN: Pair = {
  name: 'login',
  plugins: ['oidc'],
  isForwarded: true,
  status: 200,
  hasCaller: true,
}

function pairOf(own: readonly PluginName[], always: readonly PluginName[]): Pair {
  const plugins: string[] = [...new Set([...own, ...always])]
  const has = (names: readonly string[]): boolean => names.some((name) => plugins.includes(name))
  if (has(NEED_CALLER) && !has(catalog().authenticators)) plugins.push('key-auth')
  return {
    name: own.join('--'),
    plugins,
    isForwarded: !has(RESPOND),
    status: has(['oauth-server', 'portal']) && !has(['reply', 'usage']) ? 404 : 200,
    hasCaller: has(catalog().authenticators),
  }
}

function apiOf(
  { name, plugins: names }: Pair,
  options: Readonly<Record<string, unknown>>,
  target: TestTarget,
  more: Partial<ApiSpec> = {},
): DefinitionInput {
  const {
    'mcp-from-openapi': tools,
    'grpc-json': rules,
    ...plugins
  }: PluginSet = Object.fromEntries(names.map((each) => [each, options[each]]))
  const spec = {
    hosts: [`${name}.pairs.test`],
    routes: [{ path: '/' }],
    upstream: targets(target.url),
  }
  // This plugin takes a route for itself, and sends requests to the others.
  const own = tools === undefined ? [] : [{ path: '/mcp', plugins: { 'mcp-from-openapi': tools } }]
  // This one needs a gRPC target. grpc-json.test.ts sends requests to its route.
  const rest = rules === undefined ? [] : [{ path: '/v1/books', plugins: { 'grpc-json': rules } }]
  const routes = [...(more.routes ?? spec.routes), ...own, ...rest]
  return {
    kind: 'Api',
    name,
    spec: { ...spec, ...more, routes, plugins: { ...plugins, ...more.plugins } },
  }
}

async function receive(request: IncomingMessage): Promise<Received> {
  const { method = '', url = '', headers } = request
  return { method, url, headers, body: await readBody(request) }
}

/** Cheaper than `text` of node:stream/consumers, which matters for 100,000 messages. */
function readBody(message: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = []
  return new Promise((resolve, reject) => {
    message.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject)
    message.on('end', () => resolve(Buffer.concat(chunks).toString()))
  })
}

/** Responds with the request as JSON. */
export function echo(request: Received, response: ServerResponse): void {
  response.setHeader('content-type', 'application/json').end(JSON.stringify(request))
}

async function forEach(
  pairs: readonly Pair[],
  check: (pair: Pair) => Promise<void>,
): Promise<void> {
  const failures: string[] = []
  const left = pairs.values()
  const work = async (): Promise<void> => {
    for (const pair of left) {
      await check(pair).catch((error: unknown) => failures.push(`${pair.name}: ${String(error)}`))
    }
  }
  await Promise.all(Array.from({ length: PAIRS_AT_ONCE }, work))
  expect(failures.slice(0, 20), `${failures.length} of ${pairs.length} pairs failed`).toEqual([])
}

/** Keeps the connections and the session cookie of each caller. */
class Client {
  readonly #port: number
  readonly #samples: Samples
  readonly #agents = new Map<KeyPair | false, Agent>()
  readonly #cookies = new Map<Caller, string>()

  constructor(worker: OneWorker, samples: Samples) {
    this.#port = worker.httpsPort ?? 0
    this.#samples = samples
  }

  async send(pair: Pair, request: TestRequest): Promise<TestResponse> {
    const { caller = 'ada', method, path, body } = { ...GET, ...request }
    const headers: Record<string, string> = { host: `${pair.name}.pairs.test` }
    for (const name of pair.plugins) {
      if (caller === null && catalog().authenticators.includes(name)) continue
      Object.assign(headers, HEADERS[name]?.({ caller: caller ?? 'ada', method, path }))
    }
    const cookie = caller !== null && pair.plugins.includes('oidc') && this.#cookies.get(caller)
    const own =
      request.certificate ??
      (caller !== null && pair.plugins.includes('mtls') && this.#samples.clientCertificates[caller])
    const sent = httpsRequest({
      host: '127.0.0.1',
      port: this.#port,
      servername: 'any.pairs.test',
      agent: this.#agentFor(own),
      method,
      path,
      headers: {
        ...headers,
        ...request.headers,
        ...(cookie && { cookie: [cookie, request.headers?.['cookie'] ?? []].flat().join('; ') }),
      },
    }).end(body)
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    return {
      status: response.statusCode ?? 0,
      headers: response.headers,
      body: await readBody(response),
    }
  }

  async logIn(caller: Caller): Promise<void> {
    this.#samples.provider.habits.claims = { sub: caller }
    this.#samples.provider.habits.userInfo = { sub: caller }
    const page = { accept: 'text/html', 'sec-fetch-mode': 'navigate' }
    const first = await this.send(LOGIN, { caller: null, headers: page })
    const back = await fetch(first.headers.location ?? '', { redirect: 'manual' })
    const { pathname, search } = new URL(back.headers.get('location') ?? '')
    const headers = { ...page, cookie: cookiesOf(first) }
    const last = await this.send(LOGIN, { caller: null, path: pathname + search, headers })
    if (last.status >= 400) throw new Error(`${caller} cannot log in: ${last.body}`)
    this.#cookies.set(caller, cookiesOf(last))
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy()
  }

  /** With certificates in the options of a request, Node would parse them for each connection. */
  #agentFor(own: KeyPair | false): Agent {
    let agent = this.#agents.get(own)
    if (agent !== undefined) return agent
    const identity = own && { cert: own.certificate, key: own.key }
    const secureContext = createSecureContext({ ca: this.#samples.trust, ...identity })
    agent = new Agent({ keepAlive: true, secureContext })
    this.#agents.set(own, agent)
    return agent
  }
}

function cookiesOf({ headers }: TestResponse): string {
  const cookies = (headers['set-cookie'] ?? []).filter((line) => !/Max-Age=0\b/.test(line))
  return cookies.map((line) => line.split(';')[0]).join('; ')
}
