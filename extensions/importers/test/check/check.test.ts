// @module-tag slow
/**
 * Goal: `raftway import --check` finds what the old gateway does differently, and nothing else. Method: nginx and a server of our own
 * as old gateways, in front of the same target as the trial gateway.
 */
import { writeFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startNginx } from '#test/gateway/smuggling/fronts.ts'
import { deadUrl, startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { raftway, type Ran } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const closing: (() => Promise<void>)[] = []

let folder: string
let target: TestTarget

beforeEach(async () => {
  folder = temporaryFolder()
  target = await started((request, response) => {
    const { url = '' } = request
    if (url === '/old') response.writeHead(302, { location: `http://${request.headers.host}/new` })
    else response.writeHead(url.startsWith('/cows') ? 200 : 404, { 'x-seen': url })
    response.end('ok')
  })
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function started(
  answer: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<TestTarget> {
  const server = await startTarget(answer)
  closing.push(() => server.close())
  return server
}

/** Imports a document with the target, and compares with the old gateway. */
async function checked(old: string, ...more: readonly string[]): Promise<Ran> {
  const get = { get: {} }
  const path = join(folder, 'farm.json')
  const document = {
    openapi: '3.1.0',
    info: { title: 'farm' },
    servers: [{ url: target.url }],
    paths: {
      '/cows': { ...get, post: {}, options: {} },
      '/cows/{cow}': get,
      '/old': get,
      '/sell': { post: {} },
    },
  }
  await writeFile(path, JSON.stringify(document))
  return raftway(['import', 'openapi', path, '--check', old, ...more])
}

test('an equivalent nginx shows no difference', needs('nginx'), async () => {
  const nginx = await startNginx(pathOf('nginx'), Number(new URL(target.url).port), '')
  closing.push(() => nginx.close())
  const { exit, out, said } = await checked(nginx.url)
  expect(said).toContain('not compared: farm /sell: accepts no GET, HEAD or OPTIONS\n')
  expect(said).toMatch(/\n\d requests sent to both gateways: 0 differences$/)
  expect(said).not.toContain('before')
  expect(exit).toBe(0)
  expect(out).toMatch(/^kind: Api\nname: farm\n/)
  const methods = target.requests.map(({ method }) => method)
  expect(methods.filter((method) => !['GET', 'HEAD', 'OPTIONS'].includes(method ?? ''))).toEqual([])
})

test('differences in status, headers and redirects are reported', async () => {
  const old = await started((request, response) => {
    const { url = '' } = request
    response.setHeader('x-seen', url)
    response.setHeader('x-count', target.requests.length)
    if (url === '/old') response.writeHead(302, { location: '/elsewhere' })
    else if (url === '/cows/1') response.writeHead(403)
    else if (url.startsWith('/cows')) response.writeHead(200, { 'x-farm': 'yes' })
    else response.writeHead(404)
    response.end('ok')
  })
  const { exit, said } = await checked(old.url, '--out', join(folder, 'farm.yaml'))
  expect(exit).toBe(3)
  expect(said).toContain(`GET ${old.url}/cows: x-farm: before yes, now none\n`)
  expect(said).toContain(`GET ${old.url}/cows/1: status: before 403, now 200\n`)
  expect(said).toContain(`GET ${old.url}/old: location: before /elsewhere, now ${old.url}/new\n`)
  expect(said).not.toContain('x-count')
})

test('the JSON output contains the differences and the definitions', async () => {
  const old = await started((_request, response) => void response.writeHead(404).end())
  const { exit, out } = await checked(old.url, '-o', 'json')
  expect(exit).toBe(3)
  const { check, definitions } = JSON.parse(out) as Record<string, unknown>
  expect(definitions).toHaveLength(1)
  expect(check).toMatchObject({
    differences: expect.arrayContaining([
      { api: 'farm', request: `GET ${old.url}/cows`, what: 'status', before: '404', now: '200' },
    ]),
  })
})

test('an unreachable old gateway or an invalid address is an error', async () => {
  const dead = await deadUrl()
  const gone = await checked(dead)
  expect(gone.exit).toBe(1)
  expect(gone.said).toContain(`cannot check ${dead}: no response: `)
  expect((await checked('localhost:8000/x')).exit).toBe(2)
})
