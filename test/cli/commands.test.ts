// @module-tag slow
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { request } from 'undici'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { CommandBench } from './command-bench.ts'
import { raftway as runWords, type Around, type Ran } from './terminal.ts'
import { TestWatch } from '../conformance/api-client.ts'

// Client commands against a real node, all in this process.

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open()
})

afterAll(() => node.close())

beforeEach(() => node.empty())

const raftway = (line: string, around?: Around): Promise<Ran> => node.run(line, around)

async function json(line: string, around: Around = {}): Promise<Record<string, unknown>> {
  const { out, exit } = await raftway(`${line} -o json`, around)
  expect(exit).toBe(0)
  return JSON.parse(out) as Record<string, unknown>
}

async function revision(): Promise<number> {
  return Number((await json('get all'))['revision'])
}

const UPSTREAM = 'kind: Upstream\nname: pets\nspec:\n  targets:\n    - url: http://127.0.0.1:1\n'
const API =
  'kind: Api\nname: petstore\nspec:\n  hosts: [pets.example.com]\n  routes:\n    - path: /pets/\n      rewrite: { prefix: /v2/ }\n  upstream: pets\n'
const BOTH = `${UPSTREAM}---\n${API}`

describe('apply', () => {
  test('creates, skips and changes definitions, each time in one revision', async () => {
    const before = await revision()
    const created = await raftway('apply -f -', { stdin: BOTH })
    expect(created).toEqual({
      exit: 0,
      out: 'Upstream/pets created\nApi/petstore created\n',
      said: `${node.announcement}\n2 created, revision ${before + 1}`,
    })
    const again = await raftway('apply -f -', { stdin: BOTH })
    expect(again).toEqual({
      exit: 0,
      out: 'Upstream/pets unchanged\nApi/petstore unchanged\n',
      said: `${node.announcement}\nnothing to do: 2 unchanged, revision ${before + 1}`,
    })
    const changed = await json('apply -f -', { stdin: BOTH.replace('/v2/', '/v3/') })
    expect(changed).toEqual({
      revision: before + 2,
      dryRun: false,
      results: [
        { kind: 'Upstream', name: 'pets', change: 'unchanged' },
        { kind: 'Api', name: 'petstore', change: 'changed' },
      ],
    })
    const { items } = (await json('history --limit 1')) as { items: { changes: unknown[] }[] }
    expect(items[0]?.changes).toEqual([{ op: 'put', kind: 'Api', name: 'petstore' }])
  })

  test('--prune deletes definitions that are not in the files, of the selected kinds', async () => {
    await raftway('apply -f -', { stdin: BOTH })
    expect((await raftway('apply -f - --prune', { stdin: UPSTREAM })).said).toContain(
      'nothing to do',
    )
    const dry = await raftway('apply -f - --prune --kinds api --dry-run', { stdin: UPSTREAM })
    expect(dry.out).toBe('Upstream/pets unchanged (dry run)\nApi/petstore deleted (dry run)\n')
    expect(dry.said).toContain('nothing was changed')
    expect((await raftway('get api petstore')).exit).toBe(0)
    const other = 'apply -f - --prune --kinds api -l team=other'
    expect((await raftway(other, { stdin: UPSTREAM })).said).toContain('nothing to do')
    const pruned = await raftway('apply -f - --prune --kinds api', { stdin: UPSTREAM })
    expect(pruned.out).toBe('Upstream/pets unchanged\nApi/petstore deleted\n')
    expect((await raftway('get api petstore')).exit).toBe(5)
    expect((await raftway('get upstream pets')).exit).toBe(0)
  })

  test.each(['--kinds Api', '-l team=a'])('%s without --prune is refused', async (selector) => {
    const before = await revision()
    const { exit, said } = await raftway(`apply -f - ${selector}`, { stdin: BOTH })
    expect([exit, await revision()]).toEqual([2, before])
    expect(said).toContain('add --prune, or omit them')
  })

  test('refuses everything if one definition is invalid, with file, line and column of every issue', async () => {
    const file = join(node.folder, 'bad.yaml')
    await writeFile(file, `${UPSTREAM}---\n${API.replace('upstream: pets', 'upstream: cats')}`)
    const before = await revision()
    const { exit, out, said } = await raftway(`apply -f ${file}`)
    expect(exit).toBe(8)
    expect(out).toBe('')
    expect(said).toContain(`${file}:14:3: spec.upstream: no Upstream "cats"`)
    expect(await revision()).toBe(before)
  })

  test('reports the right document for an issue when unchanged definitions were not sent', async () => {
    await raftway('apply -f -', { stdin: BOTH })
    const stdin = `${BOTH}---\n${API.replace('name: petstore', 'name: second').replace('upstream: pets', 'upstream: x')}`
    const { said } = await raftway('apply -f -', { stdin })
    expect(said).toContain('<stdin>:23:3: spec.upstream: no Upstream "x"')
  })

  test('changes nothing and exits 4 if the revision guard fails', async () => {
    const before = await revision()
    const stale = await raftway(`apply -f - --if-revision ${before - 1}`, { stdin: UPSTREAM })
    expect(stale.exit).toBe(4)
    expect(stale.said).toMatch(/^cluster: .+\nREVISION_CONFLICT: /)
    expect((await raftway(`apply -f - --if-revision ${before}`, { stdin: UPSTREAM })).exit).toBe(0)
    const unchanged = await raftway(`apply -f - --if-revision ${before}`, { stdin: UPSTREAM })
    expect(unchanged.exit).toBe(4)
  })

  test('stores message and author in the history', async () => {
    await runWords(['apply', '-f', '-', '-m', 'pets are back'], {
      stdin: UPSTREAM,
      env: { RAFTWAY_CONTROL: node.url },
    })
    const { items } = (await json('history upstream pets --limit 1')) as {
      items: { message: string; author: string }[]
    }
    expect(items[0]).toMatchObject({ message: 'pets are back', author: expect.stringMatching(/@/) })
    expect((await raftway('history')).out).toContain('pets are back')
  })
})

