// Goal: Google's and Connect's clients work in Chromium from another origin, and can read the errors of the gateway. Method: the real
// clients in a page, and a server of @grpc/grpc-js.
import { dirname, join } from 'node:path'
import {
  Server,
  ServerCredentials,
  type sendUnaryData,
  type ServerWritableStream,
} from '@grpc/grpc-js'
import { chromium, type Page } from 'playwright-core'
import { build } from 'rolldown'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { api, consumer, targets, testGateway, withKey } from 'raftway/testing'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { deadUrl, startTarget } from '#test/gateway/support/target.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { BINARY, framed, grpcTarget, respond, webGateway } from '#test/gateway/support/grpc-web.ts'

const WEB_CLIENTS = ['google-text', 'google-binary', 'connect-grpc-web']
const KEY = { 'x-api-key': 'k' }

type Result = {
  readonly messages: readonly string[]
  readonly code: number
  readonly message: string
}

/** A google.protobuf.StringValue of less than 128 bytes. */
const encode = (text: string): Buffer => Buffer.from([10, text.length, ...Buffer.from(text)])
const decode = (bytes: Buffer): string => String(bytes.subarray(2))

async function startEcho(): Promise<UpstreamSpec> {
  const server = new Server()
  const say = ({ request }: { readonly request: string }, answer: sendUnaryData<string>): void =>
    request === 'fail'
      ? answer({ code: 5, details: 'no such thing: 50 % é' })
      : answer(null, request)
  const spread = (call: ServerWritableStream<string, string>): void => {
    for (const part of call.request.split('+')) call.write(part)
    if (call.request.endsWith('fail')) call.emit('error', { code: 9, details: 'too late' })
    else call.end()
  }
  server.register('/test.Echo/Say', say, encode, decode, 'unary')
  server.register('/test.Echo/Spread', spread, encode, decode, 'serverStream')
  onTestFinished(() => server.forceShutdown())
  const port = await new Promise((resolve) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_error, bound) =>
      resolve(bound),
    )
  })
  return { ...targets(`http://127.0.0.1:${String(port)}`), protocol: 'http2' }
}

