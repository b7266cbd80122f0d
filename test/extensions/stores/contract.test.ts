import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe } from 'vitest'
import { RedisServer } from '../../gateway/support/redis-server.ts'
import { needs } from '../../skips/needs.ts'
import { sourceContract, storeContract } from './contract.ts'
import { tempFolder } from './support.ts'

describe('a folder', () => {
  sourceContract(() => {
    const [url, other] = [tempFolder(), tempFolder()]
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
})