describe('waiting for gateways', () => {
  /** A gateway as the API sees it: a watch and reports. */
  async function connectGateway(name: string): Promise<{
    report(revision: number, more?: object): Promise<void>
    leave(): void
  }> {
    const leaving = new AbortController()
    const watch = await request(`${node.url}/v1/watch?gateway=${name}`, { signal: leaving.signal })
    watch.body.on('error', () => {})
    watch.body.resume()
    return {
      async report(at, more = {}) {
        const current = await TestWatch.open(node.url, `?gateway=${name}`)
        const { hash } = await current.nextOf('snapshot-end')
        current.close()
        const answer = await request(`${node.url}/v1/gateways/${name}/report`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ revision: at, hash, version: '1', quarantined: [], ...more }),
        })
        await answer.body.dump()
        expect(answer.statusCode).toBe(204)
      },
      leave: () => leaving.abort(),
    }
  }

  test('ends when all have applied the change; otherwise lists the others and exits 6', async () => {
    const gateway = await connectGateway('gw1')
    try {
      await gateway.report(await revision())
      const behind = await raftway('apply -f - --wait --timeout 50ms', { stdin: BOTH })
      expect(behind.exit).toBe(6)
      expect(behind.out).toBe('Upstream/pets created\nApi/petstore created\n')
      expect(behind.said).toContain('0 of 1 gateways serve revision')
      expect(behind.said).toMatch(/behind: gw1 at revision \d+: /)

      const deleted = raftway('delete api petstore --wait --timeout 20s')
      const before = await revision()
      await expect.poll(revision).toBeGreaterThanOrEqual(before)
      await expect.poll(async () => (await raftway('get api petstore')).exit).toBe(5)
      await gateway.report(await revision())
      const { exit, out, said } = await deleted
      expect({ exit, out }).toEqual({ exit: 0, out: 'Api/petstore deleted\n' })
      expect(said).toContain('1 of 1 gateways serve revision')
    } finally {
      gateway.leave()
    }
  })

  test('includes a lost gateway until it is forgotten', async () => {
    const gateway = await connectGateway('gw3')
    await gateway.report((await revision()) - 1, { status: 'serving' })
    const connected = await raftway('gateway forget gw3')
    expect(connected).toMatchObject({ exit: 4 })
    expect(connected.said).toContain('gw3 is connected to n1: stop it')
    gateway.leave()
    const lost = await raftway('apply -f - --wait', { stdin: BOTH })
    expect(lost.exit).toBe(6)
    expect(lost.said).toContain('If it is permanently gone: raftway gateway forget gw3')
    expect(await raftway('gateway forget gw3')).toMatchObject({ exit: 0, out: 'gw3 forgotten\n' })
    expect((await raftway('delete api petstore --wait')).exit).toBe(0)
    expect((await raftway('get gateways')).out).not.toContain('gw3')
    expect((await raftway('gateway forget gw3')).exit).toBe(5)
  })

  test('gateways lists them with their revisions', async () => {
    const gateway = await connectGateway('gw2')
    try {
      await gateway.report(await revision())
      const { out } = await raftway('get gateways')
      expect(out).toMatch(/^NAME +NODE +CONNECTED +REVISION/)
      expect(out).toMatch(/^gw2 +n1 +yes +\d+ +0 /m)
    } finally {
      gateway.leave()
    }
  })
})

