// Goal: a gateway can only use a name that its token allows, in every call with a gateway name.
// @module-tag slow
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { TestWatch } from '../../conformance/api-client.ts'
import { tryPut } from '../../kit/put.ts'
import { CALLS, GATEWAY_CALLS } from './rights-table.ts'
import { addToken, callAs, makeToken } from '../../nodes/tokens.ts'
import { startRelayed, type RelayedCluster } from '../../nodes/network.ts'

let running: RelayedCluster
beforeAll(async () => {
  running = await startRelayed(2, { auth: 'on', electionMs: 500 })
})
afterAll(() => running.close())
// A name belongs to its token, and the tests use the same names.
afterEach(deleteTokens)

async function deleteTokens(): Promise<void> {
  const operations = [...running.node(0).state.view('Token')].map(({ kind, name }) => ({
    op: 'delete',
    kind,
    name,
  }))
  await callAs(running.adminToken, running.url(0), 'POST /v1/transactions', {
    json: { operations },
  })
  await running.settled()
}

/** `let in`, or the code and text of the refusal. The bodies are empty, so an authorized request fails later. */
async function outcome(token: string, line: string, name: string, at = 0): Promise<string> {
  // An accepted watch would never end.
  const asked = line.replace('{name}', name).replace('GET', 'HEAD')
  const reply = await callAs(token, running.url(at), asked)
  if (asked.startsWith('HEAD')) return reply.status === 200 ? 'let in' : `status ${reply.status}`
  const isRefused = reply.status === 401 || reply.status === 403
  return isRefused ? `${reply.body.code}: ${reply.body.detail}` : 'let in'
}

async function enrolledWith(token: string): Promise<readonly string[]> {
  const { body } = await callAs(running.adminToken, running.url(0), `GET /v1/tokens/${token}`)
  return body.spec.enrolled.map(({ name }: { readonly name: string }) => name)
}

test('this test tries every call that names a gateway', () => {
  // Only operators can forget gateways; gateways themselves cannot.
  const calls = CALLS.filter(
    (line) =>
      ![
        'DELETE /v1/gateways/{name}',
        'POST /v1/gateways/{name}/confirm',
        'POST /v1/gateways/{name}/compare',
      ].includes(line),
  )
  const named = calls.filter((line) => line.includes('/gateways/{name}') || line.includes('/watch'))
  const tried = GATEWAY_CALLS.map((line) => line.replace(/\?.*/, ''))
  expect(tried.toSorted()).toEqual(named.toSorted())
})

describe.each(GATEWAY_CALLS)('%s', (line) => {
  test.each([0, 1])(
    'a new token is bound to the first gateway name that uses it (node %i)',
    async (at) => {
      const token = `first-${randomUUID()}`
      const text = await addToken(running, token, { role: 'gateway' })
      expect(await outcome(text, line, 'gw1', at)).toBe('let in')
      expect(await enrolledWith(token)).toEqual(['gw1'])
      const refused = await outcome(text, line, 'gw2', at)
      expect(refused).toMatch(/^(status 403|TOKEN_USED_UP: .*for gw1, not for gw2.*--names gw2)$/)
      expect(await outcome(text, line, 'gw1', 1 - at)).toBe('let in')
    },
  )

  test('a token with gateway names is valid for those, and using it writes nothing', async () => {
    const token = `named-${randomUUID()}`
    const text = await addToken(running, token, { role: 'gateway', names: ['edge-*'] })
    for (const at of [0, 1]) {
      expect(await outcome(text, line, 'edge-7', at)).toBe('let in')
      const refused = await outcome(text, line, 'gw1', at)
      expect(refused).toMatch(/^(status 403|FORBIDDEN: .*for edge-\*, not for gw1.*--names gw1)$/)
    }
    expect(await enrolledWith(token)).toEqual([])
  })
})

test('two gateways that use one new token at the same time get one name', async () => {
  // The requests overlap in about one round of five.
  for (let round = 0; round < 30; round++) {
    const text = await addToken(running, `raced-${round}`, { role: 'gateway' })
    const names = ['gw1', 'gw2', 'gw3', 'gw4']
    const outcomes = await Promise.all(
      names.map((name, at) => outcome(text, 'POST /v1/gateways/{name}/report', name, at % 2)),
    )
    expect(outcomes.filter((each) => each === 'let in')).toHaveLength(1)
    expect(await enrolledWith(`raced-${round}`)).toHaveLength(1)
    await deleteTokens()
  }
})

