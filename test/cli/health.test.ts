import { createServer, type Server } from 'node:http'
import { createServer as createTcpServer } from 'node:net'
import { once } from 'node:events'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { CommandBench } from './command-bench.ts'
import { raftway } from './terminal.ts'

let node: CommandBench
const servers: { close(): unknown }[] = []

beforeAll(async () => {
  node = await CommandBench.open()
})

afterEach(() => {
  for (const server of servers.splice(0)) server.close()
})

afterAll(async () => {
  await node.close()
})

async function listening(server: Server | ReturnType<typeof createTcpServer>): Promise<string> {
  servers.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = server.address()
  return `127.0.0.1:${typeof address === 'object' ? address?.port : ''}`
}

/** Something that responds to every request like this. */
function responding(status: number, body: string): Promise<string> {
  return listening(createServer((_request, response) => response.writeHead(status).end(body)))
}

test('a node that works is up and ready', async () => {
  expect(await raftway(['server', 'health', node.url])).toEqual({ exit: 0, out: 'up\n', said: '' })
  const ready = await raftway(['server', 'health', node.url, '--ready', '-o', 'json'])
  expect(ready.exit).toBe(0)
  expect(JSON.parse(ready.out)).toEqual({ url: node.url, healthy: true, reason: 'ready' })
})

test.each([
  ['{"status":"not ready","reason":"no leader is known"}', 'no leader is known'],
  ['{"error":{"code":"NO_CONFIG","message":"no config is applied"}}', 'no config is applied'],
  ['null', 'HTTP status 503'],
  ['<html>', 'HTTP status 503'],
])('one that responds with 503 and %s is not ready: exit 6', async (body, reason) => {
  const place = await responding(503, body)
  const { exit, out, said } = await raftway(['server', 'health', '--ready', place])
  expect({ exit, out, said }).toEqual({ exit: 6, out: '', said: `http://${place}: ${reason}` })
})

test('a closed port, a timeout and the wrong scheme get different errors: exit 6', async () => {
  const closed = await raftway(['server', 'health', '127.0.0.1:1'])
  expect(closed).toMatchObject({ exit: 6, said: expect.stringContaining('ECONNREFUSED') })
  const silent = await listening(createTcpServer())
  const waited = await raftway(['server', 'health', silent, '--timeout', '50ms'])
  expect(waited).toMatchObject({ exit: 6, said: expect.stringContaining('within 50 ms') })
  const plain = await raftway(['server', 'health', node.url.replace('http:', 'https:')])
  expect(plain).toMatchObject({ exit: 6, said: expect.stringContaining('with http://') })
})

test.each([[['a:1,b:2']], [['127.0.0.1:1', '--timeout', '0s']], [['ftp://x']]])(
  'raftway server health %j is a usage error',
  async (args) => {
    const { exit, said } = await raftway(['server', 'health', ...args])
    expect(exit).toBe(2)
    expect(said).not.toContain('--control')
  },
)