describe('get, delete and export', () => {
  test('get prints a table, YAML that can be applied, or JSON', async () => {
    await raftway('apply -f -', { stdin: BOTH })
    const table = await raftway('get apis')
    expect(table.out).toMatch(
      /^NAME +HOSTS +ROUTES +UPSTREAM +REVISION\npetstore +pets\.example\.com +\/pets\/ +pets +\d+\n$/,
    )
    const calling =
      'kind: Api\nname: in\nspec: { internal: true, routes: [{ path: / }], upstream: pets }\n---\n' +
      'kind: Api\nname: out\nspec: { hosts: [o.example], routes: [{ path: / }], upstream: { api: in } }\n'
    await raftway('apply -f -', { stdin: calling })
    expect((await raftway('get apis')).out).toMatch(/^out +o\.example +\/ +Api\/in +\d+$/m)
    const yaml = await raftway('get api petstore -o yaml')
    expect(yaml.out).not.toContain('evision')
    expect((await raftway('apply -f -', { stdin: yaml.out })).said).toContain('nothing to do')
    expect(await json('get api petstore')).toMatchObject({
      kind: 'Api',
      spec: { upstream: 'pets' },
    })
    expect(await json('get upstreams')).toMatchObject({ items: [{ name: 'pets' }] })
    expect((await json('get upstreams --stale'))['items']).toHaveLength(1)
  })

  test('get reads every page, and filters by label', async () => {
    const many = Array.from({ length: 1_205 }, (_, at) => ({
      kind: 'Upstream',
      name: `u${String(at).padStart(4, '0')}`,
      labels: { parity: at % 2 === 0 ? 'even' : 'odd' },
      spec: { targets: [{ url: 'http://127.0.0.1:1' }] },
    }))
    expect((await raftway('apply -f -', { stdin: JSON.stringify(many) })).exit).toBe(0)
    expect((await json('get upstreams'))['items']).toHaveLength(1_205)
    expect((await json('get upstreams --label parity=odd'))['items']).toHaveLength(602)
  })

  test('get exits 5 for a missing definition, and prints no data', async () => {
    const missing = await raftway('get api nope')
    expect(missing).toMatchObject({ exit: 5, out: '' })
    expect(missing.said).toMatch(/^DEFINITION_NOT_FOUND: /)
    expect(await raftway('get apis')).toEqual({ exit: 0, out: '', said: 'there is no Api yet' })
    expect((await raftway('delete api nope')).exit).toBe(5)
  })

  test('delete respects its guard, its dry run, and definitions that still need the deleted one', async () => {
    await raftway('apply -f -', { stdin: BOTH })
    const needed = await raftway('delete upstream pets')
    expect(needed.exit).toBe(8)
    expect(needed.said).toContain('Api/petstore.spec.upstream')
    expect((await raftway('delete api petstore --if-revision 1')).exit).toBe(4)
    expect((await raftway('delete api petstore --dry-run')).out).toContain('dry run')
    expect((await raftway('get api petstore')).exit).toBe(0)
    expect((await raftway('delete api petstore')).out).toBe('Api/petstore deleted\n')
  })

  test('export prints the current config in both formats, and earlier revisions', async () => {
    await raftway('apply -f -', { stdin: BOTH })
    const at = await revision()
    const yaml = await raftway('get all')
    expect(
      [...parseAllDocuments(yaml.out)].map((each) => (each.toJS() as { name: string }).name),
    ).toEqual(['pets', 'petstore'])
    const asJson = await raftway('get all -o json')
    for (const stdin of [yaml.out, asJson.out]) {
      expect((await raftway('apply -f - --prune', { stdin })).said).toContain('nothing to do')
    }
    await raftway('delete api petstore')
    const earlier = await raftway(`get all --revision ${at}`)
    expect(earlier.out).toBe(yaml.out)
    expect((await raftway('get all --revision 999999')).exit).toBe(5)
  })
})

