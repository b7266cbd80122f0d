// Goal: no team uses, receives or passes as another's, unless that is shared; and sharing can always be ended. Method: two teams and an
// admin write, delete, roll out, revert and change Teams in random order, all with the same few names. After each step, requests go through
// a real gateway of a group that they share, and the config of each team's own group is read.
// @module-tag slow
import * as fc from 'fast-check'
import { request } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import { textsOfGroup } from '#gateway/config/sources/definitions-dir.ts'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { Definition, DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { startTarget } from '../gateway/support/target.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { startCluster } from '../nodes/cluster.ts'
import { addToken, callAs } from '../nodes/tokens.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'
import { openWatch } from '../nodes/watches.ts'
import { SEED } from '../seed.ts'
import { confirming } from '../kit/put.ts'

const TEAMS = ['a', 'b'] as const
const NAMES = ['x', 'y'] as const
const KINDS = ['Secret', 'Upstream', 'Plan', 'Consumer', 'Api', 'Api', 'Api', 'Defaults'] as const
const ACTIONS = ['stage', 'promote', 'delete', 'revert', 'unshare', 'team', 'give'] as const

const steps = fc.array(
  fc.record({
    writer: fc.constantFrom(...TEAMS, ...TEAMS, 'admin'),
    action: fc.constantFrom(...Array<string>(8).fill('put'), ...ACTIONS),
    kind: fc.constantFrom(...KINDS),
    name: fc.constantFrom(...NAMES),
    other: fc.constantFrom(...NAMES),
    team: fc.constantFrom(...TEAMS),
    sharedWith: fc.constantFrom([], ['a'], ['b'], ['*'], ['*']),
    variant: fc.nat(11),
  }),
  { minLength: 50, maxLength: 50 },
)
type Step = (typeof steps extends fc.Arbitrary<infer T> ? T : never)[number]
type Fleet = Awaited<ReturnType<typeof start>>

/** Each Upstream has a target of its own. A target responds with its name, and with the Secrets that it got. */
async function start() {
  const cluster = await startCluster(1, { auth: 'on', sealKeys: SEAL_KEYS })
  const targets = await Promise.all(
    [...NAMES, 'inline'].map((name) =>
      startTarget(({ headers }, response) =>
        response.end(`Upstream/${name} ${String(headers['x-own'])} ${String(headers['x-all'])}`),
      ),
    ),
  )
  const tokens = new Map([['admin', cluster.adminToken]])
  const call = (holder: string, line: string, json?: object) =>
    confirming(line, (each) =>
      callAs(tokens.get(holder) ?? '', cluster.url(0), each, json === undefined ? {} : { json }),
    )
  for (const team of TEAMS) {
    await call('admin', `PUT /v1/teams/${team}`, { spec: {} })
    tokens.set(team, await addToken(cluster, team, { role: 'editor', team }))
  }
  const token = await addToken(cluster, 'fleet', { role: 'gateway', groups: ['*'], names: ['*'] })
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0', dataDir: temporaryFolder() }
  const options = { ...ports, name: 'edge', group: 'edge', workers: 1, token }
  const gateway = await startGateway({ ...options, controlUrls: [cluster.url(0)] }, SILENT)
  onTestFinished(async () => {
    await gateway.stop()
    await Promise.all([cluster.close(), ...targets.map((each) => each.close())])
  })
  const urls = targets.map(({ url }) => url)
  return { call, token, urls, gateway, url: cluster.url(0), state: cluster.node(0).plane.state }
}

function teamSpec(team: string, variant: number): object {
  return {
    groups: [[team], ['edge']][variant] ?? [team, 'edge'],
    hosts: variant === 2 ? [] : [`${team}.test`],
    targets: variant === 3 ? [] : ['127.0.0.1'],
    accept: variant % 2 === 0 ? [] : TEAMS.filter((each) => each !== team),
  }
}

function specOf({ writer, kind, name, other, team, variant }: Step, { urls }: Fleet): object {
  const sending = (header: string) => ({
    headers: { request: { set: { [header]: `{{secret.${other}}}` } } },
  })
  if (kind === 'Secret') return { value: `Secret/${name}`, hosts: urls }
  if (kind === 'Upstream') return { targets: [{ url: urls[NAMES.indexOf(name)] }] }
  if (kind === 'Plan') return variant < 6 ? {} : { access: [{ api: other }] }
  if (kind === 'Defaults') return { plugins: variant < 4 ? sending('x-all') : {} }
  if (kind === 'Consumer') {
    const keys = [{ name: 'main', hash: hashApiKey(`the-key-of-the-consumer-${name}`) }]
    return { credentials: { keys }, plans: variant < 6 ? [other] : [] }
  }
  // Sometimes a team asks for the group and the host of any team.
  const place = writer === 'admin' || variant === 11 ? team : writer
  return {
    groups: writer === 'admin' ? ['edge'] : ['edge', place],
    hosts: [`${place}.test`],
    routes: [{ path: `/${name}` }],
    upstream: variant % 2 === 0 ? other : { targets: [{ url: urls[2] }] },
    plugins: [sending('x-own'), { 'key-auth': {} }, {}][variant % 3],
  }
}

/** Returns the status. */
async function take(step: Step, fleet: Fleet): Promise<number> {
  const { writer, action, kind, team, variant } = step
  const { call, state } = fleet
  const name = kind === 'Defaults' ? 'default' : step.name
  const mayShare = kind !== 'Defaults' && kind !== 'Consumer'
  const shared = mayShare && action === 'put' ? { sharedWith: step.sharedWith } : {}
  const put = { op: 'put', kind, name, ...shared, spec: specOf(step, fleet) }
  const send = async (line: string, json: object, by: string = writer) =>
    (await call(by, line, json)).status
  const path = `/v1/${kind.toLowerCase()}s/${name}`
  const current = state.get(kind, name)
  if (action === 'stage')
    return send('POST /v1/rollouts', { operations: [put], steps: [50], bakeMs: 3_600_000 })
  if (action === 'promote') return promote(step, fleet)
  if (action === 'delete')
    return send('POST /v1/transactions', { operations: [{ op: 'delete', kind, name }] })
  if (action === 'revert')
    return send('POST /v1/revert', { revision: Math.max(1, state.revision - variant) })
  if (action === 'give' && kind !== 'Defaults') return send(`PATCH ${path}`, { team })
  if (action === 'team') return changeTeam(step, fleet)
  if (action !== 'unshare' || !current?.sharedWith?.length)
    return send('POST /v1/transactions', { operations: [put] })
  const unshared = await call(current.team ?? 'admin', `PATCH ${path}`, { sharedWith: null })
  expect([unshared.status, unshared.body.detail]).toEqual([200, undefined])
  return 200
}

async function promote({ writer }: Step, fleet: Fleet): Promise<number> {
  const [id = '0'] = listRunning(fleet)
  const isOwn = writer === 'admin' || fleet.state.get('Rollout', id)?.team === writer
  const { status } = await fleet.call(writer, `POST /v1/rollouts/${id}/promote`, {})
  expect(status).toBe(isOwn ? status : 404)
  return status
}

async function changeTeam({ team, variant }: Step, fleet: Fleet): Promise<number> {
  const put = async (by: string, spec: object) =>
    (await fleet.call(by, `PUT /v1/teams/${team}`, { spec })).status
  expect(await put(team, { groups: ['*'] })).toBe(403)
  const hadEdge = listsOf(fleet, team)?.groups?.includes('edge') === true
  const status = await put('admin', teamSpec(team, variant))
  // A team cannot join a group in which another one serves hosts that are not its own.
  expect(hadEdge ? [200] : [200, 422]).toContain(status)
  return status
}

function listRunning({ state }: Fleet): string[] {
  return [...state.view('Rollout')].flatMap((each) =>
    each.kind === 'Rollout' && each.spec.state === 'running' ? each.name : [],
  )
}

/** The stable version of a definition, or else a staged one. Both have the same owner. */
function find({ state }: Fleet, key: string): DefinitionInput | undefined {
  const [kind = '', name = ''] = key.split('/')
  const staged = state.get('StagedChange', `${kind.toLowerCase()}.${name}`)
  const planned = staged?.kind === 'StagedChange' ? staged.spec.definition : undefined
  return state.get(kind as Kind, name) ?? (planned as DefinitionInput | undefined)
}

function mayUse(team: string, definition: DefinitionInput | undefined): boolean {
  const { team: owner = 'default', sharedWith = [] } = definition ?? { team: 'nobody' }
  return [owner, ...sharedWith].some((each) => each === team || each === '*')
}

function listsOf({ state }: Fleet, team: string) {
  const found = state.get('Team', team)
  return found?.kind === 'Team' ? found.spec : null
}

function isAccepted(fleet: Fleet, team: string, consumer: DefinitionInput | undefined): boolean {
  return [team, ...(listsOf(fleet, team)?.accept ?? [])].includes(consumer?.team ?? 'default')
}

/** A request that an API of `team` served. `used` starts with what names the target, and goes on with the Secrets. */
type Served = {
  team: string
  host: string
  used: readonly (DefinitionInput | undefined)[]
  consumer: string | null
}

/** Lists the rules that a served request has broken. */
function listBreaches(fleet: Fleet, { team, host, used, consumer: key }: Served): string[] {
  const lists = listsOf(fleet, team)
  const isShared = TEAMS.every((each) => listsOf(fleet, each)?.groups?.includes('edge'))
  const consumer = key === null ? undefined : find(fleet, key)
  const plans = (consumer?.kind === 'Consumer' && consumer.spec.plans) || []
  const rules = {
    group: lists === null || lists.groups?.includes('edge'),
    host: lists === null || !isShared || lists.hosts?.join() === host,
    references: used.every((each) => mayUse(team, each)),
    target: listsOf(fleet, used[0]?.team ?? 'default')?.targets?.length !== 0,
    consumer: key === null || isAccepted(fleet, team, consumer),
    plans: plans.every((plan) => mayUse(consumer?.team ?? 'default', find(fleet, `Plan/${plan}`))),
  }
  return Object.entries(rules).flatMap(([rule, holds]) => (holds ? [] : rule))
}

/** Returns how many requests used something of another team, and how many met a closed route. */
async function checkRequests(fleet: Fleet): Promise<{ shared: number; closed: number }> {
  const seen = { shared: 0, closed: 0 }
  const probes = NAMES.flatMap((api) =>
    TEAMS.flatMap((host) => NAMES.map((caller) => ({ api, host: `${host}.test`, caller }))),
  )
  for (const { api, host, caller } of probes) {
    const send = async (headers: object) => {
      const url = `http://127.0.0.1:${fleet.gateway.httpPort}/${api}`
      const { statusCode, body } = await request(url, { headers: { host, ...headers } })
      return { status: statusCode, text: await body.text() }
    }
    const { status, text } = await send({ 'x-api-key': `the-key-of-the-consumer-${caller}` })
    if (text.includes('ROUTE_CLOSED')) seen.closed++
    if (status !== 200) continue
    const team = find(fleet, `Api/${api}`)?.team ?? 'default'
    const keys = text.split(' ').filter((each) => each.includes('/'))
    const used = keys.map((key) => find(fleet, key === 'Upstream/inline' ? `Api/${api}` : key))
    const consumer = (await send({})).status === 401 ? `Consumer/${caller}` : null
    const breaches = listBreaches(fleet, { team, host, used, consumer })
    expect({ api, host, caller, text, breaches }).toMatchObject({ breaches: [] })
    seen.shared += used.filter((each) => (each?.team ?? 'default') !== team).length
  }
  return seen
}

/** Only the team's own APIs are in its group. A node that has followed each change must agree with one that starts now. */
async function checkGroup(fleet: Fleet, team: string): Promise<void> {
  const watch = await openWatch(fleet.url, fleet.token, `gateway=gw-${team}&group=${team}`)
  const lines = (await watch.until('snapshot-end')).split('\n')
  await watch.close()
  const received = lines.flatMap((line): Definition[] =>
    line.startsWith('{"type":"definition"') ? [JSON.parse(line).definition] : [],
  )
  const accepted = [team, ...(listsOf(fleet, team)?.accept ?? [])]
  const forbidden = received.filter((each) => {
    const isAllowed = {
      Secret: mayUse(team, each),
      Upstream: mayUse(team, each),
      Plan: accepted.some((one) => mayUse(one, each)),
      Consumer: isAccepted(fleet, team, each),
      Api: each.team === team,
    }[each.kind as string]
    return isAllowed === false
  })
  expect({ team, forbidden }).toEqual({ team, forbidden: [] })
  const summarize = ({ kind, name, closed }: Definition) => JSON.stringify([kind, name, closed])
  const fresh = textsOfGroup([...fleet.state.view()], team).map((text) => JSON.parse(text))
  expect(received.map(summarize).toSorted()).toEqual(fresh.map(summarize).toSorted())
}

/** Returns a function that lists the definitions of other teams. It omits staged ones: a rollout that affects no group promotes itself. */
function watchOthers({ state }: Fleet, team: string): () => readonly Definition[] {
  const staged = new Set([...state.view('StagedChange')].map(({ name }) => name))
  const isOfRollout = ({ kind, name }: Definition) =>
    kind === 'Rollout' || kind === 'StagedChange' || staged.has(`${kind.toLowerCase()}.${name}`)
  return () => [...state.view()].filter((each) => each.team !== team && !isOfRollout(each))
}

test(
  "no team uses, receives or passes as another's, in any order of writes",
  { timeout: 300_000 },
  async () => {
    const fleet = await start()
    const seen = { accepted: 0, refused: 0, shared: 0, closed: 0 }
    const property = fc.asyncProperty(steps, async (all) => {
      for (const id of listRunning(fleet))
        await fleet.call('admin', `POST /v1/rollouts/${id}/abort`, {})
      const definitions = TEAMS.map((name) => ({ kind: 'Team', name, spec: teamSpec(name, 4) }))
      expect((await fleet.call('admin', 'PUT /v1/config', { definitions })).status).toBe(200)
      for (const step of all) {
        const listOfOthers = watchOthers(fleet, step.writer)
        const ofOthers = listOfOthers()
        const status = await take(step, fleet)
        expect(status).toBeLessThan(500)
        seen[status < 300 ? 'accepted' : 'refused']++
        if (status >= 300) continue
        const isByTeam = step.writer !== 'admin' && !['team', 'unshare'].includes(step.action)
        expect(isByTeam ? listOfOthers() : ofOthers).toEqual(ofOthers)
        const settled = 'PUT /v1/upstreams/unused?wait=applied&allGroups=true'
        const spec = { targets: [{ url: 'http://127.0.0.1:9' }] }
        expect((await fleet.call('admin', settled, { spec })).status).toBeLessThan(300)
        const { shared, closed } = await checkRequests(fleet)
        seen.shared += shared
        seen.closed += closed
        for (const team of TEAMS) await checkGroup(fleet, team)
      }
    })
    await fc.assert(property, { seed: SEED, numRuns: 20, endOnFailure: true })
    expect(Object.entries(seen).filter(([, count]) => count === 0)).toEqual([])
  },
)
