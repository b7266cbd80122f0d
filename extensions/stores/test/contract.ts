// Goal: a gateway behaves the same with a folder, etcd and Redis, and `publish` the same with both stores. Method: these
// tests run against each of them. Faults are injected between the publisher or the gateway and a real server.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test, type TestContext } from 'vitest'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { prepareSet } from '../definition-set.ts'
import { StoreFollower } from '../follower.ts'
import { decodeHead, encodeHead, splitLines, readChunk } from '../generation.ts'
import { publish } from '../publish.ts'
import { HEAD, type Store, type Write } from '../store.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '#test/free-port.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { blocksOf, shown } from '#test/pages.ts'
import { Command, LAUNCHER, pasteWell } from '#test/processes/command.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import {
  follow,
  manyApis,
  newKey,
  newPrefix,
  publishTo,
  replying,
  storeAt,
  tempFile,
  tryPublish,
  withKeys,
} from './support.ts'

/** A value of `--definitions`, and how to replace the set there. */
type Source = { readonly url: string; write(set: readonly object[]): Promise<unknown> }

/** Returns the URL of a running server without a prefix, or skips the test. */
type ServerOf = (context: TestContext) => string

/** What a folder and the stores have in common. */
export function sourceContract(open: (context: TestContext) => Source): void {
  test('a gateway applies changes and deletions, and unchanged APIs keep their counts', async (context) => {
    const source = open(context)
    const limits = [
      { name: 'two', limit: 2, window: `${longWindowMs()}ms`, by: 'api', scope: 'cluster' },
    ]
    const limited = replying('limited', 'ok', {}, { 'rate-limit': { limits } })
    await source.write([limited, replying('shop', 'one'), replying('gone')])
    const gateway = await follow(source.url, { workers: 2 })
    expect(await gateway.get('/shop')).toEqual({ status: 200, text: 'one' })
    expect((await gateway.ask('/readyz')).status).toBe(200)
    expect((await gateway.get('/limited')).status).toBe(200)

    await source.write([limited, replying('shop', 'two')])
    await until('revision 2', async () => (await gateway.status()).revision === 2)
    expect(await gateway.status()).toMatchObject({ source: 'definitions', routes: 2, alarms: [] })
    expect((await gateway.get('/shop')).text).toBe('two')
    expect((await gateway.get('/gone')).status).toBe(404)
    expect((await gateway.get('/limited')).status).toBe(200)
    expect((await gateway.get('/limited')).status).toBe(429)
  })

  test('a gateway serves its group, with the Upstreams and Consumers that the group needs', async (context) => {
    const source = open(context)
    const target = await startTarget((_request, response) => response.end('target'))
    onTestFinished(() => target.close())
    const routes = [{ path: '/edge' }]
    const keys = [{ name: 'first', hash: hashApiKey('the-key-of-bob') }]
    await source.write([
      replying('inner'),
      replying('both', 'both', { groups: ['*'] }),
      { kind: 'Upstream', name: 'pets', spec: { targets: [{ url: target.url }] } },
      { kind: 'Consumer', name: 'bob', spec: { groups: ['edge'], credentials: { keys } } },
      {
        kind: 'Api',
        name: 'edge',
        spec: { groups: ['edge'], routes, upstream: 'pets', plugins: { 'key-auth': {} } },
      },
    ])
    const gateway = await follow(source.url, { group: 'edge' })
    expect((await gateway.get('/edge', { 'x-api-key': 'the-key-of-bob' })).text).toBe('target')
    expect((await gateway.get('/edge')).status).toBe(401)
    expect((await gateway.get('/both')).text).toBe('both')
    expect((await gateway.get('/inner')).status).toBe(404)
    expect(gateway.log.join('\n')).not.toContain('--group')
  })

  test('an API accepts only the Consumers of the teams that its Team lists', async (context) => {
    const source = open(context)
    const consumers = ['a', 'b', 'default'].map((name) => {
      const keys = [{ name: 'first', hash: hashApiKey(`the-key-of-${name}`) }]
      return ownedBy(name, { kind: 'Consumer', name, spec: { credentials: { keys } } })
    })
    const plugins = { 'key-auth': {}, reply: { status: 200 } }
    await source.write([
      team('a', { groups: ['edge'], accept: ['b'] }),
      team('b'),
      ...consumers,
      ownedBy('a', {
        kind: 'Api',
        name: 'a',
        spec: { groups: ['edge'], routes: [{ path: '/' }], plugins },
      }),
    ])
    const gateway = await follow(source.url, { group: 'edge' })
    const replies = consumers.map(({ name }) =>
      gateway.get('/', { 'x-api-key': `the-key-of-${name}` }),
    )
    expect((await Promise.all(replies)).map(({ status }) => status)).toEqual([200, 200, 401])
  })

  test('a gateway warns if its group receives only what all groups receive', async (context) => {
    const source = open(context)
    const spec = { url: 'https://hooks.example.com/', events: ['target-down'] }
    await source.write([replying('a'), { kind: 'Webhook', name: 'on-call', spec }])
    const gateway = await follow(source.url, { group: 'typo' })
    expect(gateway.log.join('\n')).toContain('choose one with --group')
  })
}