/** 15 definitions of 0.9 MB, which is more than one body can hold, and one that they refer to. */
function largeImport(): { readonly many: readonly object[]; readonly last: object } {
  const pages = Object.fromEntries(ERROR_CODES_OF_KEYS.map((code) => [code, 'x'.repeat(65_000)]))
  const many = Array.from({ length: 15 }, (_, at) => ({
    kind: 'Api',
    name: `many-${at}`,
    labels: { many: 'yes' },
    spec: { upstream: 'last', routes: [{ path: `/many/${at}` }], errors: { pages } },
  }))
  const targets = [{ url: 'http://127.0.0.1:1' }]
  return { many, last: { kind: 'Upstream', name: 'last', spec: { targets } } }
}

test('if others write during a large import, it plans again and reports everything it did', async () => {
  const { many, last } = largeImport()
  const stdin = JSON.stringify([...many, last])
  let transactions = 0
  const between = createServer((asked, response) => {
    void (async () => {
      const chunks = (await asked.toArray()) as Buffer[]
      const { method = '', url = '' } = asked
      if (method === 'POST' && ++transactions === 2)
        await raftway('apply -f -', { stdin: UPSTREAM })
      const { 'content-type': type = '' } = asked.headers
      const answer = await request(`${node.url}${url}`, {
        method: method as 'GET',
        ...(method === 'GET' ? {} : { body: Buffer.concat(chunks) }),
        headers: { 'content-type': type },
      })
      response.writeHead(answer.statusCode, { 'content-type': 'application/json' })
      response.end(await answer.body.text())
    })()
  })
  await new Promise<void>((resolve) => between.listen(0, '127.0.0.1', resolve))
  const { port } = between.address() as AddressInfo
  const line = `apply -f - --prune --kinds Api --control http://127.0.0.1:${port}`
  const applied = await raftway(line, { stdin })
  between.close()
  expect(applied.exit).toBe(0)
  expect(applied.said).toContain('16 created, revision')
  expect(applied.out.split('\n').filter((each) => each.endsWith(' created'))).toHaveLength(16)
})

test('an import too large for one transaction is validated as a whole, and written in several', async () => {
  const { many, last } = largeImport()
  const before = await revision()
  const refused = await raftway('apply -f -', { stdin: JSON.stringify(many) })
  expect([refused.exit, await revision()]).toEqual([8, before])
  // The definition that the others refer to comes last.
  const applied = await raftway('apply -f -', { stdin: JSON.stringify([...many, last]) })
  expect(applied.said).toContain('16 definitions are checked, and written in 2 transactions')
  expect((await raftway('explain GET /many/7')).out).toContain('many-7')
  const prune = 'apply -f - --prune --kinds Api -l many'
  expect((await raftway(prune, { stdin: JSON.stringify([last]), typed: ['y'] })).said).toContain(
    '15 deleted',
  )
  await raftway('delete upstream last')
})

const ERROR_CODES_OF_KEYS =
  'API_KEY_MISSING API_KEY_INVALID API_KEY_EXPIRED API_KEY_DISABLED API_KEY_UNVERIFIED NOT_FOUND BAD_REQUEST BODY_TOO_LARGE INTERNAL OVERLOADED TOKEN_MISSING TOKEN_INVALID TOKEN_EXPIRED UPSTREAM_TIMEOUT'.split(
    ' ',
  )

