// Goal: no valid message stops a node, or changes what is outside its sender's scope. Method: extreme values for every field of every
// call and link message, generated from the contracts, and sent with the token of each role.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { connect } from 'node:net'
import * as fc from 'fast-check'
import { request } from 'undici'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { z } from 'zod'
import { apiCalls, loadCalls } from '#control-plane/api/call-table.ts'
import { methodAndPath, type Contract } from '#shared/api/contract.ts'
import { GATEWAYS } from '#shared/api/gateways.ts'
import { LINK_PROTOCOL } from '#shared/protocols/link-protocol.ts'
import { until } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { ready } from '#test/nodes/node.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { SEED } from '#test/seed.ts'
import { extremeValues } from './extreme-values.ts'

const DAY_MS = 86_400_000
const TODAY_MS = Date.now() - (Date.now() % DAY_MS)
const ALERTS = { percents: [1] }
const HINTS = {
  consumer: ['ada', 'ada', 'invented'],
  quota: ['calls', 'orders@shop', 'calls/main', 'calls:org=acme'],
  startMs: [0, TODAY_MS, TODAY_MS + 5 * DAY_MS],
  periodMs: [DAY_MS, 9e15, Number.MAX_SAFE_INTEGER],
  upstream: ['Api/shop', 'Api/shop /orders', 'Upstream/pets'],
  api: ['shop'],
  name: ['shop', 'ada', 'Api/shop'],
  address: ['10.0.0.1:4143'],
}
/** The group `partner` authenticates Consumers, and `edge` does not. An admin acts only as a gateway, because it may change anything. */
const SENDERS = {
  edge: { role: 'gateway', groups: ['edge'], names: ['edge-*'] },
  partner: { role: 'gateway', groups: ['partner'], names: ['partner-*'] },
  editor: { role: 'editor', team: 'edge' },
  viewer: { role: 'viewer' },
  node: { role: 'node' },
  admin: { role: 'admin' },
} as const
const LINK_BODIES = {
  report: GATEWAYS.reportGateway.body,
  usage: GATEWAYS.reportUsage.body,
  applied: GATEWAYS.reportGateway.body.pick({ revision: true, hash: true, routes: true }),
  counts: GATEWAYS.exchangeCounters.body,
}

let cluster: Cluster
let stops = 0
let sequence = 0
const tokens = new Map<string, string>()

const asAdmin = (line: string, json?: object) =>
  callAs(cluster.adminToken, cluster.url(0), line, json === undefined ? {} : { json })

beforeAll(async () => {
  cluster = await startCluster(2, { auth: 'on' })
  for (const { server } of cluster.nodes) void server.ended.then(() => stops++)
  const write = (path: string, spec: object) =>
    put(cluster.url(0), path, spec, { token: cluster.adminToken })

  const api = (group: string, plugins: object) =>
    write(`apis/${group}`, {
      groups: [group],
      routes: [{ path: '/' }],
      upstream: 'http://127.0.0.1:9',
      plugins,
    })
  await write('consumers/ada', {
    groups: ['shop'],
    quotas: [{ name: 'calls', limit: 100, period: 'day', alerts: ALERTS }],
  })
  await api('shop', {
    'test-key': {},
    'test-quota': { quotas: [{ name: 'orders', limit: 100, period: 'forever' }] },
  })
  await api('partner', { 'test-key': {} })
  await api('edge', {})
  await write('teams/edge', { groups: ['edge'] })
  for (const [name, spec] of Object.entries({
    ...SENDERS,
    shop: { role: 'gateway', groups: ['shop'] },
  }))
    tokens.set(name, await addToken(cluster, name, Object(spec)))
  await cluster.settled()
  const counts = [
    { consumer: 'ada', quota: 'calls', used: 7, startMs: TODAY_MS, periodMs: DAY_MS },
    {
      consumer: 'ada',
      quota: 'orders@shop',
      used: 7,
      startMs: 0,
      periodMs: Number.MAX_SAFE_INTEGER,
    },
  ]
  const json = { source: 'the-shop', sequence: 1, counts }
  await callAs(tokens.get('shop') ?? '', cluster.url(0), 'POST /v1/gateways/shop-1/usage', { json })
})

afterAll(() => cluster.close())

/** What belongs to the group `shop`. */
async function victimState() {
  const { state, node } = cluster.node(0).plane
  const gateways: { group: string }[] = (await asAdmin('GET /v1/gateways')).body.items
  const strangers = gateways.map((each) => Object(each)).filter(({ group }) => group !== 'shop')
  return {
    definitions: [state.get('Api', 'shop'), state.get('Consumer', 'ada')],
    quotas: node.usage.of('ada')?.quotas,
    invented: ['invented', 'calls:org=acme'].map((holder) => node.usage.of(holder)),
    targets: (await asAdmin('GET /v1/targets')).body.items.filter(
      ({ upstream }: { upstream: string }) => /shop|pets/.test(upstream),
    ),
    pluginLoads: strangers
      .flatMap(({ pluginLoads }) => pluginLoads)
      .filter(({ api }) => api === 'shop'),
    claims: strangers
      .flatMap(({ failing, quarantined, alarms }) => [...failing, ...quarantined, ...alarms])
      .filter(({ upstream, kind, name }) =>
        (upstream ?? (kind ? `${kind}/${name}` : name)).startsWith('Api/shop'),
      ),
  }
}