/** The contract of a store, including `sourceContract`. */
export function storeContract(serverOf: ServerOf): void {
  const fresh: ServerOf = (context) => newPrefix(serverOf(context))
  sourceContract((context) => {
    const url = fresh(context)
    return { url, write: (set) => publishTo(url, set) }
  })
  entryTests(fresh)
  commandTests(fresh)
  raceTests(fresh)
  faultTests(fresh)
  damageTests(fresh)
  secretTests(fresh)
}

function entryTests(fresh: ServerOf): void {
  test('a write needs the expected head, and notifies watchers', async (context) => {
    const url = fresh(context)
    const [store, watcher] = [await storeAt(url), await storeAt(url)]
    const [first, binary] = [Buffer.from('first'), Buffer.from([0, 255, 10, 128])]
    let calls = 0
    watcher.watch(() => (calls += 1))
    expect(await watcher.get(HEAD)).toBeNull()
    await until('the watch is open', () => calls > 0)
    const before = calls
    expect(await store.write({ ifHead: first, put: { name: HEAD, value: binary } })).toBe(false)
    expect(await store.write({ ifHead: null, put: { name: HEAD, value: first } })).toBe(true)
    await until('a notification', () => calls > before)
    expect(await store.write({ ifHead: null, deletes: [HEAD] })).toBe(false)
    expect(await store.write({ ifHead: binary, deletes: [HEAD] })).toBe(false)
    expect(await store.write({ ifHead: first, put: { name: 'a/b', value: binary } })).toBe(true)
    expect(await store.get('a/b')).toEqual(binary)
    expect((await store.list()).toSorted()).toEqual(['a/b', HEAD])
    expect(await (await storeAt(url.slice(0, -1))).list()).toEqual([])
  })
}