test('apply writes Tokens and Revocations only with --access', async () => {
  await raftway('apply -f -', { stdin: BOTH })
  await raftway('token create --role admin --name boss')
  const usual = await raftway('get all')
  expect(usual.out).not.toContain('boss')
  expect(usual.said).toContain('1 of kind Token or Revocation left out, --all prints them')
  const all = (await raftway('get all --all')).out
  expect(all).toContain('kind: Token')
  expect((await raftway('apply -f - --prune', { stdin: usual.out })).said).toContain(
    'nothing to do',
  )
  expect((await raftway('get token boss')).exit).toBe(0)
  expect((await raftway('apply -f -', { stdin: all })).said).toContain('nothing to do')
  await raftway('delete token boss')
  const refused = await raftway('apply -f -', { stdin: all })
  expect(refused.exit).toBe(8)
  expect(refused.said).toContain('Token "boss" controls access to the cluster: add --access')
  expect((await raftway('get token boss')).exit).toBe(5)
  expect((await raftway('apply -f - --access', { stdin: all })).exit).toBe(0)
  expect((await raftway('get token boss')).exit).toBe(0)
  await raftway('delete token boss')
})

test('keys created in the cluster survive files that do not mention them', async () => {
  const stdin = 'kind: Consumer\nname: carol\nspec: {roles: [reader]}\n'
  await raftway('apply -f -', { stdin })
  await raftway('key create carol --name phone')
  expect((await raftway('apply -f -', { stdin })).said).toContain('nothing to do')
  expect((await raftway('diff -f -', { stdin })).exit).toBe(0)
  const changed = stdin.replace('reader', 'writer')
  for (const line of ['apply -f -', 'apply -f - --prune']) {
    expect((await raftway(line, { stdin: changed })).exit).toBe(0)
    expect((await raftway('key list carol')).out).toContain('phone')
  }
  // A file with handwritten fields does not mention keys.
  const subjects = stdin.replace('{', '{credentials: {subjects: [{subject: carol}]}, ')
  await raftway('apply -f -', { stdin: subjects })
  expect((await raftway('diff -f -', { stdin: subjects })).exit).toBe(0)
  expect((await raftway('key list carol')).out).toContain('phone')
  await raftway('apply -f -', { stdin: stdin.replace('{', '{credentials: {}, ') })
  expect((await raftway('key list carol')).out).not.toContain('phone')
  await raftway('delete consumer carol')
})

test('apply lists credentials that an old file restores or removes, in the dry run and afterwards', async () => {
  await raftway('consumer create alice')
  await raftway('key create alice --name phone')
  const old = (await raftway('get all')).out
  await raftway('key revoke alice phone')
  await raftway('key create alice --name late')
  for (const line of ['apply -f - --access --dry-run', 'apply -f - --access']) {
    const { said } = await raftway(line, { stdin: old })
    expect(said).toContain('grants access to key phone of Consumer/alice\n')
    expect(said).toContain('removes access for key late of Consumer/alice\n')
  }
  expect((await raftway('apply -f -', { stdin: old })).said).not.toContain('grants access to')
})

