// Goal: targets on Unix sockets work like others, but only below the folders of --allow-sockets. Method: a whole gateway, and
// servers on sockets in a temporary folder.
// @module-tag slow
import { once } from 'node:events'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import { connect, createServer as createTcpServer, type Server } from 'node:net'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { startGateway } from '#gateway/main.ts'
import { maySendTo } from '#shared/definitions/secrets/secret-hosts.ts'
import { upstreamSpecSchema } from '#shared/definitions/upstreams/upstream.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '#test/free-port.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'
import { api, targets } from '../../support/definitions.ts'

async function listen<T extends Server>(server: T, path: string): Promise<T> {
  await mkdir(dirname(path), { recursive: true })
  await once(server.listen(path), 'listening')
  onTestFinished(() => void server.close())
  return server
}

const hello = () => createServer(({ headers }, response) => response.end(`hello ${headers.host}`))

async function gatewayIn(root: string, definitions: readonly object[], network: object) {
  const definitionSource = join(root, 'apis.json')
  await writeFile(definitionSource, JSON.stringify(definitions))
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const options = { name: 'gw1', dataDir: join(root, 'open/data'), workers: 1, ...ports }
  const gateway = await startGateway(
    { ...options, controlUrls: [], definitionSource, network },
    SILENT,
  )
  onTestFinished(() => gateway.stop())
  const get = async (path: string): Promise<string> => {
    const body = await (await fetch(`http://127.0.0.1:${gateway.httpPort}${path}`)).text()
    return /UPSTREAM_\w+|hello/.exec(body)?.[0] ?? body
  }
  return { gateway, get }
}

test('a socket serves HTTP/1.1, HTTP/2, WebSockets, health checks and Streams', async () => {
  const root = temporaryFolder()
  const [one, two] = [`unix:${root}/open/1.sock`, `unix://${root}/open/2.sock`]
  const server = await listen(hello(), `${root}/open/1.sock`)
  new WebSocketServer({ server }).on('connection', (socket) => socket.send('hi'))
  await listen(
    createHttp2Server((_request, response) => response.end('hello')),
    `${root}/open/2.sock`,
  )
  const checked = (type: 'http' | 'tcp') => ({
    ...targets(one, `unix:${root}/open/gone.sock`),
    health: { active: { type, interval: '50ms' } },
  })
  const port = await freePort()
  const { gateway, get } = await gatewayIn(
    root,
    [
      api('one', '/one', one),
      api('two', '/two', { ...targets(two), protocol: 'http2' }),
      api('http', '/http', checked('http')),
      api('tcp', '/tcp', checked('tcp')),
      { kind: 'Stream', name: 'raw', spec: { port, upstream: one } },
    ],
    { allowSockets: [`${root}/open`], streamPorts: [String(port)] },
  )
  expect([await get('/one'), await get('/two')]).toEqual(['hello', 'hello'])
  const socket = new WebSocket(`ws://127.0.0.1:${gateway.httpPort}/one`)
  expect(String((await once(socket, 'message'))[0])).toBe('hi')
  socket.terminate()
  const streamed = await fetch(`http://127.0.0.1:${port}`, { headers: { connection: 'close' } })
  expect(await streamed.text()).toMatch(/^hello/)
  const report = await until(async () => {
    const text = await (await fetch(`http://127.0.0.1:${gateway.statusPort}/targets`)).text()
    const failures = text.match(/(?<="lastCheck":\{[^}]*"failure":)[^,}]+/g) ?? []
    return failures.length === 4 && failures
  })
  expect(report).toEqual(['null', '"ENOENT"', 'null', '"ENOENT"'])
})