function commandTests(fresh: ServerOf): void {
  test('an unchanged set, a dry run, a failed guard and an empty set write nothing', async (context) => {
    const url = fresh(context)
    const store = await storeAt(url)
    await publishTo(url, [replying('a'), replying('b'), replying('c')])
    const before = [await store.get(HEAD), await store.list()]
    const again = await publishTo(url, [replying('c'), replying('b'), replying('a')])
    expect(again).toMatchObject({ out: '', said: 'nothing to do: 3 unchanged, revision 1' })
    const next = [replying('a'), replying('b', 'new'), replying('d')]
    const dry = await publishTo(url, next, '--dry-run', '-o', 'json')
    const changes = { a: 'unchanged', b: 'changed', d: 'created', c: 'deleted' }
    const results = Object.entries(changes).map(([name, change]) => ({ kind: 'Api', name, change }))
    expect(JSON.parse(dry.out)).toEqual({ revision: 1, dryRun: true, results })
    expect(await tryPublish(url, next, '--if-revision', '7')).toMatchObject({ exit: 4 })
    expect((await tryPublish(url, [])).said).toContain('add --allow-empty')
    expect([await store.get(HEAD), await store.list()]).toEqual(before)

    const gateway = await follow(url)
    await publishTo(url, [], '--allow-empty', '--if-revision', '1')
    await until('no routes', async () => (await gateway.get('/a')).status === 404)
  })

  test('an API loses `callers` only with `public: true`', async (context) => {
    const url = fresh(context)
    await publishTo(url, [replying('bank', 'ok', { callers: [] })])
    for (const name of ['bank', 'renamed']) {
      const { exit, said } = await tryPublish(url, [{ ...replying('bank'), name }])
      expect([exit, said]).toEqual([8, expect.stringContaining('`public: true`')])
    }
    await publishTo(url, [replying('bank', 'ok', { public: true })])
  })

  test('a small change writes one chunk, and only two generations stay', async (context) => {
    const store = await storeAt(fresh(context))
    const apis = manyApis(1_000, 'same')
    await write(store, apis)
    const first = await store.list()
    expect(first.length).toBeGreaterThan(3)
    for (const body of ['one', 'two', 'three']) await write(store, [...apis, replying('b', body)])
    const added = (await store.list()).filter((name) => !first.includes(name))
    expect(added.map((name) => name.split('-')[0]!).toSorted()).toEqual(['chunks/3', 'chunks/4'])
    expect(await store.list()).toHaveLength(first.length + 1)
  })
}

function raceTests(fresh: ServerOf): void {
  test('a publisher that is overtaken starts again, so the sets never mix', async (context) => {
    const store = await storeAt(fresh(context))
    await write(store, [replying('a', 'first')])
    const overtaken = intercept(store, 2, async (own) => {
      await write(store, manyApis(1_000, 'fast'))
      expect(await bodiesIn(store)).toEqual({ fast: 1_000 })
      return store.write(own)
    })
    expect(await write(overtaken, manyApis(900, 'slow'))).toMatchObject({ revision: 3 })
    expect(await bodiesIn(store)).toEqual({ slow: 900 })
  })

  test('concurrent publishers each get a revision of their own', async (context) => {
    const url = fresh(context)
    await write(await storeAt(url), [replying('a', 'first')])
    const bodies = ['a', 'b', 'c']
    const all = bodies.map(async (body) => write(await storeAt(url), manyApis(600, body)))
    const revisions = (await Promise.all(all)).map(({ revision }) => revision)
    expect(revisions.toSorted((a, b) => a - b)).toEqual([2, 3, 4])
    expect(await bodiesIn(await storeAt(url))).toEqual({ [bodies[revisions.indexOf(4)]!]: 600 })
  })

  test('a cleanup keeps the chunks that the next publisher is writing', async (context) => {
    const store = await storeAt(fresh(context))
    await write(store, [replying('a', 'zero')])
    await write(store, [replying('a', 'one')])
    const name = 'chunks/4-0123'
    const slow = intercept(store, 2, async (own) => {
      const isSwitched = await store.write(own)
      await store.write({ ifHead: own.put!.value, put: { name, value: Buffer.from('next') } })
      return isSwitched
    })
    await write(slow, [replying('a', 'two')])
    const names = (await store.list()).map((each) => each.split('-')[0]!)
    expect(names.toSorted()).toEqual(['chunks/2', 'chunks/3', 'chunks/4', HEAD])
  })
}