function samples(schema: z.ZodType, numRuns: number, field?: string): unknown[] {
  return fc.sample(extremeValues(schema, HINTS, field), { numRuns, seed: SEED + ++sequence })
}

/** A report that repeats a number is ignored. */
function numbered(body: unknown): unknown {
  return 'sequence' in Object(body) ? { ...Object(body), sequence: ++sequence } : body
}

function isOfGateway({ route, isInternal }: Contract): boolean {
  return isInternal === true && route.includes('/gateways/{name}/')
}

/** Returns the status. */
async function send(sender: string, contract: Contract): Promise<number> {
  const { method, path } = methodAndPath(contract)
  const text = (value: unknown): string =>
    encodeURIComponent(
      (typeof value === 'string' ? value : JSON.stringify(value)).toWellFormed().slice(0, 300),
    )
  const filled = path.replace(/\{(\w+)\}/g, (_, name: string) =>
    name === 'name' && isOfGateway(contract)
      ? `${sender}-1`
      : text(samples(contract.params?.[name] ?? z.string(), 1, name)[0]) || 'a',
  )
  const [query, headers] = [contract.query, contract.headers].map((fields) =>
    Object.entries(Object(samples(z.object(fields ?? {}), 1)[0])).map(([name, value]) => [
      name,
      text(value),
    ]),
  )
  const search = query?.filter(([name]) => name !== 'wait').map((pair) => pair.join('=')) ?? []
  const response = await request(`${cluster.url(sequence % 2)}${filled}?${search.join('&')}`, {
    method,
    headers: {
      ...Object.fromEntries(headers ?? []),
      authorization: `Bearer ${tokens.get(sender)}`,
    },
    body:
      contract.body === undefined ? null : JSON.stringify(numbered(samples(contract.body, 1)[0])),
  })
  // A watch does not end by itself.
  if (contract.isOpenEnded === true) response.body.on('error', () => {}).destroy()
  else await response.body.dump()
  return response.statusCode
}

/** Sends each kind of line on a link. Returns the statuses of the calls, or none if the role may not open one. */
async function sendOnLink(sender: string): Promise<number[]> {
  const socket = connect(Number(new URL(cluster.url(1)).port), '127.0.0.1').on('error', () => {})
  let text = ''
  socket.on('data', (data) => (text += data.toString()))
  const group = sender === 'admin' ? 'edge' : sender
  socket.write(
    `GET /v1/watch?gateway=${sender}-2&group=${group} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer ${tokens.get(sender)}\r\n` +
      `Connection: Upgrade\r\nUpgrade: ${LINK_PROTOCOL}\r\n\r\n`,
  )
  await until(() => text.includes('\r\n\r\n'))
  if (!text.startsWith('HTTP/1.1 101')) return []
  cluster.onClose(() => socket.destroy())
  const statuses = () =>
    Array.from(text.matchAll(/"id":\d+,"status":(\d+)/g), ([, status]) => Number(status))
  for (let round = 1; round <= 4; round++) {
    for (const [link, schema] of Object.entries(LINK_BODIES)) {
      // An invalid message would close the link.
      const valid = samples(schema, 40).filter((each) => schema.safeParse(each).success)
      const body = numbered(valid.find((each) => JSON.stringify(each).length < 60_000))
      socket.write(
        `${JSON.stringify({ link, body, ...(/report|usage/.test(link) && { id: sequence }) })}\n`,
      )
    }
    await until('the responses', () => statuses().length === 2 * round)
  }
  return statuses()
}

test.each(Object.keys(SENDERS))(
  'what %s sends changes nothing of another group',
  async (sender) => {
    const before = await victimState()
    const isGateway = sender === 'edge' || sender === 'partner'
    await loadCalls()
    const contracts = apiCalls().map(({ contract }) => contract)
    const failed: string[] = []
    await Promise.all(
      contracts
        .filter((each) => each.id !== 'getOpenApi' && (sender !== 'admin' || isOfGateway(each)))
        .map(async (contract) => {
          for (let left = isGateway && isOfGateway(contract) ? 16 : 1; left > 0; left--)
            if ((await send(sender, contract)) === 500) failed.push(contract.id)
        }),
    )
    const linked = await sendOnLink(sender)
    expect(linked.includes(200), `seed ${SEED}`).toBe(isGateway || sender === 'admin')
    expect([...failed, ...linked.filter((status) => status === 500)], `seed ${SEED}`).toEqual([])
    expect(await victimState(), `seed ${SEED}`).toEqual(before)
    expect((await asAdmin('GET /v1/consumers/ada/usage')).status).toBe(200)
  },
)

test('no node has stopped or raised an alarm, and all start again', async () => {
  const { members } = (await asAdmin('GET /v1/cluster')).body
  expect([stops, members.flatMap(({ alarms }: { alarms: unknown[] }) => alarms)]).toEqual([0, []])
  await Promise.all(cluster.nodes.map((node) => node.stop()))
  await Promise.all(cluster.nodes.map(async (node) => ready(await node.start({ auth: 'on' }))))
  expect((await asAdmin('GET /v1/consumers/ada/usage')).status).toBe(200)
})
