// @module-tag slow
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { RedisServer } from '#extensions/redis/test/redis-server.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { sourceContract, storeContract } from './contract.ts'
import { follow, newPrefix, publishTo, replying } from './support.ts'

describe('a folder', () => {
  sourceContract(() => {
    const [url, other] = [temporaryFolder(), temporaryFolder()]
    const write = async (set: readonly object[]) => {
      writeFileSync(
        join(other, 'all.yaml'),
        set.map((each) => JSON.stringify(each)).join('\n---\n'),
      )
      renameSync(join(other, 'all.yaml'), join(url, 'all.yaml'))
    }
    return { url, write }
  })
})

describe('Redis', needs('redis-server'), () => {
  let server: RedisServer
  beforeAll(async () => {
    server = await RedisServer.open()
  })
  afterAll(() => server.close())
  storeContract(() => server.url)

  test('a gateway that moves from a store to nodes keeps its routes until it is confirmed', async () => {
    const [url, dataDir] = [newPrefix(server.url), temporaryFolder()]
    await publishTo(url, [replying('a')])
    const before = await follow(url, { dataDir })
    await before.serves('/a', 'a')
    await before.stop()

    const cluster = await startCluster(1)
    onTestFinished(() => cluster.close())
    const control = ['--control', cluster.url(0)]
    // The cluster's revision is higher than the store's, which says nothing.
    for (const body of ['x', 'y', 'b'])
      await raftway(['apply', '-f', '-', ...control], {
        stdin: JSON.stringify(replying('b', body)),
      })
    const after = await follow(undefined, { name: 'gw', dataDir, controlUrls: [cluster.url(0)] })
    await after.raises('cluster', /from a store.*raftway gateway confirm gw/)
    expect((await after.get('/a')).text).toBe('a')
    await expect
      .poll(() => raftway(['gateway', 'confirm', 'gw', ...control]))
      .toMatchObject({ exit: 0 })
    await after.serves('/b', 'b')
    expect((await after.get('/a')).status).toBe(404)
  })
})
