// @module-tag slow
import { expect, test } from 'vitest'
import { api, targets } from 'raftway/testing'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import {
  authorizations,
  clientAt,
  sdkAuthorization,
  secret,
  startGateway,
  startIssuer,
  startServer,
  type Server,
} from './support.ts'

const CREDENTIALS = {
  accessKeyId: 'AKIDEXAMPLE',
  secretAccessKey: 'the/secret+key',
  sessionToken: 'session',
}
const SECRETS = [secret('key', CREDENTIALS.secretAccessKey), secret('session', 'session\n')]

function awsFor(service: string) {
  const given = {
    accessKeyId: 'AKIDEXAMPLE',
    secretAccessKey: { secret: 'key' },
    sessionToken: { secret: 'session' },
  }
  return { aws: { service, region: 'eu-central-1', ...given } }
}

async function expectSigned({ seen, url }: Server, service: string, count: number): Promise<void> {
  expect(seen).toHaveLength(count)
  for (const request of seen) {
    expect(`http://${request.headers.host}`).toBe(url)
    expect([request.url, request.headers.authorization]).toEqual([
      request.url,
      await sdkAuthorization(request, service, CREDENTIALS),
    ])
  }
}

test.each(['execute-api', 's3'])(
  'signatures for %s equal those of the AWS SDK',
  async (service) => {
    const target = await startServer()
    const { worker } = await startGateway(
      ...SECRETS,
      api('aws', '/', targets(target.url), { plugins: { 'upstream-auth': awsFor(service) } }),
    )
    const paths = [
      '/',
      '/a//b/',
      '/model/a.b-v1:0/invoke',
      '/a%2Fb/%7e+%20%C3%A9',
      '/?b=2&a=1&a-b=3&a=0&c',
      '/?q=a+b%2B:,/=%7E%3a&=x&X-Amz-Signature=own',
    ]
    const head =
      'Host: evil.test\r\nAuthorization: own\r\nX-Amz-Date: 1\r\nX-Amz-Content-Sha256: own\r\nX-Amz-Meta-A: a   b\r\nConnection: close\r\n'
    for (const path of paths) await sendRaw(worker.port, `GET ${path} HTTP/1.1\r\n${head}\r\n`)
    await sendRaw(
      worker.port,
      `PUT /a HTTP/1.1\r\n${head}Content-Type: text/plain\r\nContent-Length: 2\r\n\r\nhi`,
    )
    await expectSigned(target, service, paths.length + 1)
    expect(target.seen.at(-3)?.url).toBe('/?b=2&a=1&a-b=3&a=0&c')
    expect(target.seen.at(-2)?.url).toBe('/?q=a%20b%2B:,/=%7E%3a&=x')
    expect(target.seen.at(-1)?.headers['x-amz-content-sha256']).toMatch(
      service === 's3' ? /^UNSIGNED-PAYLOAD$/ : /^[\da-f]{64}$/,
    )
  },
)

const SIGNATURE = `;chunk-signature=${'0'.repeat(64)}`
const SIGNED_CHUNKS = 'STREAMING-AWS4-HMAC-SHA256-PAYLOAD'
const chunks = (...parts: string[]): string =>
  parts.map((part) => `${part.length.toString(16)}${SIGNATURE}\r\n${part}\r\n`).join('')

async function startUploads(service = 's3') {
  const target = await startServer()
  const plugins = { 'upstream-auth': awsFor(service) }
  const gateway = await startGateway(...SECRETS, api('aws', '/', targets(target.url), { plugins }))
  const put = (form: string, length: number, body: string, more: object = {}) =>
    gateway.send('/bucket/key', {
      method: 'PUT',
      body,
      headers: {
        'x-amz-content-sha256': form,
        'x-amz-decoded-content-length': `${length}`,
        ...more,
      },
    })
  return { ...gateway, target, put }
}

