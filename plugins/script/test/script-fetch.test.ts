// @module-tag slow
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { afterEach, expect, test } from 'vitest'
import { testPlugin } from 'raftway/testing'
import script from '../plugin.ts'
import { SCRIPT_FETCHES_MAX } from '../sandbox/bounds.ts'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import { workerOf } from '#sdk/testing/gateway.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { shareEngine } from './shared-engine.ts'
import { CALLS_WAITING_PER_TARGET_MAX } from '#gateway/upstream/connections/wait-queue.ts'

await shareEngine()

const upstreams = ['login']
const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** An Upstream `login` that records its requests, as `METHOD PATH HEADERS BODY`. */
async function loginServer(
  answer = '{"token":"t0ken"}',
  ready = Promise.resolve(),
): Promise<{ readonly asked: string[]; readonly upstream: DefinitionInput }> {
  const asked: string[] = []
  const target = await startTarget((request, response) => {
    void respond(request, response)
  })
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url, headers } = request
    asked.push(`${method} ${url} ${JSON.stringify(headers)} ${await text(request)}`)
    await ready
    response.writeHead(200, { 'X-From': 'login' }).end(answer)
  }
  closing.push(() => target.close())
  const spec = { targets: [{ url: target.url }] }
  return { asked, upstream: { kind: 'Upstream', name: 'login', spec } }
}

function secret(value: string, hosts?: readonly string[]): DefinitionInput {
  return { kind: 'Secret', name: 'client', spec: { value, ...(hosts && { hosts: [...hosts] }) } }
}

test('a script calls an Upstream by name, with a Secret that it never sees', async () => {
  const login = await loginServer()
  const source = `
    async function request(request) {
      console.log('the secret is', secret('client'), btoa(secret('client')))
      const response = await fetch('http://login/token?for=a b', {
        method: 'POST',
        headers: { Authorization: 'Basic ' + btoa('gateway:' + secret('client')) },
        body: { client_secret: secret('client') },
      })
      const { token } = await response.json()
      request.headers.set('Authorization', 'Bearer ' + token + ' ' + response.headers.get('x-from'))
    }`
  await using gateway = await testPlugin(
    script,
    { source, upstreams },
    { definitions: [login.upstream, secret('s3"cret')] },
  )
  expect((await gateway.get()).status).toBe(200)
  const [asked] = login.asked
  expect(asked).toMatch(/^POST \/token\?for=a%20b /)
  expect(asked).toContain(`"authorization":"Basic ${btoa('gateway:s3"cret')}"`)
  expect(asked).toContain(' {"client_secret":"s3\\"cret"}')
  expect(gateway.target.requests[0]?.raw).toContain('Authorization: Bearer t0ken login\r\n')
  expect(JSON.stringify(gateway.logs)).toContain(
    'the secret is {{secret.client}} {{secret.client}}',
  )
})

test('a request that a full queue refuses does not count against the health of the target', async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>()
  const slow = await startTarget((_request, response) => void released.then(() => response.end()))
  closing.push(() => slow.close())
  const spec = { targets: [{ url: slow.url }], keepAlive: { connectionsMax: 1 } }
  const source = `
    async function request() {
      const calls = Array.from({ length: ${SCRIPT_FETCHES_MAX} }, () => fetch('http://slow/'))
      return Promise.all(calls).then(() => ({ status: 204 }), (error) => ({ status: 503, body: error.message }))
    }`
  const definitions = [{ kind: 'Upstream', name: 'slow', spec }] as const
  await using gateway = await testPlugin(script, { source, upstreams: ['slow'] }, { definitions })
  // One call gets the connection, the queue fills, and the last few calls are refused.
  const length = Math.ceil((CALLS_WAITING_PER_TARGET_MAX + 2) / SCRIPT_FETCHES_MAX)
  const bodies = Array.from({ length }, async () => (await gateway.fetch('/')).text())
  expect(await Promise.race(bodies)).toBe('fetch: UPSTREAM_BUSY')
  const targets = reportUpstreams(workerOf(gateway).upstreams.all(), 0).flatMap(
    (each) => each.targets,
  )
  expect(targets.find(({ url }) => url === slow.url)).toMatchObject({ failures: 0 })
  release()
  await Promise.all(bodies)
})

test('several requests, concurrently and sequentially', async () => {
  const login = await loginServer()
  const source = `
    async function request(request) {
      const both = await Promise.all(['a', 'b'].map((id) => fetch('http://login/' + id)))
      const last = await fetch('http://login/c')
      request.headers.set('X-All', [...both, last].map(({ status }) => status).join())
    }`
  await using gateway = await testPlugin(
    script,
    { source, upstreams },
    { definitions: [login.upstream] },
  )
  await gateway.get()
  expect(gateway.target.requests[0]?.raw).toContain('X-All: 200,200,200\r\n')
  expect(login.asked.map((line) => line.slice(5, 6)).toSorted()).toEqual(['a', 'b', 'c'])
})

