// @module-tag slow
/**
 * Goal: a gateway finds out what its URL points to, and says what is wrong with it. Method: real servers and Sentinels, with
 * passwords and TLS.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { hashSlot } from '../client/topology.ts'
import { freePort } from '#test/free-port.ts'
import { needs } from '#test/skips/needs.ts'
import { admitted, charge, connectTo } from './redis-charges.ts'
import { openSentinel } from './redis-deployments.ts'
import { RedisServer } from './redis-server.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

async function kept(opening: Promise<RedisServer>): Promise<RedisServer> {
  const server = await opening
  onTestFinished(() => server.close())
  return server
}

async function clusterMember(): Promise<RedisServer> {
  return kept(RedisServer.open('--cluster-enabled', 'yes', '--cluster-port', `${await freePort()}`))
}

function monitor(name: string, port: number): string {
  return `sentinel monitor ${name} 127.0.0.1 ${port} 1\n`
}

/** The problem that a gateway reports for a URL, or `exact` if it enforces a limit. */
async function outcomeOf(url: string): Promise<string | null | undefined> {
  const { limits, troubles } = await connectTo(url)
  const passed = await admitted(limits, charge(2, {}, url), 3)
  return passed === 2 && troubles.length === 0 ? 'exact' : troubles[0]
}

describe('the URL of --redis', needs('redis-server'), () => {
  test('may point to a Sentinel that only comes up later', async () => {
    const primary = await kept(RedisServer.open())
    const sentinel = await kept(openSentinel(monitor('a', primary.port)))
    await sentinel.kill()
    const [good, bad] = [
      await connectTo(sentinel.url),
      await connectTo(`${sentinel.url}?primary=b`),
    ]
    expect(await good.limits.decide([charge(2)])).toBeNull()
    await sentinel.start()
    await until('recovery', () => good.troubles.at(-1) === null)
    expect(await admitted(good.limits, charge(2), 3)).toBe(2)
    await expect.poll(() => bad.troubles.at(-1)).toContain('monitors a: choose one')
  })

  test('selects one of several primaries, and skips a dead Sentinel', async () => {
    const [a, b] = [await kept(RedisServer.open()), await kept(RedisServer.open())]
    const { url, port } = await kept(openSentinel(monitor('a', a.port) + monitor('b', b.port)))
    expect(await outcomeOf(url)).toBe(
      `127.0.0.1:${port}: this Sentinel monitors a, b: choose one with ?primary=NAME in the URL`,
    )
    const seeds = `127.0.0.1:${await freePort()},127.0.0.1:${port}`
    expect(await outcomeOf(`redis://${seeds}/2?primary=b`)).toBe('exact')
    expect(await a.client.info('keyspace')).not.toContain('keys=')
    expect(await b.client.info('keyspace')).toContain('db2:keys=1')
  })

  test('has passwords for the primary and for Sentinels', async () => {
    const primary = await kept(RedisServer.open('--requirepass', 'data-1'))
    const hostWith = async (line: string): Promise<string> =>
      `127.0.0.1:${(await kept(openSentinel(monitor('a', primary.port) + line))).port}`
    const [open, same] = [await hostWith(''), await hostWith('requirepass data-1')]
    const own = await hostWith('user default off\nuser me on >watch-1 +@all &*')
    const wrong = 'the user or password is missing or wrong'
    expect(await outcomeOf(`redis://:data-1@${open}`)).toBe('exact')
    expect(await outcomeOf(`redis://:data-1@${same}`)).toBe('exact')
    expect(await outcomeOf(`redis://:data-1@${own}`)).toBe(`${own}: ${wrong}`)
    const login = 'sentinel-user=me&sentinel-password=watch-1'
    expect(await outcomeOf(`redis://:data-1@${own}?${login}`)).toBe('exact')
    expect(await outcomeOf(`redis://${own}?${login}`)).toBe(`127.0.0.1:${primary.port}: ${wrong}`)
  })

  test('has a private CA, whose certificate need not contain announced addresses', async () => {
    const authority = await TestAuthority.make('redis authority')
    const { certificate, key } = await authority.issue(['localhost'])
    const directory = temporaryFolder()
    const [pair, ca] = [join(directory, 'pair.pem'), join(directory, 'ca.pem')]
    await Promise.all([writeFile(pair, `${certificate}\n${key}`), writeFile(ca, authority.pem)])
    const tls = (port: number): string[] =>
      `--tls-port ${port} --tls-cert-file ${pair} --tls-key-file ${pair} --tls-auth-clients no`.split(
        ' ',
      )
    const [dataPort, port] = [await freePort(), await freePort()]
    await kept(RedisServer.open(...tls(dataPort)))
    await kept(openSentinel(monitor('a', dataPort), { args: tls(port) }))
    expect(await outcomeOf(`rediss://localhost:${port}?ca=${ca}`)).toBe('exact')
    expect(await outcomeOf(`rediss://localhost:${port}`)).toMatch(/certificate/)
    expect(await outcomeOf(`rediss://127.0.0.1:${port}?ca=${ca}`)).toMatch(/altnames/)
  })

  test('is reported if the server cannot do what it asks for', async () => {
    const [single, member] = [await kept(RedisServer.open()), await clusterMember()]
    expect(await outcomeOf(`${member.url}/2`)).toContain('in a cluster: remove /2 from the URL')
    expect(await outcomeOf(`${single.url}/99`)).toContain('DB index is out of range')
    expect(await outcomeOf(`${single.url}?primary=a`)).toContain('this is not a Sentinel')
    expect(await outcomeOf(`${single.url},localhost:1`)).toContain('must be the only address')
    expect(await single.client.dbsize()).toBe(0)
  })

  test('keys have the same slots as in the server', async () => {
    const { client } = await clusterMember()
    for (const key of [
      '',
      'a',
      '{a}b',
      'b{}{a}',
      '{{a}}',
      'a}{b',
      'x{ä\n}{c}',
      'raftway:{9}:probe',
    ])
      expect([key, hashSlot(key)]).toEqual([key, await client.cluster('KEYSLOT', key)])
  })
})