test('an upload in signed chunks reaches S3 without its framing', async () => {
  const { target, put } = await startUploads()
  const large = 'x\r\n'.repeat(100_000)
  await put(SIGNED_CHUNKS, 5, chunks('hel', 'lo', ''), { 'content-encoding': 'aws-chunked, gzip' })
  await put('STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD', 0, chunks(''))
  await put(SIGNED_CHUNKS, large.length, chunks(large, ''), { 'content-encoding': 'aws-chunked' })
  expect(
    target.seen.map(({ body, headers }) => [
      body,
      headers['content-length'],
      headers['content-encoding'],
    ]),
  ).toEqual([
    ['hello', '5', 'gzip'],
    ['', '0', undefined],
    [large, '300000', undefined],
  ])
  expect(target.seen[0]?.headers).not.toHaveProperty('x-amz-decoded-content-length')
  await expectSigned(target, 's3', 3)
})

test('the checksum after signed chunks reaches S3, and so does the hash of a plain upload', async () => {
  const { target, put } = await startUploads()
  const trailers = `x-amz-checksum-crc32:NhCmhg==\n\r\nx-amz-trailer-signature:00\r\n\r\n`
  await put(`${SIGNED_CHUNKS}-TRAILER`, 5, `${chunks('hello')}0${SIGNATURE}\r\n${trailers}`)
  await put('a'.repeat(64), 5, 'hello')
  expect(target.seen.map(({ body, headers }) => [headers['x-amz-content-sha256'], body])).toEqual([
    [
      'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
      '5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n',
    ],
    ['a'.repeat(64), 'hello'],
  ])
})

test.each([
  ['s3', SIGNED_CHUNKS, 5, chunks('hello'), 'ends before'],
  ['s3', SIGNED_CHUNKS, 5, chunks('hello', '!', ''), 'X-Amz-Decoded-Content-Length'],
  ['s3', SIGNED_CHUNKS, 6, chunks('hello', ''), 'X-Amz-Decoded-Content-Length'],
  ['s3', SIGNED_CHUNKS, 0, chunks('hello', ''), 'X-Amz-Decoded-Content-Length'],
  ['s3', SIGNED_CHUNKS, NaN, chunks('hello', ''), 'X-Amz-Decoded-Content-Length'],
  ['s3', SIGNED_CHUNKS, 5, 'hello\r\n', 'size of a chunk'],
  ['s3', 'STREAMING-FUTURE', 5, 'hello', 'cannot be signed again'],
  ['transcribe', 'STREAMING-AWS4-HMAC-SHA256-EVENTS', 5, 'hello', 'cannot be signed again'],
  ['lambda', 'STREAMING-UNSIGNED-PAYLOAD-TRAILER', 5, 'hello', 'cannot be signed again'],
])(
  '%s never gets a whole body that cannot be converted (%#)',
  async (service, form, length, body, text) => {
    const { target, put } = await startUploads(service)
    expect(await put(form, length, body)).toEqual({
      status: 400,
      body: expect.stringContaining(text),
    })
    expect(target.seen).toEqual([])
  },
)

test('each attempt is signed for its own target, after rewrites, scripts and Secrets', async () => {
  const [failing, good] = [
    await startServer((_request, response) => response.writeHead(503).end()),
    await startServer(),
  ]
  const plugins: PluginSet = {
    'upstream-auth': awsFor('lambda'),
    headers: { request: { set: { 'X-Amz-Target': '{{secret.key}}' } } },
    script: { source: "function requestBody(request) { request.body += secret('key') }" },
  }
  const upstream = { ...targets(failing.url, good.url), retries: { attempts: 1, statuses: [503] } }
  const routes = [{ path: '/old', rewrite: { prefix: '/new' } }]
  const { send } = await startGateway(...SECRETS, api('aws', '/', upstream, { plugins, routes }))
  for (const body of ['a', 'b'])
    expect((await send('/old/x', { method: 'PUT', body })).status).toBe(200)
  expect(good.seen[0]).toMatchObject({ url: '/new/x', body: 'athe/secret+key' })
  await expectSigned(good, 'lambda', 2)
  await expectSigned(failing, 'lambda', Math.max(1, failing.seen.length))
})