function faultTests(fresh: ServerOf): void {
  test('a publisher that dies changes nothing, and the next one removes its chunks', async (context) => {
    const store = await storeAt(fresh(context))
    await write(store, [replying('a', 'old')])
    const before = await store.list()
    const dying = intercept(store, 3, () => new Promise(() => {}))
    void write(dying, manyApis(1_000, 'never'))
    await until('its chunks', async () => (await store.list()).length === before.length + 2)
    expect(await bodiesIn(store)).toEqual({ old: 1 })
    await write(store, [replying('a', 'new')])
    expect(await store.list()).toHaveLength(before.length + 1)
  })

  test('a publisher that gets no response finds its id, even after a later publish', async (context) => {
    const store = await storeAt(fresh(context))
    const deaf = intercept(store, 2, async (own) => {
      await store.write(own)
      await write(store, [replying('a', 'later')])
      throw new Error('the response was lost')
    })
    expect(await write(deaf, [replying('a', 'first')])).toMatchObject({ revision: 1 })
    expect(await bodiesIn(store)).toEqual({ later: 1 })
  })

  test('a chunk that a failover has lost is written again', async (context) => {
    const store = await storeAt(fresh(context))
    await write(
      intercept(store, 1, () => Promise.resolve(true)),
      [replying('a', 'whole')],
    )
    expect(await bodiesIn(store)).toEqual({ whole: 1 })
  })

  test('a gateway whose generation is removed while it reads takes the newest one', async (context) => {
    const url = fresh(context)
    const store = await storeAt(url)
    await write(store, [replying('a', 'one')])
    const own = await storeAt(url)
    const get = async (name: string) => {
      if (name.startsWith('chunks/1-'))
        for (const body of ['two', 'three']) await write(store, [replying('a', body)])
      return own.get(name)
    }
    const alarms = new Alarms(SILENT, Date.now)
    const seen: unknown[] = []
    alarms.onChange(() => seen.push(alarms.list))
    const adopt = async ({ revision }: { revision: number }) => void seen.push(revision)
    const host = {
      url,
      dataDir: temporaryFolder(),
      group: 'default',
      sealKeys: [],
      logger: SILENT,
      alarms,
      adopt,
    }
    const follower = new StoreFollower({ ...methodsOf(own), get }, host)
    onTestFinished(() => follower.stop())
    await follower.start()
    await until('a config', () => seen.length > 0)
    expect(seen).toEqual([3])
  })
}

function damageTests(fresh: ServerOf): void {
  test('a damaged or flushed store removes no route, and a publish repairs it', async (context) => {
    const url = fresh(context)
    const store = await storeAt(url)
    const put = async (name: string, value: Buffer) =>
      store.write({ ifHead: await store.get(HEAD), put: { name, value } })
    await publishTo(url, [replying('a', 'one')])
    const gateway = await follow(url)
    const oldChunk = await store.get((await store.list()).find((name) => name !== HEAD)!)

    // An intact chunk under the name of another one.
    const faulty = intercept(store, 1, (own) => put(own.put!.name, oldChunk!))
    await write(faulty, [replying('a', 'two')])
    await gateway.raises('store', /is damaged at chunks\/2-/)
    expect((await gateway.get('/a')).text).toBe('one')
    await publishTo(url, [replying('a', 'two')])
    await gateway.serves('/a', 'two')
    await gateway.clears('store')

    const head = String(await store.get(HEAD))
    await put(HEAD, Buffer.from(head.replace(/"chunks":\[.*?\]/, '"chunks":[]')))
    await gateway.raises('store', /is damaged, or/)
    await store.write({ ifHead: await store.get(HEAD), deletes: await store.list() })
    await gateway.raises('store', /has no definitions/)
    expect((await gateway.get('/a')).text).toBe('two')
    expect((await gateway.ask('/readyz')).status).toBe(200)
    expect((await publishTo(url, [replying('a', 'three')])).said).toBe('1 created, revision 1')
    await gateway.serves('/a', 'three')
    await gateway.clears('store')
  })

  test('a gateway validates what another version has published, and keeps what it cannot use', async (context) => {
    const url = fresh(context)
    const store = await storeAt(url)
    await publishTo(url, [replying('a', 'one'), replying('b', 'one')])
    const gateway = await follow(url)
    const lines = [replying('a', 'two', { newField: true }), replying('b', 'two')].map((each) => ({
      key: each.name,
      groups: ['default'],
      text: JSON.stringify(each),
    }))
    const newer = intercept(store, 2, ({ ifHead, put }) => {
      const value = encodeHead({ ...decodeHead(put!.value)!, version: '99.0.0' })
      return store.write({ ifHead, put: { name: HEAD, value } })
    })
    await publish(newer, { lines, keys: [], isDryRun: false, check() {}, log() {} })
    await gateway.serves('/b', 'two')
    expect((await gateway.get('/a')).text).toBe('one')
    expect(await gateway.status()).toMatchObject({ quarantined: [{ kind: 'Api', name: 'a' }] })
  })

  test('without its store, a gateway starts from the last good config, and a new one is not ready', async (context) => {
    const url = fresh(context)
    const dataDir = temporaryFolder()
    const first = await follow(url, { dataDir })
    expect((await first.ask('/readyz')).status).toBe(503)
    await publishTo(url, [replying('a')])
    await first.serves('/a', 'a')
    expect((await first.ask('/metrics')).text).toMatch(
      /^raftway_gateway_control_plane_connected 1/m,
    )
    await first.stop()

    const down = `${url.split(':')[0]}://user:hunter2@127.0.0.1:${await freePort()}/raftway`
    const second = await follow(down, { dataDir })
    expect((await second.get('/a')).text).toBe('a')
    expect(await second.status()).toMatchObject({
      revision: 1,
      source: 'last-good-file',
      controlPlane: { connected: false },
      alarms: [{ name: 'store', reason: expect.stringContaining('ECONNREFUSED') }],
    })
    expect(JSON.stringify([second.log, await second.status()])).not.toContain('hunter2')
  })

  test('MCP sessions survive the first restart of a gateway', async (context) => {
    const url = fresh(context)
    const target = await startTarget((_request, response) =>
      response.setHeader('Mcp-Session-Id', 'one').end(),
    )
    onTestFinished(() => target.close())
    const spec = {
      routes: [{ path: '/' }],
      upstream: { targets: [{ url: target.url }], mcp: true },
    }
    await publishTo(url, [{ kind: 'Api', name: 'a', spec }])
    const dataDir = join(temporaryFolder(), 'new')
    const signedId = async (): Promise<string | null> => {
      const gateway = await follow(url, { dataDir })
      const { headers } = await fetch(gateway.url)
      await gateway.stop()
      return headers.get('mcp-session-id')
    }
    const first = await signedId()
    expect(first).toMatch(/^one\./)
    expect(await signedId()).toBe(first)
  })
}