test('without a leader a new gateway waits, and a known gateway is accepted', async () => {
  const [old, fresh] = [
    await addToken(running, 'known-before', { role: 'gateway' }),
    await addToken(running, 'comes-late', { role: 'gateway' }),
  ]
  expect(await outcome(old, 'GET /v1/watch?gateway={name}', 'gw1')).toBe('let in')
  await running.settled()
  running.network.mayCampaign = () => false
  await running.network.isolate(0)
  expect(await outcome(old, 'GET /v1/watch?gateway={name}', 'gw1', 1)).toBe('let in')
  const reply = await callAs(fresh, running.url(1), 'POST /v1/gateways/gw2/report', { json: {} })
  running.network.mayCampaign = (from) => from === 0
  await running.network.reconnect(0)
  await running.lead(0)
  expect(reply.body.code).toBe('NO_LEADER')
  expect(await outcome(fresh, 'GET /v1/watch?gateway={name}', 'gw2')).toBe('let in')
})

test('an open watch ends once its token is bound to other names', async () => {
  const made = makeToken('renamed', { role: 'gateway', names: ['gw*'] })
  expect(
    (await tryPut(running.url(0), 'tokens/renamed', made.spec, { token: running.adminToken }))
      .status,
  ).toBe(201)
  const headers = { authorization: `Bearer ${made.text}` }
  const watch = await TestWatch.open(running.url(1), '?gateway=gw1', headers)
  await watch.nextOf('snapshot-end')
  await tryPut(
    running.url(0),
    'tokens/renamed',
    { ...made.spec, names: ['edge-*'] },
    { token: running.adminToken },
  )
  const closed = await watch.nextOf('closed')
  expect(closed.reason).toContain('for edge-*, not for gw1')
})

test('an admin may act as any gateway', async () => {
  for (const line of GATEWAY_CALLS)
    for (const name of ['gw1', 'gw2'])
      expect(await outcome(running.adminToken, line, name)).toBe('let in')
})

describe.each([
  ['for one gateway', {}],
  ['for any number of gateways', { names: ['held-*'] }],
])('a name that a token %s has used', (_what, spec) => {
  const REPORT = 'POST /v1/gateways/{name}/report'
  const asAdmin = (line: string, json?: object) =>
    callAs(running.adminToken, running.url(1), line, json === undefined ? {} : { json })

  /** A gateway that watches the first node, and an unused token. */
  async function held() {
    const name = `held-${randomUUID()}`
    const own = await addToken(running, 'owner', { role: 'gateway', ...spec })
    const other = await addToken(running, 'other', { role: 'gateway' })
    const watch = await TestWatch.open(running.url(0), `?gateway=${name}`, {
      authorization: `Bearer ${own}`,
    })
    await watch.nextOf('snapshot-end')
    const listed = async () =>
      (await asAdmin('GET /v1/gateways')).body.items.find(
        (item: { name: string }) => item.name === name,
      )
    await expect.poll(listed).toMatchObject({ token: 'owner' })
    return { name, own, other, watch, listed }
  }

  test('is refused to other tokens in every call and on every node, until the token is revoked', async () => {
    const { name, other, watch } = await held()
    for (const at of [0, 1]) {
      for (const line of GATEWAY_CALLS)
        expect(await outcome(other, line, name, at)).toMatch(
          /^(status 403|FORBIDDEN: .*belongs to the token owner)/,
        )
      const json = signEnrolment(
        { role: 'gateway', name, nodeId: null, hosts: [] },
        generateKeyPairSync('ed25519'),
      )
      expect((await callAs(other, running.url(at), 'POST /v1/enrolments', { json })).status).toBe(
        403,
      )
    }
    expect(await enrolledWith('other')).toEqual([])
    await asAdmin('PUT /v1/revocations/owner', { spec: { token: 'owner' } })
    expect(await outcome(other, REPORT, name, 1)).toBe('let in')
    await asAdmin('DELETE /v1/revocations/owner')
    watch.close()
  })

  test('stays reserved while the gateway is offline, and is released when it is forgotten', async () => {
    const { name, own, other, watch, listed } = await held()
    watch.close()
    await expect.poll(listed).toMatchObject({ connected: false })
    expect(await outcome(other, REPORT, name, 1)).toMatch(/^FORBIDDEN/)
    expect((await asAdmin(`DELETE /v1/gateways/${name}`)).status).toBe(200)
    await expect.poll(() => outcome(other, REPORT, name, 0)).toBe('let in')
    expect(await outcome(own, REPORT, name, 0)).toMatch(/belongs to the token other/)
  })
})
