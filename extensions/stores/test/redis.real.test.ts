// Goal: a gateway misses no change when Redis restarts or fails over, and the contract holds in a cluster. Method: real servers.
import { describe, expect, onTestFinished, test, type TestContext } from 'vitest'
import { Redis } from 'ioredis'
import { findPrimary, RedisLocator, hashSlot } from '#extensions/redis/client/topology.ts'
import { parseRedisUrl } from '#extensions/redis/client/url.ts'
import { Invalid } from '#shared/process/options.ts'
import { freePort } from '#test/free-port.ts'
import { RedisServer } from '#extensions/redis/test/redis-server.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { Command } from '#test/processes/command.ts'
import { pathOf } from '#test/programs.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { guideTest, storeContract } from './contract.ts'
import { follow, publishTo, replying, tempFile, tryPublish } from './support.ts'

async function open(...args: readonly string[]): Promise<RedisServer> {
  const server = await RedisServer.open(...args)
  onTestFinished(() => server.close())
  return server
}

describe('a single server', needs('redis-server'), () => {
  guideTest(async () => (await open()).url)

  test('a gateway outlasts a freeze and an empty restart', async () => {
    const server = await open()
    const url = `${server.url}/raftway`
    await publishTo(url, [replying('a', 'one')])
    const gateway = await follow(url)
    server.signal('SIGSTOP')
    await gateway.raises('store', /cannot be read: .*[^.]\. The gateway keeps/)
    await server.kill()
    await server.start()
    await gateway.raises('store', /has no definitions/)
    expect((await gateway.get('/a')).text).toBe('one')
    await expect
      .poll(() => server.client.pubsub('NUMSUB', 'raftway:definitions'))
      .toEqual(['raftway:definitions', 1])
    // The revision is 1 again.
    await publishTo(url, [replying('a', 'two')])
    await gateway.serves('/a', 'two')
  })

  test('TLS and the rights in the guide work, and polling replaces lost notifications', async () => {
    const authority = await TestAuthority.make('ca')
    const { certificate, key } = await authority.issue(['127.0.0.1'])
    const port = await freePort()
    const files = `--tls-cert-file ${tempFile(certificate)} --tls-key-file ${tempFile(key)}`
    const { client } = await open(...`--tls-port ${port} --tls-auth-clients no ${files}`.split(' '))
    const allow = (user: string, rights: string) =>
      client.call('ACL', 'SETUSER', user, 'on', '>hunter2', '~raftway:*', ...rights.split(' '))
    await allow('gateway', '+hget +subscribe &raftway:*')
    // Without PUBLISH, no notification is sent.
    await allow('ci', '+eval +hget +hkeys +hset +hdel')
    const ca = tempFile(authority.pem)
    const as = (login: string) => `rediss://${login}@127.0.0.1:${port}/raftway?ca=${ca}`
    const gateway = await follow(as('gateway:hunter2'))
    await expect
      .poll(() => client.pubsub('NUMSUB', 'raftway:definitions'))
      .toEqual(['raftway:definitions', 1])
    await publishTo(as('ci:hunter2'), [replying('a')])
    await gateway.serves('/a', 'a')
    for (const login of ['gateway:hunter2', 'ci:wrong'])
      expect(await tryPublish(as(login), [replying('b')])).toMatchObject({ exit: 7 })
    expect(gateway.log.join('\n')).not.toContain('hunter2')
  })

  test('gateways and publishers follow a planned failover of Sentinels', async () => {
    const old = await open('--repl-diskless-sync-delay', '0')
    const replica = await open('--replicaof', '127.0.0.1', String(old.port))
    await until('the replica', async () => (await replica.client.info()).includes('link_status:up'))
    const port = await freePort()
    const config = tempFile(`port ${port}\nsentinel monitor main 127.0.0.1 ${old.port} 1\n`)
    const sentinel = new Command(pathOf('redis-server'), [config, '--sentinel'], temporaryFolder())
    onTestFinished(async () => {
      sentinel.process.kill('SIGKILL')
      await sentinel.ended
    })
    await sentinel.says(/\+slave/)
    const url = `redis://127.0.0.1:${port}/raftway`
    await publishTo(url, [replying('a', 'one')])
    const gateway = await follow(url)
    const client = new Redis({ port, protocol: 2, enableReadyCheck: false })
    onTestFinished(() => client.disconnect())
    await until('a failover', () => client.call('SENTINEL', 'FAILOVER', 'main').catch(() => null))
    await sentinel.says(/\+switch-master/)
    // The old primary responds with its old data from now on.
    await old.client.call('ACL', 'SETUSER', 'default', '-replicaof', '-slaveof')
    await publishTo(url, [replying('a', 'two')])
    await gateway.serves('/a', 'two')
    expect(await old.client.hget('raftway:definitions', 'head')).toContain('"revision":1')
  })
})

describe('a cluster', () => {
  const cluster = sharedServer('valkey-cluster')
  const serverOf = (context: TestContext): string => String(cluster.of(context)['url'])
  storeContract(serverOf)

  test('gateways and publishers follow the replica of a frozen primary', async (context) => {
    const members = cluster.of(context)['members'] as unknown as { url: string; pid: number }[]
    const url = `redis://${members.map((each) => new URL(each.url).host).join()}/raftway`
    await publishTo(url, [replying('a', 'one')])
    const gateway = await follow(url)
    const location = parseRedisUrl(url, '')
    if (location instanceof Invalid) throw new Error(location.reason)
    const locator = new RedisLocator(location)
    const primary = findPrimary(await locator.locate(), hashSlot('raftway:definitions'))
    locator.disconnect()
    const { pid } = members.find((each) => each.url.endsWith(`:${primary?.port}`))!
    process.kill(pid, 'SIGSTOP')
    onTestFinished(() => void process.kill(pid, 'SIGCONT'))
    await publishTo(url, [replying('a', 'two')])
    await gateway.serves('/a', 'two')
    await expect
      .poll(gateway.status)
      .toMatchObject({ controlPlane: { connected: true }, alarms: [] })
  })
})
