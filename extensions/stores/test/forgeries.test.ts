// Goal: someone who can write to a store cannot pass what `publish` refuses, and with a seal key can change nothing. Method: write
// generations to a real Redis without `publish`.
// @module-tag slow
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { chunkName, decodeHead, encodeHead, type Head } from '../generation.ts'
import { HEAD, type Store } from '../store.ts'
import { RedisServer } from '#extensions/redis/test/redis-server.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { needs } from '#test/skips/needs.ts'
import {
  follow,
  newKey,
  newPrefix,
  publishTo,
  replying,
  storeAt,
  tempFile,
  tryPublish,
  withKeys,
} from './support.ts'

const sink = (name: string, http: unknown = { url: 'http://127.0.0.1:1' }): string =>
  JSON.stringify({ kind: 'Sink', name, spec: { http } })

async function put(store: Store, name: string, value: Buffer): Promise<void> {
  await store.write({ ifHead: await store.get(HEAD), put: { name, value } })
}

/** Replaces the set, and keeps the version and the signature of the head. */
async function forge(store: Store, texts: readonly string[], more: object = {}): Promise<void> {
  const head = decodeHead(await store.get(HEAD))!
  const text = texts.map((each) => `default ${each}\n`).join('')
  const revision = head.revision + 1
  const chunks = [chunkName(revision, text)]
  await put(store, chunks[0]!, gzipSync(text))
  const forged: Head = { ...head, revision, ids: [`${revision}`], chunks, ...more }
  await put(store, HEAD, encodeHead(forged))
}

async function copy(from: Store): Promise<(to: Store) => Promise<void>> {
  const names = [...(await from.list()).filter((name) => name !== HEAD), HEAD]
  const values = await Promise.all(names.map((name) => from.get(name)))
  return async (to) => {
    for (const [at, name] of names.entries()) await put(to, name, values[at]!)
  }
}

describe('in Redis', needs('redis-server'), () => {
  let server: RedisServer
  beforeAll(async () => {
    server = await RedisServer.open()
  })
  afterAll(() => server.close())

  test('without a key, a gateway validates every definition, also for its next start', async () => {
    const [url, dataDir] = [newPrefix(server.url), temporaryFolder()]
    const store = await storeAt(url)
    mkdirSync(join(dataDir, 'y'))
    await publishTo(url, [replying('a', 'one')])
    const gateway = await follow(url, { dataDir })
    const next = JSON.stringify(replying('a', 'two'))
    for (const [text, more, reason] of [
      [sink('x/../../y'), {}, /name is invalid/],
      [next, { chunks: 7 }, /is damaged/],
      ['{"kind":"Consumer","name":"../y","spec":{}}', {}, /name is invalid/],
    ] as const) {
      await publishTo(url, [replying('a', 'one')])
      await gateway.clears('store')
      await forge(store, [next, text], more)
      await gateway.raises('store', reason)
      expect((await gateway.get('/a')).text).toBe('one')
    }
    const twice = sink('twice').replace(/}$/, ',"name":"x/../../y"}')
    await forge(store, [next, twice, sink('empty', null)])
    await gateway.serves('/a', 'two')
    const quarantined = [{ name: 'twice' }, { name: 'empty' }]
    expect(await gateway.status()).toMatchObject({ quarantined })
    await gateway.stop()

    const again = await follow(url, { dataDir })
    expect(await again.status()).toMatchObject({ quarantined })
    expect((await again.ask('/metrics')).text).not.toContain('sink-')
    await publishTo(url, [replying('a', 'three')])
    await again.serves('/a', 'three')
    await again.stop()
    expect(readdirSync(dataDir)).toContain('y')
  })

  test('with a key, a gateway refuses a changed, an unsigned, a copied and a replayed set', async () => {
    const [url, other, key] = [newPrefix(server.url), newPrefix(server.url), newKey()]
    const signed = ['--seal-key', tempFile(key)]
    const store = await storeAt(url)
    const options = { ...withKeys(key), dataDir: temporaryFolder() }
    await publishTo(url, [replying('a', 'old')], ...signed)
    const replay = await copy(store)
    await publishTo(url, [replying('a', 'good')], ...signed)
    const gateway = await follow(url, options)
    await publishTo(other, [replying('a', 'bad')], ...signed)
    const bad = [JSON.stringify(replying('a', 'bad'))]
    expect((await tryPublish(url, [replying('a', 'bad')])).exit).toBe(4)
    for (const attack of [
      () => forge(store, bad),
      () => forge(store, bad, { sealKeyId: null, signature: undefined }),
      async () => (await copy(await storeAt(other)))(store),
    ]) {
      await attack()
      await gateway.raises('seal-key', /not signed/)
      expect((await gateway.get('/a')).text).toBe('good')
      await publishTo(url, [replying('a', 'good')], ...signed)
      await gateway.clears('seal-key')
    }
    await replay(store)
    await gateway.raises('store', /is older/)
    await gateway.stop()

    const again = await follow(url, options)
    await again.raises('store', /is older/)
    expect((await again.get('/a')).text).toBe('good')
    await publishTo(url, [replying('a', 'old')], '--force', ...signed)
    await again.serves('/a', 'old')
  })
})