test('nothing is signed for a host that the Secret or --aws-hosts does not list', async () => {
  const target = await startServer()
  const own = { 'upstream-auth': { aws: { service: 'sts', region: 'us-east-1' } } }
  const given = { 'upstream-auth': awsFor('sts') }
  const { send, reason } = await startGateway(
    ...SECRETS.slice(1),
    secret('key', 'k', { hosts: [target.url] }),
    api('own', '/own', targets(target.url), { plugins: own }),
    api(
      'host',
      '/host',
      { ...targets(target.url), hostHeader: 'sts.amazonaws.com' },
      { plugins: given },
    ),
  )
  expect([(await send('/own')).status, reason()]).toEqual([
    502,
    expect.stringContaining('--aws-hosts'),
  ])
  expect([(await send('/host')).status, reason()]).toEqual([
    502,
    expect.stringContaining('sts.amazonaws.com'),
  ])
  expect(target.seen).toEqual([])
})

const CALL = {
  method: 'POST',
  body: '{"model":"fast"}',
  headers: { authorization: 'Bearer caller', 'x-api-key': 'caller' },
}

test('when a model call fails over, each provider gets only its own credential', async () => {
  const busy = (): Promise<Server> =>
    startServer((_request, response) => response.writeHead(429).end())
  const [issuer, azure, bedrock, local] = [
    await startIssuer(),
    await busy(),
    await busy(),
    await startServer(),
  ]
  const plugins: PluginSet = {
    model: {
      providers: {
        bedrock: { upstream: 'bedrock', path: '/openai/v1' },
        local: { upstream: 'local' },
      },
      models: { fast: [{}, { provider: 'bedrock', model: 'other' }, { provider: 'local' }] },
    },
    'upstream-auth': { oauth: clientAt(issuer), upstreams: { bedrock: awsFor('bedrock') } },
  }
  const { send, clock } = await startGateway(
    ...SECRETS,
    secret('client', 's'),
    { kind: 'Upstream', name: 'bedrock', spec: targets(bedrock.url) },
    { kind: 'Upstream', name: 'local', spec: targets(local.url) },
    api('models', '/', targets(azure.url), { plugins }),
  )
  expect((await send('/v1/chat/completions', CALL)).status).toBe(200)
  // A provider without a token is skipped.
  issuer.respond = (_request, response) => response.writeHead(503).end()
  clock.nowMs += 100_000
  expect((await send('/v1/chat/completions', CALL)).status).toBe(200)
  expect(authorizations(azure)).toEqual(['Bearer token-1'])
  await expectSigned(bedrock, 'bedrock', 2)
  expect(bedrock.seen[0]).toMatchObject({
    url: '/openai/v1/chat/completions',
    body: '{"model":"other"}',
  })
  expect(JSON.stringify(local.seen)).not.toMatch(/authorization|x-amz|caller/i)
})

test('on a route without an upstream, the credential is for the only provider, and is not guessed among several', async () => {
  const target = await startServer()
  const modelsAt = (...names: string[]): DefinitionInput => {
    const providers = Object.fromEntries(names.map((upstream) => [upstream, { upstream }]))
    const model = { providers, models: { fast: names.map((provider) => ({ provider })) } }
    return {
      kind: 'Api',
      name: 'models',
      spec: { routes: [{ path: '/' }], plugins: { model, 'upstream-auth': awsFor('bedrock') } },
    }
  }
  const upstreams = ['a', 'b'].map(
    (name) => ({ kind: 'Upstream', name, spec: targets(target.url) }) as const,
  )
  const { send, worker, reason } = await startGateway(...SECRETS, ...upstreams, modelsAt('a'))
  expect((await send('/v1/chat/completions', CALL)).status).toBe(200)
  // The client must not conclude that its own key was rejected.
  target.respond = (_request, response) => response.writeHead(401).end()
  expect((await send('/v1/chat/completions', CALL)).status).toBe(502)
  worker.apply(modelsAt('a', 'b'))
  expect([(await send('/v1/chat/completions', CALL)).status, reason()]).toEqual([
    502,
    expect.stringContaining('`upstreams`'),
  ])
  await expectSigned(target, 'bedrock', 2)
})
