// @module-tag slow
import '../kit/test-plugins.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { openRaw, readUntil } from './support/raw-client.ts'
import { startTarget, type TestTarget } from './support/target.ts'
import { WatchedNode } from '../nodes/watched-node.ts'

const WORKERS = 3
const CONNECTIONS = 24

let node: WatchedNode
let target: TestTarget
let directory: string
const closing: (() => Promise<void>)[] = []

beforeEach(async () => {
  node = await WatchedNode.start()
  target = await startTarget((_request, response) => response.end('here'))
  directory = temporaryFolder()
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
  await target.close()
  await node.close()
})

async function start(): Promise<RunningGateway> {
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: WORKERS,
      drainMs: 1_000,
    },
    SILENT,
  )
  closing.push(() => gateway.stop())
  return gateway
}

function consumer(
  name: string,
  ...keys: readonly string[]
): Extract<DefinitionInput, { kind: 'Consumer' }> {
  const credentials = {
    keys: keys.map((key, at) => ({ name: `key-${at}`, hash: hashApiKey(key) })),
  }
  return { kind: 'Consumer', name, spec: { credentials } }
}

/** The statuses for a key, over connections that reach all workers. */
async function statuses(gateway: RunningGateway, key: string): Promise<ReadonlySet<string>> {
  const answers = Array.from({ length: CONNECTIONS }, async () => {
    const socket = await openRaw(gateway.httpPort)
    socket.write(`GET / HTTP/1.1\r\nHost: a\r\nX-Api-Key: ${key}\r\n\r\n`)
    const answer = await readUntil(socket, (text) => text.includes('\r\n\r\n'))
    socket.destroy()
    return answer.slice(9, 12)
  })
  return new Set(await Promise.all(answers))
}

function guarded(): DefinitionInput {
  return {
    kind: 'Api',
    name: 'a',
    spec: {
      routes: [{ path: '/' }],
      upstream: { targets: [{ url: target.url }] },
      plugins: { 'test-key': {} },
    },
  }
}

test('a changed, revoked or new key applies in every worker once the gateway reports it', async () => {
  await node.put(guarded(), consumer('ada', 'first'))
  const gateway = await start()
  await node.reported(1)
  expect(await statuses(gateway, 'first')).toEqual(new Set(['200']))
  await node.apply(consumer('ada', 'second'), consumer('bob', 'bobs'))
  expect(await statuses(gateway, 'first')).toEqual(new Set(['401']))
  expect(await statuses(gateway, 'second')).toEqual(new Set(['200']))
  await node.reported(await node.delete('Consumer', 'ada'))
  expect(await statuses(gateway, 'second')).toEqual(new Set(['401']))
  expect(await statuses(gateway, 'bobs')).toEqual(new Set(['200']))

  await gateway.stop()
  closing.length = 0
  node.disconnect()
  const again = await start()
  expect(await statuses(again, 'bobs')).toEqual(new Set(['200']))
  expect(await statuses(again, 'second')).toEqual(new Set(['401']))
})

test('a Consumer that this version does not understand is quarantined, and its last good version stays', async () => {
  node.claimNewerVersion()
  await node.put(guarded(), consumer('ada', 'first'))
  const gateway = await start()
  await node.reported(1)
  const { spec } = consumer('ada', 'first')
  const later = { kind: 'Consumer', name: 'ada', spec: { ...spec, hours: 'nine to five' } }
  const { quarantined } = await node.reported(await node.putUnchecked(later))
  expect(quarantined).toMatchObject([{ kind: 'Consumer', name: 'ada' }])
  expect(await statuses(gateway, 'first')).toEqual(new Set(['200']))
  expect(await statuses(gateway, 'second')).toEqual(new Set(['401']))

  // After a restart the key still works.
  await gateway.stop()
  closing.length = 0
  node.disconnect()
  const again = await start()
  expect(await statuses(again, 'first')).toEqual(new Set(['200']))
  expect(await statuses(again, 'second')).toEqual(new Set(['401']))

  // It does not outlive a revocation.
  await node.reconnect()
  const rotated = { ...later, spec: { ...later.spec, ...consumer('ada', 'second').spec } }
  await node.reported(await node.putUnchecked(rotated))
  for (const key of ['first', 'second'])
    expect(await statuses(again, key)).toEqual(new Set(['401']))
})

test('a Consumer whose HMAC secret cannot be decrypted is reported, and its keys still work', async () => {
  // As on a network without TLS.
  node.headers.set('raftway-secrets-key', null)
  const gateway = await start()
  const ada = consumer('ada', 'first')
  const secret = 's'.repeat(32)
  const spec = {
    routes: [{ path: '/signed' }],
    upstream: { targets: [{ url: target.url }] },
    plugins: { 'test-signature': {} },
  }
  const signed = { kind: 'Api', name: 'signed', spec } as DefinitionInput
  const credentials = { ...ada.spec.credentials, hmac: [{ keyId: 'ada', secret }] }
  const revision = await node.put(guarded(), signed, { ...ada, spec: { credentials } })
  const { quarantined } = await node.reported(revision)
  expect(quarantined).toMatchObject([{ kind: 'Consumer', name: 'ada' }])
  expect(await statuses(gateway, 'first')).toEqual(new Set(['200']))
})

test('a gateway that verifies no signatures gets no HMAC secrets, and does not miss them', async () => {
  const lines: string[] = []
  node.alterLine = (line) => (lines.push(line), line)
  const gateway = await start()
  const ada = consumer('ada', 'first')
  const credentials = { ...ada.spec.credentials, hmac: [{ keyId: 'ada', secret: 's'.repeat(32) }] }
  const { quarantined } = await node.apply(guarded(), { ...ada, spec: { credentials } })
  expect(quarantined).toEqual([])
  expect(lines.join().match(/"resealed":[^}]*/g)).toEqual(['"resealed":null'])
  expect(await statuses(gateway, 'first')).toEqual(new Set(['200']))
})
