// Goal: the first command that a newcomer tries works immediately, or reports what is wrong.
// @module-tag slow
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { freePort } from '../free-port.ts'
import { raftway, type Ran } from './terminal.ts'

const target = createServer((request, response) => {
  response.end(`${request.url} for ${request.headers.host}`)
})
let port = 0

beforeAll(async () => {
  target.listen(0, '127.0.0.1')
  await once(target, 'listening')
  port = (target.address() as AddressInfo).port
})

afterAll(() => void target.close())

/** Runs the command until `use` is done with its URL. */
async function proxied(argv: readonly string[], use: (url: string) => Promise<void>): Promise<Ran> {
  const stop = new AbortController()
  const up = Promise.withResolvers<string>()
  const ran = raftway(['proxy', '--log-level', 'error', ...argv], {
    stop: stop.signal,
    onOut: (text) => up.resolve(/http:[^\s"]+/.exec(text)?.[0] ?? text),
  })
  void ran.then(({ said }) => up.reject(new Error(said)))
  await up.promise.then(use).finally(() => stop.abort())
  return ran
}

test('serves a target on loopback, and shows the next steps', async () => {
  const ran = await proxied(['0', `http://localhost:${port}`], async (url) => {
    expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/$/)
    const response = await fetch(`${url}a/b?c=1`)
    expect(await response.text()).toBe(`/a/b?c=1 for ${new URL(url).host}`)
  })
  expect(ran).toMatchObject({ exit: 0, said: '' })
  const [, yaml = ''] = /^(kind: Api\n[^]*?)\n\n/m.exec(ran.out) ?? []
  expect(parseDefinition(parse(yaml))).toMatchObject({ ok: true })
  expect(ran.out).toMatch(/gateway start --definitions api\.yaml --http 127\.0\.0\.1:\d+\n$/)
})

test('a target may be just a port, or have a path', async () => {
  await proxied(['0', `${port}`], async (url) => {
    expect(await (await fetch(`${url}a`)).text()).toMatch(/^\/a for/)
  })
  await proxied(['0', `127.0.0.1:${port}/docs`], async (url) => {
    expect(await (await fetch(`${url}a`)).text()).toMatch(/^\/docs\/a for/)
  })
})

test('reports that the target is down, and serves it once it is up', async () => {
  const later = createServer((_request, response) => void response.end('up'))
  const free = await freePort()
  const ran = await proxied(['0', `localhost:${free}`], async (url) => {
    expect((await fetch(url)).status).toBe(502)
    later.listen(free, '127.0.0.1')
    await once(later, 'listening')
    expect(await (await fetch(url)).text()).toBe('up')
  })
  later.close()
  expect(ran.said).toBe(
    `localhost:${free} is not accepting connections yet. Until it does, requests get 502.`,
  )
})

test('prints machine-readable JSON', async () => {
  const { out } = await proxied(['-o', 'json', '0', `http://localhost:${port}`], async () => {})
  expect(JSON.parse(out)).toEqual({
    url: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+\/$/),
    target: `http://localhost:${port}/`,
  })
})

test('a port in use is reported with a suggested fix', async () => {
  const { exit, said } = await raftway(['proxy', `${port}`, 'http://localhost:1'])
  expect(exit).toBe(1)
  expect(said).toMatch(`127.0.0.1:${port}`)
  expect(said).toMatch('another process is using it. Stop that process, or choose another port')
})

test.for([
  [['8080'], 'an argument is missing: raftway proxy <port> <target>'],
  [
    ['http://localhost:3000', '8080'],
    'the port comes first: raftway proxy 8080 http://localhost:3000',
  ],
  [['8080', 'ftp://localhost'], 'the target must be a URL such as http://localhost:3000'],
  [['8080', 'http://u:p@localhost'], 'the target must be a URL'],
  [['99999', '3000'], 'the port must be HOST:PORT'],
  [['8080', 'http://localhost:8080'], 'port 8080 cannot forward requests to itself'],
] as const)('refuses %j', async ([argv, reason]) => {
  const { exit, said } = await raftway(['proxy', ...argv])
  expect(exit).toBe(2)
  expect(said).toContain(reason)
})