function secretTests(fresh: ServerOf): void {
  test('secrets are sealed, a gateway without the key refuses requests, and keys rotate', async (context) => {
    const url = fresh(context)
    const target = await startTarget(({ headers }, response) => response.end(headers['x-token']))
    onTestFinished(() => target.close())
    const pair = await (await TestAuthority.make('ca')).issue(['shop.example.com'])
    const hmac = [{ keyId: 'bob', secret: 'the-hmac-secret-of-bob-is-this-long' }]
    const plugins = { headers: { request: { set: { 'X-Token': '{{secret.token}}' } } } }
    const set = [
      replying('open'),
      { kind: 'Secret', name: 'token', spec: { value: 'the-token', hosts: [target.url] } },
      { kind: 'Certificate', name: 'shop', spec: pair },
      { kind: 'Consumer', name: 'bob', spec: { credentials: { hmac } } },
      { kind: 'Api', name: 'b', spec: { routes: [{ path: '/b' }], upstream: target.url, plugins } },
    ]
    const [old, next] = [newKey(), newKey()]
    await publishTo(url, set, '--seal-key', tempFile(old))
    const stored = (await textsIn(await storeAt(url))).join('\n')
    expect(stored.match(/"sealed":/g)).toHaveLength(3)
    expect(stored).not.toMatch(/the-token|PRIVATE KEY|the-hmac-secret/)
    expect((await publishTo(url, set, '--seal-key', tempFile(old))).said).toContain('nothing to do')

    const lacking = await follow(url)
    await lacking.raises('seal-key', /sealed with key \w+, which this gateway does not have/)
    expect((await lacking.get('/b')).status).toBe(500)
    expect(target.requests).toEqual([])
    expect((await lacking.get('/open')).status).toBe(200)
    const both = await follow(url, withKeys(next, old))
    expect((await both.get('/b')).text).toBe('the-token')

    const wrong = await tryPublish(url, set, '--seal-key', tempFile(next))
    expect(wrong).toMatchObject({ exit: 4, said: expect.stringContaining('--replace-seal-key') })
    const early = await follow(url, withKeys(next))
    await early.raises('seal-key', /not signed with a key of --seal-key/)
    await publishTo(url, set, '--seal-key', tempFile(`${next}\n${old}`))
    await early.serves('/b', 'the-token')
    await early.clears('seal-key')
    await publishTo(url, set, '--seal-key', tempFile(newKey()), '--replace-seal-key')
    await both.raises('seal-key', /not signed/)
  })
}