const PATHS = {
  'open/a/app.sock': 'hello',
  'open/a/current.sock': 'hello',
  'open/a/missing.sock': 'UPSTREAM_UNREACHABLE',
  'open-not/app.sock': 'UPSTREAM_DENIED',
  'open-not/missing.sock': 'UPSTREAM_DENIED',
  'open/outside.sock': 'UPSTREAM_DENIED',
  'open/outside/app.sock': 'UPSTREAM_DENIED',
  'open/b/other-team.sock': 'UPSTREAM_DENIED',
  'open/b/other-team/app.sock': 'UPSTREAM_DENIED',
  'open/data/own.sock': 'UPSTREAM_DENIED',
  'open/own.sock': 'UPSTREAM_DENIED',
  'open/other-gateway/reload.sock': 'UPSTREAM_DENIED',
}

test('a Stream to a socket closes it when its client resets the connection', async () => {
  const root = temporaryFolder()
  const server = await listen(
    createTcpServer((socket) => socket.pipe(socket)),
    `${root}/open/1.sock`,
  )
  const port = await freePort()
  const stream = {
    kind: 'Stream',
    name: 'echo',
    spec: { port, upstream: targets(`unix:${root}/open/1.sock`) },
  }
  await gatewayIn(root, [stream], { allowSockets: [`${root}/open`], streamPorts: [String(port)] })
  const accepted = once(server, 'connection')
  const client = connect(port, '127.0.0.1')
  client.write('hello')
  await once(client, 'data')
  const [socket] = await accepted
  const closed = once(socket, 'close')
  client.resetAndDestroy()
  await expect(closed).resolves.toBeDefined()
})

test.each(['open', 'alias', null])('sockets are reached only as allowed: %s', async (folder) => {
  const root = temporaryFolder()
  for (const path of ['open/a/app', 'open-not/app', 'open/data/own', 'open/other-gateway/reload'])
    await listen(hello(), `${root}/${path}.sock`)
  await mkdir(`${root}/open/b`)
  for (const [link, to] of Object.entries({
    alias: 'open',
    'open/a/current.sock': 'app.sock',
    'open/outside.sock': '../open-not/app.sock',
    'open/outside': '../open-not',
    'open/b/other-team.sock': '../a/app.sock',
    'open/b/other-team': '../a',
    'open/own.sock': 'data/own.sock',
  }))
    await symlink(to, join(root, link))
  const paths = Object.keys(PATHS)
  const { get } = await gatewayIn(
    root,
    paths.map((path, at) => api(`a${at}`, `/${at}`, targets(`unix:${root}/${path}`))),
    { allowFiles: [root], ...(folder !== null && { allowSockets: [join(root, folder)] }) },
  )
  for (const [at, [path, outcome]] of Object.entries(PATHS).entries())
    expect([path, await get(`/${at}`)]).toEqual([path, folder ? outcome : 'UPSTREAM_DENIED'])
})

test.each([
  'unix:app.sock',
  'unix:@abstract',
  'unix://host',
  'unix:/run/../app.sock',
  'unix:/run/./app.sock',
  'unix:/run/%2e%2e/app.sock',
  'unix:/run/app.sock:/path',
  'unix:/run/a\0',
  'unix:/run/',
])('%j is not a target', (url) => {
  expect(upstreamSpecSchema().safeParse(targets(url)).error?.message).toContain(
    'unix:/run/app.sock',
  )
})

test('a health check of a socket cannot have a port', () => {
  const spec = { ...targets('unix:/run/a.sock'), health: { active: { port: 80 } } }
  expect(upstreamSpecSchema().safeParse(spec).error?.issues[0]?.path).toContain('port')
})

test('a Secret with hosts reaches only the sockets that it lists', () => {
  const url = 'unix:/run/a.sock'
  expect(maySendTo(['unix:///run/a.sock'], url, ['localhost'])).toBe(true)
  expect(maySendTo([url], url, ['chosen.example'])).toBe(false)
  expect(maySendTo(['http://localhost', 'unix:/run/b.sock'], url)).toBe(false)
  expect(maySendTo([url], 'http://localhost')).toBe(false)
})
