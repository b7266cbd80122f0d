/**
 * Goal: no web page can read the status port. Method: the real port, with the Host fields that a browser would send.
 */
import { hostname, networkInterfaces } from 'node:os'
import { afterEach, expect, test } from 'vitest'
import { StatusServer } from '#gateway/process/status-server.ts'
import { OwnHosts } from '#shared/addresses/own-hosts.ts'
import { sendRaw } from '../support/raw-client.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0)) await close()
})

async function startStatus(...given: readonly string[]): Promise<number> {
  const told = { secret: 'of the gateway' }
  const server = new StatusServer({
    unready: () => null,
    workers: { isStuck: false, isResponding: async () => true },
    status: async () => told,
    metrics: async () => JSON.stringify(told),
    targets: async () => told,
    hosts: new OwnHosts({ hostname, networkInterfaces }, given),
  })
  closing.push(() => server.close())
  return server.listen({ host: '127.0.0.1', port: 0 })
}

function ask(port: number, path: string, host: string): Promise<string> {
  return sendRaw(port, `GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`)
}

test.each(['/status', '/metrics', '/targets', '/else'])(
  'a page whose host name resolves to this machine cannot read %s',
  async (path) => {
    const port = await startStatus()
    const answer = await ask(port, path, `rebound.example:${port}`)
    expect(answer).toMatch(/^HTTP\/1\.1 421 /)
    expect(answer).toContain('start it with --status-hosts rebound.example')
    expect(answer).not.toContain('of the gateway')
  },
)

test('the port accepts its own addresses and names, and configured ones', async () => {
  const port = await startStatus('prometheus.example', '*.internal')
  const hosts = ['127.0.0.1', 'localhost', hostname(), 'prometheus.example', 'gw1.internal']
  for (const host of hosts) {
    expect(await ask(port, '/metrics', `${host}:${port}`)).toMatch(/^HTTP\/1\.1 200 /)
  }
})

test('health checks work with any host name, and so do requests without Host', async () => {
  const port = await startStatus()
  for (const path of ['/healthz', '/readyz']) {
    expect(await ask(port, path, 'balancer.example')).toMatch(/^HTTP\/1\.1 200 /)
  }
  expect(await sendRaw(port, 'GET /status HTTP/1.0\r\n\r\n')).toMatch(/^HTTP\/1\.1 200 /)
})