/** Runs the commands of the guide, with this server in place of its etcd. */
export function guideTest(serverOf: (context: TestContext) => string | Promise<string>): void {
  test('the commands of the guide print what it shows', { tags: ['smoke'] }, async (context) => {
    const url = newPrefix(await serverOf(context))
    const folder = temporaryFolder()
    const [http, status] = [await freePort(), await freePort()]
    const local = (text: string): string =>
      text
        .replaceAll(/\b808[01]\b/g, (port) => String(port === '8080' ? http : status))
        .replaceAll('etcd://127.0.0.1:2379/raftway', url)
    symlinkSync(LAUNCHER, join(folder, 'raftway'))
    let printed = ''
    const outputs: [string, RegExp][] = []
    for (const { language, mark, text } of blocksOf('docs/guides/etcd-and-redis.md')) {
      const lines = `export PATH=$PWD:$PATH; exec 2>&1; set -e\n${local(text)}`
      if (language === 'text') outputs.push([printed, shown(local(text))])
      else if (language === 'yaml') {
        mkdirSync(dirname(join(folder, mark)), { recursive: true })
        writeFileSync(join(folder, mark), text)
      } else if (text.includes('gateway start')) {
        const gateway = new Command('bash', ['-c', lines], folder)
        onTestFinished(async () => {
          gateway.signalGroup('SIGTERM')
          await gateway.ended
        })
        await gateway.says(/gateway is up/)
      } else {
        printed = await pasteWell(lines, folder)
      }
    }
    expect(outputs).toHaveLength(4)
    for (const [output, pattern] of outputs) expect(output).toMatch(pattern)
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8').trim()
    expect(read('alice.hash')).toBe(hashApiKey(read('alice.key')))
  })
}

function write(store: Store, set: readonly object[]): ReturnType<typeof publish> {
  const loaded = set.map((each) => {
    const parsed = parseDefinition(each)
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
    return { definition: parsed.value, place: () => '' }
  })
  return publish(store, {
    lines: prepareSet(loaded, []),
    keys: [],
    isDryRun: false,
    check() {},
    log() {},
  })
}

function methodsOf(store: Store): Store {
  return {
    url: store.url,
    get: (name) => store.get(name),
    list: () => store.list(),
    write: (each) => store.write(each),
    watch: (onChange) => store.watch(onChange),
    close: () => store.close(),
  }
}

/** Passes the `nth` write, counted from 1, to `instead`. */
function intercept(store: Store, nth: number, instead: (own: Write) => Promise<boolean>): Store {
  let count = 0
  return {
    ...methodsOf(store),
    write: (own) => (++count === nth ? instead(own) : store.write(own)),
  }
}

/** The definitions of the current generation, which must be intact. */
async function textsIn(store: Store): Promise<readonly string[]> {
  const head = decodeHead(await store.get(HEAD))!
  const chunks = await Promise.all(head.chunks.map((name) => readChunk(store, name)))
  expect(chunks).not.toContain(null)
  return chunks.flatMap((chunk) => splitLines(chunk!).map(({ text }) => text))
}

/** How many APIs respond with each body. */
async function bodiesIn(store: Store): Promise<Readonly<Record<string, number>>> {
  const bodies = Map.groupBy(await textsIn(store), (text) => /"body":"(\w+)"/.exec(text)![1]!)
  return Object.fromEntries([...bodies].map(([body, all]) => [body, all.length]))
}