describe('in Chromium', needs('chromium', 'grpc-web-clients'), () => {
  let page: Page
  let origin: string

  beforeAll(async () => {
    const { output } = await build({
      input: join(import.meta.dirname, 'browser-page.js'),
      resolve: { modules: [join(dirname(pathOf('grpc-web-clients')), 'node_modules')] },
      output: { format: 'iife' },
      write: false,
    })
    const site = await startTarget((_request, response) => response.end())
    const browser = await chromium.launch({ executablePath: pathOf('chromium') })
    page = await browser.newPage({ ignoreHTTPSErrors: true })
    origin = site.url
    await page.goto(origin)
    await page.addScriptTag({ content: output[0].code })
    return () => Promise.all([browser.close(), site.close()])
  })

  const call = (client: string, url: string, method: string, more: object = {}): Promise<Result> =>
    page.evaluate(
      `callEcho(...${JSON.stringify([client, { url, method, text: 'a', headers: KEY, ...more }])})`,
    )

  describe.each(WEB_CLIENTS)('%s', (client) => {
    test.each(['HTTP/1.1', 'HTTP/2'])(
      'makes unary calls and reads streams over %s',
      async (protocol) => {
        const spec = await (await TestAuthority.make('web')).issue(['localhost'])
        const worker = await testGateway({
          definitions: [
            { kind: 'Certificate', name: 'web', spec },
            api('a', '/', await startEcho(), {
              plugins: { 'grpc-web': {}, 'key-auth': {}, cors: { origins: [origin] } },
            }),
            consumer('ada', withKey('k')),
          ],
          options: { https: '127.0.0.1:0' },
          clock: Date.now,
        })
        onTestFinished(() => worker.stop({ drainMs: 0 }))
        const url = protocol === 'HTTP/2' ? `https://localhost:${worker.httpsPort}` : worker.url
        const results = [
          await call(client, url, 'Say'),
          await call(client, url, 'Say', { text: 'fail' }),
          await call(client, url, 'Spread', { text: 'a+bb+ccc' }),
          await call(client, url, 'Spread', { text: 'a+fail' }),
          await call(client, url, 'Say', { headers: {} }),
        ]
        expect(results).toEqual([
          { messages: ['a'], code: 0, message: '' },
          { messages: [], code: 5, message: 'no such thing: 50 % é' },
          { messages: ['a', 'bb', 'ccc'], code: 0, message: '' },
          { messages: ['a', 'fail'], code: 9, message: 'too late' },
          { messages: [], code: 16, message: expect.stringMatching(/^[A-Z_]+: \w/) },
        ])
        expect(new Set(worker.records().map((record) => record.protocol))).toEqual(
          new Set([protocol]),
        )
      },
    )

    test('reports a target that dies, between messages or within one', async () => {
      const { upstream } = await grpcTarget((stream, headers) => {
        respond(stream)
        const sent = framed(encode('a')).subarray(0, Number(headers['x-bytes']))
        stream.write(sent, () => stream.session?.ping(() => stream.session?.destroy()))
      })
      const { url } = await webGateway(upstream, { plugins: { cors: { origins: [origin] } } })
      const cutAt = (bytes: number) =>
        call(client, url, 'Spread', { headers: { 'x-bytes': `${bytes}` } })
      expect(await cutAt(8)).toMatchObject({ messages: ['a'], code: 14 })
      expect((await cutAt(7)).code).toBeGreaterThan(0)
    })

    test('can call only from the origins of cors', async () => {
      const upstream = await startEcho()
      const codeWith = async (allowed: string): Promise<number> => {
        const cors = { origins: [allowed], headers: ['X-Api-Key'], exposedOnly: true }
        const { url } = await webGateway(upstream, { plugins: { cors } })
        return (await call(client, url, 'Say', { text: 'fail' })).code
      }
      expect(await codeWith(origin)).toBe(5)
      expect([2, 14]).toContain(await codeWith('https://other.example.com'))
    })
  })

  test('without cors, a page of another origin cannot call', async () => {
    const target = await grpcTarget()
    const { url } = await webGateway(target.upstream)
    await page.context().addCookies([{ name: 'session', value: 'secret', url }])
    const post = (type: string, credentials: string): Promise<boolean> => {
      const init = { method: 'POST', headers: { 'content-type': type }, body: '', credentials }
      return page.evaluate(`fetch('${url}', ${JSON.stringify(init)}).then(() => true, () => false)`)
    }
    expect(await post(BINARY, 'omit')).toBe(false)
    expect(await post(BINARY, 'include')).toBe(false)
    expect(await post('application/json', 'include')).toBe(false)
    expect(await post('application/json', 'omit')).toBe(false)
    expect(target.requests.filter((each) => each[':method'] !== 'OPTIONS')).toEqual([])
  })

  test.each([...WEB_CLIENTS, 'connect'])(
    '%s reads the errors of a gateway without the plugin',
    async (client) => {
      const { upstream: silent } = await grpcTarget(() => {})
      const limits = [{ name: 'one', limit: 1, window: '1d' }]
      const cases: readonly (readonly [code: number, start: string, spec: Partial<ApiSpec>])[] = [
        [16, 'API_KEY_', { plugins: { 'key-auth': {} } }],
        [7, 'ACCESS_DENIED', { plugins: { 'ip-deny': { networks: ['127.0.0.0/8'] } } }],
        [8, 'OVER_RATE_LIMIT', { plugins: { 'rate-limit': { limits } } }],
        [8, 'BODY_TOO_LARGE', { plugins: { 'size-limit': { bytes: 1 } } }],
        [14, 'UPSTREAM_UNREACHABLE', {}],
        [4, 'UPSTREAM_TIMEOUT', { upstream: { ...silent, timeouts: { firstByte: '20ms' } } }],
      ]
      for (const [code, start, spec] of cases) {
        const plugins = { ...spec.plugins, 'grpc-web': false as const, cors: { origins: [origin] } }
        const { url } = await webGateway(targets(await deadUrl()), { ...spec, plugins })
        // Uses up the rate limit.
        await call(client, url, 'Say')
        const hasGet = client === 'connect' && start !== 'BODY_TOO_LARGE'
        for (const method of ['Say', 'Spread', ...(hasGet ? ['Get'] : [])]) {
          const message = expect.stringMatching(`^${start}\\w*: \\w`)
          expect(await call(client, url, method, { headers: {} })).toEqual({
            messages: [],
            code,
            message,
          })
        }
      }
    },
  )
})
