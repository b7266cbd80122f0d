// @module-tag slow
/**
 * Goal: whole gateways with several workers each share counters in one Redis. Method: `startGateway`, as the command
 * line calls it.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { request } from 'undici'
import { afterEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { readGatewayOptions, type GatewayOptions } from '#gateway/process/options.ts'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { needs } from '#test/skips/needs.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { RedisServer } from './redis-server.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

function options(name: string, directory: string, redis: string): GatewayOptions {
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const places = {
    dataDir: join(directory, name),
    definitionSource: join(directory, 'definitions'),
  }
  return {
    name,
    controlUrls: [],
    ...ports,
    ...places,
    workers: 2,
    drainMs: 1_000,
    redis: { url: redis, answerMs: 5_000 },
  }
}

async function statusOf(url: string): Promise<number> {
  const { statusCode, body } = await request(url)
  await body.dump()
  return statusCode
}

test(
  'gateways without a control plane share a limit, and log once when sharing fails and once when it recovers',
  needs('redis-server'),
  async () => {
    const redis = await RedisServer.open()
    closing.push(() => redis.close())
    const directory = temporaryFolder()
    const target = await startTarget((_request, response) => response.end('ok'))
    closing.push(() => target.close())
    const limit = {
      name: 'all',
      limit: 30,
      window: `${longWindowMs()}ms`,
      by: 'api',
      scope: 'cluster',
    } as const
    const plugins = { 'rate-limit': { limits: [{ ...limit, algorithm: 'fixed-window' as const }] } }
    const shop = api('shop', '/', targets(target.url), { plugins })
    await mkdir(join(directory, 'definitions'))
    await writeFile(join(directory, 'definitions', 'shop.json'), JSON.stringify(shop))
    const lines: string[] = []
    const say = (fields: object, text: string): void =>
      void lines.push('alarm' in fields ? `${text} ${String(fields.alarm)}` : text)
    const logger: Logger = { ...SILENT, info: say, warn: say }
    const gateways: RunningGateway[] = []
    for (const name of ['gw1', 'gw2']) {
      const gateway = await startGateway(options(name, directory, redis.url), logger)
      closing.push(() => gateway.stop())
      gateways.push(gateway)
    }
    const ask = (at: number): Promise<number> =>
      statusOf(`http://127.0.0.1:${gateways[at % 2]?.httpPort}/`)
    const statuses = await Promise.all(Array.from({ length: 80 }, (_, at) => ask(at)))
    expect(statuses.filter((status) => status === 200)).toHaveLength(30)
    await redis.kill()
    for (let at = 0; at < 20; at++) expect(await ask(at)).toBe(200)
    const uncounted = 'alarm raised redis'
    const metrics = await request(`http://127.0.0.1:${gateways[0]?.statusPort}/metrics`)
    expect(await metrics.body.text()).toMatch(/^raftway_gateway_limits_uncounted_total 10$/m)
    expect(lines.filter((line) => line.startsWith(uncounted))).toHaveLength(2)
    await redis.start()
    const again = 'alarm cleared redis'
    await until('both say so', () => lines.filter((line) => line === again).length === 2)
    expect(lines.filter((line) => line.startsWith(uncounted))).toHaveLength(2)
  },
)

test.each([
  'http://127.0.0.1',
  'redis://',
  'redis://:secret@127.0.0.1:6379/x',
  'redis://:secret@127.0.0.1/1?a=b',
  'redis://:sec%ret@127.0.0.1',
  'redis://:secret@a,,b',
  'redis://:secret@a:70000',
  'redis://a?sentinel-pasword=secret',
])('%s is refused, and not repeated', (redis) => {
  const read = (): unknown => readGatewayOptions(options('gw1', '/', redis))
  expect(read).toThrow(/redis.url: must be redis:/)
  expect(read).not.toThrow(/sec/)
})

test('reads the URL of a Redis', () => {
  const read = (redis: string): unknown => readGatewayOptions(options('gw1', '/', redis)).redis.url
  const absent = { ca: null, login: null, sentinelLogin: null, primary: null }
  const seeds = [{ host: 'r', port: 6379 }]
  expect(read('redis://r')).toEqual({ ...absent, seeds, isTls: false, db: 0 })
  expect(read('rediss://me:p%40ss@[::1]:7000,r/12?primary=a&sentinel-password=x+y%26')).toEqual({
    ...absent,
    seeds: [{ host: '::1', port: 7000 }, ...seeds],
    isTls: true,
    login: { username: 'me', password: 'p@ss' },
    sentinelLogin: { username: null, password: 'x+y&' },
    primary: 'a',
    db: 12,
  })
  expect(read('redis://:p@ss@r')).toMatchObject({ seeds, login: { password: 'p@ss' } })
  expect(() => read('redis://r?ca=ca.pem')).toThrow('use rediss://')
  expect(() => read('rediss://r?ca=/no/ca.pem')).toThrow('cannot read the ca file /no/ca.pem')
})