test('a failed fetch is an error that the script can catch', async () => {
  const login = await loginServer('x'.repeat(2_000_000))
  const urls = {
    'http://elsewhere/': 'may not call "elsewhere": add this Upstream to the option `upstreams`',
    'http://127.0.0.1:80/': 'may not call "127.0.0.1:80"',
    'login/token': 'is not a URL',
    'http://login/': 'larger than',
  }
  const source = `
    async function request({ path }) {
      try { await fetch(${JSON.stringify(Object.keys(urls))}[path.slice(1)]) }
      catch (error) { return { body: error.message } }
    }`
  await using gateway = await testPlugin(
    script,
    { source, upstreams },
    { definitions: [login.upstream] },
  )
  for (const [at, reason] of Object.values(urls).entries()) {
    expect((await gateway.send(`GET /${at} HTTP/1.1\r\n`)).body).toContain(reason)
  }
})

test('a script cannot call an Upstream that it does not list', async () => {
  const login = await loginServer()
  const source = `
    async function request() {
      try { await fetch('http://login/') }
      catch (error) { return { body: error.message } }
    }`
  await using gateway = await testPlugin(script, { source }, { definitions: [login.upstream] })
  expect((await gateway.send('GET / HTTP/1.1\r\n')).body).toContain('may not call "login"')
  expect(login.asked).toEqual([])
})

test('a Secret reaches only its hosts, and never a client', async () => {
  const login = await loginServer()
  const uses = {
    header: `request.headers.set('X-Key', secret('client'))`,
    fetch: `await fetch('http://login/', { headers: { 'X-Key': secret('client') } })`,
    path: `request.path = '/' + secret('client')`,
    reply: `return { body: 'it is ' + secret('client') }`,
    computed: `secret('cli' + 'ent')`,
    host: `try { await fetch('http://' + secret('client')) } catch (error) { return { body: error.message + secret('client') } }`,
  }
  for (const [name, use] of Object.entries(uses)) {
    const source = `async function request(request) { ${use} }`
    await using gateway = await testPlugin(
      script,
      { source, upstreams },
      { definitions: [login.upstream, secret('s3cret', ['https://elsewhere.example'])] },
    )
    const { code, body } = await gateway.get()
    expect([name, code]).toEqual([name, 'SCRIPT_FAILED'])
    expect(body).not.toContain('s3cret')
    expect([...gateway.target.requests.map(({ raw }) => raw), ...login.asked].join()).not.toContain(
      's3cret',
    )
    expect(JSON.stringify([gateway.warnings, gateway.logs])).not.toContain('s3cret')
  }
})

test('a call that waits for a response survives the end of its thread', async () => {
  const { promise: ready, resolve } = Promise.withResolvers<void>()
  const login = await loginServer('ok', ready)
  const source = `
    async function request({ path, headers }) {
      if (path === '/stuck') new Array(2 ** 32 - 1).join('')
      headers.set('X-Said', await (await fetch('http://login/', { method: 'POST' })).text())
    }`
  await using gateway = await testPlugin(
    script,
    { source, upstreams },
    { definitions: [login.upstream] },
  )
  const waiting = gateway.get()
  await expect.poll(() => login.asked.length).toBe(1)
  expect((await gateway.send('GET /stuck HTTP/1.1\r\n')).code).toBe('SCRIPT_FAILED')
  resolve()
  expect((await waiting).status).toBe(200)
  expect(gateway.target.requests[0]?.raw).toContain('X-Said: ok\r\n')
  expect(login.asked).toHaveLength(1)
})

test('no error reveals a Secret to a script', async () => {
  const login = await loginServer()
  const source = `
    async function request() {
      const key = secret('client')
      const tries = [
        () => fetch('http://' + key + '/'), () => fetch(key), () => fetch('ftp://login/' + key),
        () => fetch('http://login/', { method: key }), () => fetch('http://login/', { headers: { [key]: 'a' } }),
        () => hmac(key, 'a', 'b'), () => hash('md5', 'a', key), () => secret(key), () => JSON.parse(key),
        () => new RegExp('(' + key), () => null[key], () => { throw new Error(key) },
      ]
      const said = []
      for (const attempt of tries) {
        try { said.push(String(await attempt())) } catch (error) { said.push(error.message + error.stack) }
      }
      return { body: said.join('|').replaceAll(/secret-[0-9a-f]+-/g, 'hidden') }
    }`
  await using gateway = await testPlugin(
    script,
    { source, upstreams },
    { definitions: [login.upstream, secret('s3cret')] },
  )
  const { status, body } = await gateway.get()
  expect([status, body.split('|').length]).toEqual([200, 12])
  expect(decodeURIComponent(body.replaceAll('%', '%25'))).not.toContain('s3cret')
})
