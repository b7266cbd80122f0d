// Goal: the contract holds with etcd, and a gateway misses no change when etcd fails. Method: a cluster of three members, and single
// members with options of their own.
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { expect, onTestFinished, test, type TestContext } from 'vitest'
import { freePort } from '#test/free-port.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { Command } from '#test/processes/command.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { guideTest, storeContract } from './contract.ts'
import {
  follow,
  manyApis,
  newPrefix,
  publishTo,
  replying,
  storeAt,
  tempFile,
  tryPublish,
} from './support.ts'

type Member = { readonly url: string; readonly pid: number }

const cluster = sharedServer('etcd', ['--members', '3'])
const membersOf = (context: TestContext) => cluster.of(context)['members'] as unknown as Member[]
const serverOf = (context: TestContext): string =>
  `etcd://${membersOf(context)
    .map(({ url }) => new URL(url).host)
    .join()}`

storeContract(serverOf)
guideTest(serverOf)

/** A single member that the test can stop and start. */
async function single(context: TestContext, flags: readonly string[] = [], scheme = 'http') {
  const bin = String(cluster.of(context)['bin'])
  const folder = temporaryFolder()
  const host = `127.0.0.1:${await freePort()}`
  const client = `${scheme}://${host}`
  const urls = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`]
  urls.push(`--listen-peer-urls=http://127.0.0.1:${await freePort()}`)
  let etcd: Command
  const start = async (data = 'data') => {
    etcd = new Command(join(bin, 'etcd'), [`--data-dir=${data}`, ...urls, ...flags], folder)
    await etcd.says(/serving client traffic/)
  }
  const kill = async () => {
    etcd.process.kill('SIGKILL')
    await etcd.ended
  }
  const run = (program: string, line: string) =>
    execFileSync(join(bin, program), line.split(' '), { cwd: folder, stdio: 'pipe' }).toString()
  const ctl = (line: string) => run('etcdctl', `--endpoints=${client} ${line}`)
  await start()
  onTestFinished(kill)
  return { host, url: `etcd://${host}/raftway`, start, kill, run, ctl }
}

function freeze(...members: readonly Member[]): () => void {
  const signal = (name: string) => members.forEach(({ pid }) => process.kill(pid, name))
  signal('SIGSTOP')
  onTestFinished(() => signal('SIGCONT'))
  return () => signal('SIGCONT')
}

test('20,000 APIs change at once', async (context) => {
  const url = newPrefix(serverOf(context))
  await publishTo(url, manyApis(20_000, 'old'))
  const gateway = await follow(url)
  await gateway.serves('/a0', 'old')
  const publishing = publishTo(url, manyApis(20_000, 'new'))
  // These are the first and the last API in the store.
  const seen: string[] = []
  await until('the new set', async () => {
    for (const path of ['/a0', '/a9999']) seen.push((await gateway.get(path)).text)
    return seen.at(-2) === 'new' && seen.at(-1) === 'new'
  })
  await publishing
  expect(seen.join(' ')).toMatch(/^(old )+(new ?)+$/)
  expect(await gateway.status()).toMatchObject({ revision: 2, routes: 20_000 })
})

test('more old chunks than a transaction holds are removed', async (context) => {
  const url = newPrefix(serverOf(context))
  const store = await storeAt(url)
  for (let at = 0; at < 150; at++)
    await store.write({ ifHead: null, put: { name: `chunks/1-${at}`, value: Buffer.from('x') } })
  await publishTo(url, [replying('a')])
  expect(await store.list()).toHaveLength(2)
})

test('definitions that exceed the size of a request together are published', async (context) => {
  const url = newPrefix(serverOf(context))
  const bodies = Array.from({ length: 60 }, () => randomBytes(45_000).toString('base64'))
  await publishTo(
    url,
    bodies.map((body, at) => replying(`a${at}`, body)),
  )
  expect((await (await follow(url)).get('/a59')).text).toBe(bodies[59])
})

test('gateways, watches and publishers leave a frozen member', async (context) => {
  const url = newPrefix(serverOf(context))
  await publishTo(url, [replying('a', 'one')])
  const gateway = await follow(url)
  const watcher = await storeAt(url)
  let calls = 0
  watcher.watch(() => (calls += 1))
  await until('the watch is open', () => calls === 1)
  freeze(membersOf(context)[0]!)
  await publishTo(url, [replying('a', 'two')])
  await gateway.serves('/a', 'two')
  await watcher.get('head')
  // One call for the end of the old watch, and one for the start of the new one.
  await until('the watch has moved', () => calls === 3)
  await publishTo(url, [replying('a', 'three')])
  await expect.poll(() => calls).toBe(4)
})

test('a member without a quorum is not trusted, and the gateway catches up afterwards', async (context) => {
  const url = newPrefix(serverOf(context))
  const [first, ...others] = membersOf(context)
  await publishTo(url, [replying('a', 'one')])
  const gateway = await follow(url.replace(serverOf(context), first!.url.replace('http', 'etcd')))
  const thaw = freeze(...others)
  await gateway.raises('store', /cannot be read/)
  expect((await gateway.get('/a')).text).toBe('one')
  thaw()
  await publishTo(url, [replying('a', 'two')])
  await gateway.serves('/a', 'two')
  await gateway.clears('store')
})