describe('diff, history and rollback', () => {
  test('diff compares files with the cluster by line, and exits 3', async () => {
    await raftway('apply -f -', { stdin: BOTH })
    expect((await raftway('diff -f -', { stdin: BOTH })).exit).toBe(0)
    const { exit, out } = await raftway('diff -f -', { stdin: BOTH.replace('/v2/', '/v3/') })
    expect(exit).toBe(3)
    expect(out).toContain('~ Api/petstore\n')
    expect(out).toContain('-         prefix: /v2/\n+         prefix: /v3/\n')
    const pruned = await raftway('diff -f - --prune --kinds api', { stdin: UPSTREAM })
    expect(pruned.out).toMatch(/^- Api\/petstore\n- kind: Api\n/)
    expect((await raftway('diff -f -', { stdin: UPSTREAM })).exit).toBe(0)
    const changed = BOTH.replace('/v2/', '/v3/')
    expect((await raftway('diff -f - --kinds Api', { stdin: changed })).exit).toBe(3)
    expect((await raftway('diff -f - --kinds Upstream', { stdin: changed })).exit).toBe(0)
    expect((await raftway('diff -f - -l team=a', { stdin: changed })).exit).toBe(0)
  })

  test('diff compares two revisions', async () => {
    const from = await revision()
    await raftway('apply -f -', { stdin: BOTH })
    const { exit, out, said } = await raftway(`diff ${from} ${from + 1}`)
    expect(exit).toBe(3)
    expect(out).toContain('+ Upstream/pets')
    expect(said).toContain('2 added')
    const upstreams = await raftway(`diff ${from} ${from + 1} --kinds Upstream`)
    expect(upstreams.said).toContain('1 added')
    const back = await raftway(`diff ${from + 1} ${from} -o json`)
    expect(back.exit).toBe(3)
    expect(JSON.parse(back.out)).toMatchObject({
      from: from + 1,
      to: from,
      changes: [{ op: 'removed' }, { op: 'removed' }],
    })
    expect((await raftway(`diff ${from} ${from}`)).exit).toBe(0)
    expect((await raftway('diff 1 999999')).exit).toBe(5)
  })

  test('rollback restores an old state as a new revision', async () => {
    await raftway('apply -f -', { stdin: BOTH })
    const at = await revision()
    await raftway('delete api petstore')
    const { exit, out, said } = await raftway(`revert --to ${at} -m oops`)
    expect({ exit, out }).toEqual({ exit: 0, out: 'Api/petstore restored\n' })
    expect(said).toBe(`${node.announcement}\nas at revision ${at}, in revision ${at + 2}`)
    expect((await raftway(`diff ${at} ${at + 2}`)).exit).toBe(0)
    expect((await raftway(`revert --to ${at}`)).said).toContain('nothing to do')
    expect((await raftway('revert --to 999999')).exit).toBe(5)
  })

  test('rollback restores a revoked key only with --access, and lists each key that works again', async () => {
    await raftway('consumer create alice')
    await raftway('key create alice --name phone')
    const at = await revision()
    await raftway('key revoke alice phone')
    await raftway('consumer disable alice')
    const plain = await raftway(`revert --to ${at}`)
    expect(plain.out).toBe('')
    expect(plain.said).toContain(
      'not restored: Consumer/alice, key phone of Consumer/alice; use --access to restore them',
    )
    const names = 'Consumer/alice works again\nkey phone of Consumer/alice works again\n'
    const dry = await raftway(`revert --to ${at} --access --dry-run`)
    expect(dry.out).toBe(`Consumer/alice restored\n${names}`)
    expect((await raftway('key list alice')).out).not.toContain('phone')
    expect((await raftway(`revert --to ${at} --access`)).out).toBe(dry.out)
    expect((await raftway('key list alice')).out).toContain('phone')
    await raftway('consumer create bob')
    expect((await raftway(`revert --to ${at} --access`)).out).toBe(
      'Consumer/bob deleted\nConsumer/bob no longer works\n',
    )
  })
})

describe('explain', () => {
  test('reports that an API requires https', async () => {
    const stdin =
      'kind: Api\nname: safe\nspec:\n  hosts: [safe.example]\n  https: redirect\n  routes: [{ path: / }]\n  upstream: http://127.0.0.1:1\n'
    await raftway('apply -f -', { stdin })
    const { out } = await raftway('explain GET http://safe.example/')
    expect(out).toContain('  https: requests without TLS are redirected or refused')
  })

  test.for([
    ['tools/call', 'read_page', 'MCP tools/call read_page: never retried, allowed for everybody'],
    [
      'tools/call',
      'edit',
      'MCP tools/call edit: never retried, allowed for role editor, Plan/gold',
    ],
    ['tools/call', 'drop', 'MCP tools/call drop: never retried, allowed for nobody'],
    ['tools/list', null, 'MCP tools/list: retried after a failure'],
  ] as const)('names the MCP call %s %s', async ([method, name, line]) => {
    const allow = [
      { tools: ['read_*'] },
      { tools: ['edit', 'read_page'], roles: ['editor'], plans: ['gold'] },
    ]
    const upstream = { targets: [{ url: 'http://127.0.0.1:1' }], mcp: true }
    const spec = {
      hosts: ['mcp.example'],
      routes: [{ path: '/' }],
      upstream,
      plugins: { 'mcp-tools': { allow } },
    }
    await raftway('apply -f -', { stdin: JSON.stringify({ kind: 'Api', name: 'tools', spec }) })
    const headers = `-H Mcp-Method:${method}${name === null ? '' : ` -H Mcp-Name:${name}`}`
    expect((await raftway(`explain POST http://mcp.example/ ${headers}`)).out).toContain(
      `  ${line}\n`,
    )
    await raftway('delete api tools')
  })

  test('shows the decision of the cluster, with the given headers', async () => {
    const canary = API.replace('petstore', 'canary').replace(
      '- path: /pets/',
      "- path: /pets/\n      headers: { x-canary: 'yes' }",
    )
    await raftway('apply -f -', { stdin: `${BOTH}---\n${canary}` })
    const plain = await raftway('explain GET http://pets.example.com/pets/1')
    expect(plain.out).toContain('→ Api/petstore route 0: prefix /pets/ on pets.example.com')
    expect(plain.out).toContain('goes to Upstream/pets as /v2/1')
    expect(plain.out).toContain('Api/canary route 0')
    const withHeader = await runWords(
      ['explain', 'GET', 'http://pets.example.com/pets/1', '-H', 'X-Canary: yes'],
      { env: { RAFTWAY_CONTROL: node.url } },
    )
    expect(withHeader.out).toContain('→ Api/canary route 0')
    expect((await raftway('explain GET http://other.example.com/')).exit).toBe(5)
  })
})

