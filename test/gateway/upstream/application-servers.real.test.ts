// Goal: requests survive what real application servers do with their connections. Method: each server with its default settings.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { TargetGuard } from '#shared/net/target-guard.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { freePort } from '../../free-port.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { eventually, until } from '../../kit/until.ts'
import { pathOf } from '../../programs.ts'
import { needs } from '../../skips/needs.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker, startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw } from '../support/raw-client.ts'

const folder = temporaryFolder()
const SOURCES = {
  'wsgi.py': `
from flask import Flask, request
app = Flask(__name__)
stored = []
@app.route('/', methods=['GET', 'POST'])
def port(): return str(request.environ.get('REMOTE_PORT'))
@app.put('/store')
def store(): stored.append(len(request.get_data())); return ''
@app.get('/store')
def sizes(): return stored`,
  'asgi.py': `
import asyncio
from starlette.applications import Starlette
from starlette.responses import PlainTextResponse
from starlette.routing import Route
async def ok(request): await asyncio.sleep(0.5); return PlainTextResponse('ok')
async def fail(request): raise ValueError()
inner = Starlette(routes=[Route('/', ok, methods=['GET', 'POST']), Route('/fail', fail)])
async def app(scope, receive, send):
    try: await inner(scope, receive, send)
    finally: await asyncio.sleep(0.2)  # An error tracker at work.`,
  'bun.js': `
let runs = 0
Bun.serve({ port: process.argv[2], fetch: ({ url }) => url.endsWith('/slow') ? new Promise(() => runs++) : new Response(runs) })`,
}
for (const [name, text] of Object.entries(SOURCES)) writeFileSync(join(folder, name), text)

const POST = { method: 'POST', body: 'x' }

function run(program: string, args: string): void {
  const child = spawn(pathOf(program), args.split(' '), { cwd: folder, stdio: 'ignore' })
  onTestFinished(async () => {
    child.kill()
    await once(child, 'exit')
  })
}

/** Starts a server, whose arguments contain PORT, and a gateway in front of it. */
async function stage(program: string, args: string, upstream: UpstreamSpec = {}, more = {}) {
  const port = await freePort()
  run(program, args.replace('PORT', String(port)))
  const socket = await eventually(`${program} listens`, () => openRaw(port))
  socket.destroy()
  const spec = { ...targets(`http://127.0.0.1:${port}`), ...upstream }
  const gateway = await startOneWorker(api('a', '/', spec, more))
  onTestFinished(() => gateway.stop({ drainMs: 0 }))
  return { gateway, port }
}

async function ask({ url }: OneWorker, path = '/', init: RequestInit = {}): Promise<string> {
  const response = await fetch(url + path, init)
  return response.ok ? response.text() : String(response.status)
}

test('a POST after a 500 of uvicorn succeeds', needs('uvicorn'), async () => {
  const { gateway } = await stage('uvicorn', 'asgi:app --port PORT')
  expect([await ask(gateway, '/fail'), await ask(gateway, '/', POST)]).toEqual(['500', 'ok'])
})

test('connections to gunicorn are given up before its timeout', needs('gunicorn'), async () => {
  const { gateway, port } = await stage('gunicorn', 'wsgi:app --threads 2 -b 127.0.0.1:PORT')
  await ask(gateway)
  const startMs = performance.now()
  // A connection that became idle after the gateway's is closed after it.
  const later = connect(port, '127.0.0.1').resume()
  later.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n')
  await once(later, 'close')
  const timeoutMs = performance.now() - startMs
  const first = await ask(gateway, '/', POST)
  const idleAtMs = performance.now()
  await until(() => performance.now() - idleAtMs > 0.7 * timeoutMs)
  const second = await ask(gateway, '/', POST)
  expect([first, second]).toEqual([
    expect.stringMatching(/^\d{4,}$/),
    expect.stringMatching(/^\d{4,}$/),
  ])
  expect(second).not.toBe(first)
})

test('gunicorn serves on a Unix socket', needs('gunicorn'), async () => {
  const url = `unix:${folder}/app.sock`
  run('gunicorn', `wsgi:app -b ${url}`)
  const sockets = { folders: [folder], dataDir: temporaryFolder() }
  const guard = new TargetGuard({ networks: [], ownPorts: [], sockets }, () => {})
  const gateway = await startImpatientWorker({ guard }, api('a', '/', targets(url)))
  onTestFinished(() => gateway.stop())
  await until(async () => (await ask(gateway, '/store')) !== '502')
  expect(await ask(gateway, '/store')).toBe('[]\n')
})

test('a slow GET that Bun closes runs once with attempts: 0', needs('bun'), async () => {
  const { gateway } = await stage('bun', 'bun.js PORT', { retries: { attempts: 0 } })
  expect([await ask(gateway), await ask(gateway, '/slow')]).toEqual(['0', '502'])
  expect(await ask(gateway)).toBe('1')
  expect(gateway.allRecords()[1]?.reason).not.toContain('TLS')
})

test('the response of granian to HEAD over HTTP/2 is a success', needs('granian'), async () => {
  const args = '--interface asginl --http 2 --port PORT asgi:app'
  const { gateway } = await stage('granian', args, { protocol: 'http2' })
  expect(await ask(gateway, '/', { method: 'HEAD' })).toBe('')
  const record = await until(() => gateway.allRecords()[0])
  expect(record).toMatchObject({ status: 200, outcome: 'ok' })
})

test('with `buffer`, a cancelled upload does not reach Flask', needs('granian'), async () => {
  const plugins = { buffer: { bytesMax: 1_000 } }
  const { gateway } = await stage(
    'granian',
    '--interface wsgi --port PORT wsgi:app',
    {},
    { plugins },
  )
  const socket = await openRaw(gateway.port)
  socket.end('PUT /store HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nabc')
  await until(() => gateway.allRecords()[0])
  await ask(gateway, '/store', { method: 'PUT', body: 'whole' })
  expect(await ask(gateway, '/store')).toBe('[5]\n')
})