test('a gateway follows a compaction, a restart and a restore', async (context) => {
  const etcd = await single(context)
  await publishTo(etcd.url, [replying('a', 'one')])
  etcd.ctl('snapshot save backup')
  const gateway = await follow(etcd.url)
  await etcd.kill()
  await gateway.raises('store', /cannot be read/)
  expect(await tryPublish(etcd.url, [replying('a')])).toMatchObject({ exit: 6 })
  await etcd.start()
  for (const body of ['two', 'three']) await publishTo(etcd.url, [replying('a', body)])
  etcd.ctl(`compact ${/"revision":(\d+)/.exec(etcd.ctl('get x -w json'))?.[1]}`)
  await gateway.serves('/a', 'three')

  await etcd.kill()
  etcd.run('etcdutl', 'backup restore backup --data-dir restored')
  await etcd.start('restored')
  await gateway.serves('/a', 'one')
  expect(gateway.log.join('\n')).toContain('the store was restored')
  await publishTo(etcd.url, [replying('a', 'four')])
  await gateway.serves('/a', 'four')
})

test('passwords work, with a user that can only read and with tokens that end', async (context) => {
  const etcd = await single(context, ['--bcrypt-cost=4'])
  const as = (user: string) => `etcd://${user}@${etcd.host}/raftway`
  await publishTo(as('root:p%40ss'), [replying('a', 'one')])
  for (const line of [
    'user add root:p@ss',
    'user grant-role root root',
    'user add gateway:hunter2',
    'role add reader',
    'role grant-permission reader --prefix read /raftway/',
    'user grant-role gateway reader',
    'auth enable',
  ])
    etcd.ctl(line)
  const gateway = await follow(as('gateway:hunter2'))
  expect((await gateway.get('/a')).text).toBe('one')
  for (const [url, message] of [
    [etcd.url, 'add USER:PASSWORD@'],
    [as('root:wrong'), 'authentication failed'],
    [as('gateway:hunter2'), 'permission denied'],
  ] as const)
    expect(await tryPublish(url, [replying('a')])).toMatchObject({
      exit: 7,
      said: expect.stringContaining(message),
    })
  // Setting a password ends the tokens of the user, as their expiry does.
  const post = async (path: string, body: object, authorization = '') => {
    const call = { method: 'POST', body: JSON.stringify(body), headers: { authorization } }
    const response = await fetch(`http://${etcd.host}/v3/auth/${path}`, call)
    expect(response.status).toBe(200)
    return (await response.json()) as { token: string }
  }
  const { token } = await post('authenticate', { name: 'root', password: 'p@ss' })
  await post('user/changepw', { name: 'gateway', password: 'hunter2' }, token)
  await publishTo(as('root:p%40ss'), [replying('a', 'two')])
  await gateway.serves('/a', 'two')
  expect(gateway.log.join('\n')).not.toMatch(/hunter2|alarm raised/)
})

test('TLS works with a private CA and a client certificate', async (context) => {
  const authority = await TestAuthority.make('ca')
  const [server, client] = [await authority.issue(['127.0.0.1']), await authority.issue(['gw'])]
  const ca = tempFile(authority.pem)
  const flags = [
    `--cert-file=${tempFile(server.certificate)}`,
    `--key-file=${tempFile(server.key)}`,
  ]
  flags.push(`--trusted-ca-file=${ca}`, '--client-cert-auth')
  const { host, ctl } = await single(context, flags, 'https')
  const plain = `etcds://${host}/raftway`
  const identity = `cert=${tempFile(client.certificate)}&key=${tempFile(client.key)}`
  await publishTo(`${plain}?ca=${ca}&${identity}`, [replying('a')])
  expect((await (await follow(`${plain}?ca=${ca}&${identity}`)).get('/a')).text).toBe('a')
  await (await follow(`${plain}?${identity}`)).raises('store', /certificate/)
  await (await follow(`${plain}?ca=${ca}`)).raises('store', /cannot be read/)

  const files = `--cacert=${ca} --${identity.replace('&', ' --')}`
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    ctl(`${files} ${line}`)
  const asRoot = `etcds://root:secret@${host}/raftway?ca=${ca}`
  const named = await tryPublish(`${asRoot}&${identity}`, [replying('b')])
  expect(named).toMatchObject({ exit: 7, said: expect.stringContaining('without a common name') })
  const nameless = await authority.issue(['gw'], 1, undefined, { hasSubject: false })
  const both = tempFile(nameless.certificate + nameless.key)
  await publishTo(`${asRoot}&cert=${both}`, [replying('b')])
})

test('at the quota of etcd, publish says what to do and the old set stays', async (context) => {
  const etcd = await single(context, ['--quota-backend-bytes=200000'])
  await publishTo(etcd.url, [replying('a', 'one')])
  const large = Array.from({ length: 9 }, (_, at) =>
    replying(`a${at}`, randomBytes(45_000).toString('base64')),
  )
  const ran = await tryPublish(etcd.url, large)
  expect(ran).toMatchObject({ exit: 1, said: expect.stringContaining('alarm disarm') })
  expect((await (await follow(etcd.url)).get('/a')).text).toBe('one')
})