describe('cluster', () => {
  test('status shows the leader, the revision, and that all nodes are healthy', async () => {
    // On a busy machine, the files of the large writes above may still be late.
    await expect
      .poll(async () => (await raftway('cluster status')).out)
      .not.toContain('definition-files')
    const { exit, out } = await raftway('cluster status')
    expect(exit).toBe(0)
    expect(out).toContain(`n1 leads in term `)
    expect(out).toContain(`revision ${await revision()}`)
    expect(out).toMatch(/^n1 +voter +leader +up +0 +\d+ +http:/m)
    expect(await json('cluster status')).toMatchObject({
      leader: 'n1',
      members: [{ name: 'n1', role: 'voter', state: 'leader', condition: 'up', lag: 0 }],
      gateways: { behind: expect.any(Number) },
    })
  })

  test('members, leader and version print their results', async () => {
    expect((await raftway('cluster members')).out).toMatch(/^n1 +voter/m)
    expect((await raftway('cluster leader')).out).toBe(`n1 ${node.url}\n`)
    expect(await json('version')).toMatchObject({
      client: { version: expect.stringMatching(/^\d/) },
      server: { url: node.url, version: expect.stringMatching(/^\d/) },
    })
  })

  test('impossible membership changes are refused with their own error codes', async () => {
    expect(await raftway('cluster remove n1')).toMatchObject({ exit: 4, out: '' })
    expect((await raftway('cluster remove nobody')).exit).toBe(5)
    expect((await raftway('cluster promote nobody')).exit).toBe(5)
    expect((await raftway('cluster transfer-leader nobody')).exit).toBe(5)
    expect((await raftway('cluster add nowhere')).exit).toBe(2)
  })

  test('without a reachable node, commands exit 6 with a reason', async () => {
    const { exit, said } = await raftway('cluster status --control http://127.0.0.1:1')
    expect(exit).toBe(6)
    expect(said).toMatch(/^UNREACHABLE: cannot reach http:\/\/127\.0\.0\.1:1/)
    expect((await raftway('version --control http://127.0.0.1:1')).exit).toBe(0)
  })
})

describe('watch', () => {
  async function watched(line: string, seen: RegExp, act: () => Promise<unknown>): Promise<Ran> {
    const stop = new AbortController()
    const found = Promise.withResolvers<void>()
    const out: string[] = []
    const watching = raftway(line, {
      stop: stop.signal,
      onOut(text) {
        out.push(text)
        if (seen.test(out.join(''))) found.resolve()
      },
    })
    await act()
    await found.promise
    stop.abort()
    return watching
  }

  test('prints changes in human-readable form, and distinguishes created from deleted', async () => {
    const from = await revision()
    const { exit, out } = await watched(
      `get all -w --revision ${from}`,
      /- Upstream\/pets/,
      async () => {
        await raftway('apply -f -', { stdin: UPSTREAM })
        await raftway('delete upstream pets')
      },
    )
    expect(exit).toBe(0)
    expect(out).toMatch(
      new RegExp(`^\\S+Z ${from + 1} \\+ Upstream/pets\\n\\S+Z ${from + 2} - Upstream/pets\\n$`),
    )
  })

  test('prints every line of the stream in machine-readable form', async () => {
    await raftway('apply -f -', { stdin: UPSTREAM })
    const { out } = await watched('get all -w -o json', /snapshot-end/, async () => {})
    const lines = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { type: string })
    expect(lines.map(({ type }) => type)).toEqual(['snapshot', 'definition', 'snapshot-end'])
  })
})
