/**
 * Goal: a signature with a nonce is accepted once by a gateway, over all its workers. Method: several views of one
 * memory in this thread. Then a real gateway with real threads gets one request over many connections.
 */
import { createHmac } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { api, targets } from 'raftway/testing'
import { makeCounterMemory } from '#gateway/callers/limits/counter-memory.ts'
import { startGateway } from '#gateway/main.ts'
import { Nonces } from '../nonces.ts'
import { SILENT } from '#shared/base/logger.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const NOW = 1_790_000_000_000
const closing: (() => Promise<unknown>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

test('a nonce is accepted once by all workers, until its signature expires', () => {
  const memory = makeCounterMemory(1_024, 2, [1, 2])
  const [one, other] = [new Nonces(memory, 0), new Nonces(memory, 1)]
  const at = (nowMs: number): { forMs: number; nowMs: number } => ({ forMs: 361_000, nowMs })
  expect(one.consume('ada', 'n', at(NOW))).toBe('taken')
  expect(other.consume('ada', 'n', at(NOW))).toBe('used')
  expect(other.consume('ada', 'n', at(NOW + 360_000))).toBe('used')
  expect(other.consume('bob', 'n', at(NOW))).toBe('taken')
  // The boundary between key id and nonce matters.
  expect(other.consume('ad', 'an', at(NOW))).toBe('taken')
  expect(other.consume('ada', 'n', at(NOW + 361_000))).toBe('taken')
  expect(one.consume('ada', 'n', at(NOW + 361_000))).toBe('used')
})

test('when the table is full, no nonce is accepted and none is forgotten', () => {
  const nonces = new Nonces(makeCounterMemory(64, 1, [1, 2]), 0)
  const at = { forMs: 1_000, nowMs: NOW }
  for (let i = 0; i < 64; i++) expect(nonces.consume('ada', `n${i}`, at)).toBe('taken')
  expect(nonces.consume('ada', 'more', at)).toBe('full')
  expect(nonces.consume('ada', 'n0', at)).toBe('used')
  expect(nonces.consume('ada', 'more', { ...at, nowMs: NOW + 1_000 })).toBe('taken')
})

test('a replayed request on other connections passes only once', async () => {
  const directory = temporaryFolder()
  const target = await startTarget((_request, response) => response.end('ok'))
  closing.push(() => target.close())
  const definitionSource = join(directory, 'definitions')
  await mkdir(definitionSource)
  const secret = 'a secret that never travels'
  const ada = { credentials: { hmac: [{ keyId: 'ada-1', secret }] } }
  const shop = api('shop', '/', targets(target.url), { plugins: { hmac: {} } })
  for (const definition of [{ kind: 'Consumer', name: 'ada', spec: ada }, shop]) {
    await writeFile(join(definitionSource, `${definition.name}.json`), JSON.stringify(definition))
  }
  const places = {
    http: '127.0.0.1:0',
    status: '127.0.0.1:0',
    dataDir: directory,
    definitionSource,
  }
  const gateway = await startGateway(
    { name: 'gw1', controlUrls: [], workers: 4, ...places },
    SILENT,
  )
  closing.push(() => gateway.stop())

  const created = Math.floor(Date.now() / 1_000)
  const input = `("@method" "@path");created=${created};keyid="ada-1";nonce="once"`
  const base = `"@method": GET\n"@path": /\n"@signature-params": ${input}`
  const signature = createHmac('sha256', secret).update(base).digest('base64')
  const fields = `Signature-Input: s=${input}\r\nSignature: s=:${signature}:\r\n`
  const request = `GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${fields}\r\n`
  // Fewer than the failed attempts allowed per address.
  const answers = await Promise.all(
    Array.from({ length: 16 }, () => sendRaw(gateway.httpPort, request)),
  )
  const statuses = answers.map((answer) => answer.split(' ', 2)[1])
  expect(statuses.filter((status) => status === '200')).toHaveLength(1)
  expect(statuses.filter((status) => status === '401')).toHaveLength(15)
})
