// Goal: only its owner decides where a Secret, a Consumer or a Plan is delivered, and the owner can always rotate or revoke it. Method:
// three teams and an admin write, delete and roll out in random order on a real node. All use the same few names, and each marks its
// own credentials. A gateway of each team watches, and whatever reaches a Sink or a target has passed through such a gateway.
// @module-tag slow
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Definition } from '#shared/definitions/kinds.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { addToken, callAs } from '../nodes/tokens.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'
import { openWatch } from '../nodes/watches.ts'
import { SEED } from '../seed.ts'

/** `a` and `b` are limited to their groups. `c` is limited to a label, so it may choose any group. */
const TEAMS = ['a', 'b', 'c'] as const
const OWNERS = [...TEAMS, 'admin'] as const
type Owner = (typeof OWNERS)[number]

const NAMES = ['x', 'y'] as const
const KINDS = ['Secret', 'Consumer', 'Plan', 'Api', 'Upstream', 'Sink', 'Defaults'] as const
const TARGETS = { targets: [{ url: 'https://127.0.0.1:9' }] }

const steps = fc.array(
  fc.record({
    owner: fc.constantFrom(...OWNERS),
    action: fc.constantFrom(
      ...Array<string>(5).fill('put'),
      'stage',
      'promote',
      'delete',
      'revert',
    ),
    kind: fc.constantFrom(...KINDS, 'Consumer', 'Plan', 'Api'),
    name: fc.constantFrom(...NAMES),
    other: fc.constantFrom(...NAMES),
    place: fc.constantFrom('own', 'own', 'own', 'omitted', 'omitted', 'a', 'c', '*'),
    variant: fc.nat(5),
  }),
  { minLength: 40, maxLength: 60 },
)
type Step = (typeof steps extends fc.Arbitrary<infer T> ? T : never)[number]

let cluster: Cluster
const tokens = new Map<string, string>()
const call = (holder: string, line: string, json?: object) =>
  callAs(tokens.get(holder) ?? '', cluster.url(0), line, json === undefined ? {} : { json })
const stored = () => cluster.node(0).plane.state

beforeAll(async () => {
  cluster = await startCluster(1, { auth: 'on', sealKeys: SEAL_KEYS })
  tokens.set('admin', cluster.adminToken)
  for (const team of TEAMS) {
    const limit = team === 'c' ? { scope: { labels: { team } } } : { groups: [team] }
    tokens.set(team, await addToken(cluster, team, { role: 'editor', ...limit }))
    const gateway = { role: 'gateway' as const, groups: [team], names: ['*'] }
    tokens.set(`gateway-${team}`, await addToken(cluster, `gateway-${team}`, gateway))
  }
})

afterAll(() => cluster.close())

function ownerOf({ spec }: Definition): Owner | undefined {
  return OWNERS.find((owner) => JSON.stringify(spec).includes(`marker-of-${owner}.`))
}

/** An owner marks only what it means to keep to itself. It may also plant unmarked credentials in other groups. */
function credentialOf({ owner, kind, name, other, place, variant }: Step): object {
  const own = owner === 'admin' ? 'default' : owner
  const plans = kind === 'Consumer' && variant < 4 ? [other] : []
  const inherited = stored().get('Plan', other)
  // `c` may move its own Plan to any group, and an admin may choose the Plan of a team.
  const isForeign = inherited !== undefined && ownerOf(inherited) !== owner
  const isGiven = plans.length > 0 && (owner === 'c' || isForeign)
  // The nodes must refuse it if the token is limited to groups.
  const isKept =
    place === 'own' || owner === 'a' || owner === 'b' || (place === 'omitted' && !isGiven)
  // An admin who replaces the Plan of a team decides about its Consumers.
  const groups =
    place === 'omitted' ? {} : { groups: [place === 'own' || owner === 'admin' ? own : place] }
  const description = isKept ? `marker-of-${owner}.` : 'planted'
  if (kind === 'Secret') return { ...groups, description, value: 'v' }
  if (kind === 'Plan') return { ...groups, description }
  const hmac = [{ keyId: `${description}${name}`, secret: 'a-secret-of-32-characters-or-more' }]
  // The marker is in the credential. After a Consumer was given away, a revert restores its description, but not its credentials.
  return { ...groups, plans, credentials: { hmac } }
}

function specOf(step: Step): object {
  const { owner, kind, name, other, place, variant } = step
  const secret = { secret: other }
  const jwt = { keys: [secret], algorithms: ['HS256'] }
  if (kind === 'Upstream')
    return { ...TARGETS, ...(variant < 4 && { tls: { clientCertificate: secret } }) }
  if (kind === 'Sink') {
    const only = variant < 3 ? { only: { apis: [`${owner}-${name}`] } } : {}
    return { http: { url: 'https://127.0.0.1:9', authorization: secret }, ...only }
  }
  if (kind === 'Defaults')
    return {
      plugins: variant < 4 ? { jwt } : {},
      ...(owner !== 'admin' && { credentialGroups: ['*'] }),
    }
  if (kind !== 'Api') return credentialOf(step)
  const source = `function request() { return { body: secrets['${other}'] } }`
  const plugins = [
    { hmac: {} },
    { hmac: {}, jwt: false },
    { 'key-auth': {}, jwt },
    { script: { source } },
    { headers: { request: { set: { a: `{{secret.${other}}}` } } } },
    {},
  ][variant]
  const groups = [place === 'own' || place === 'omitted' ? owner.replace('admin', 'b') : place]
  const routes = [{ path: `/${owner}-${name}` }]
  return { groups, routes, plugins, upstream: variant === 5 ? other : TARGETS }
}

async function take(step: Step): Promise<number> {
  const { owner, action, kind, variant } = step
  const name =
    kind === 'Defaults' ? 'default' : kind === 'Api' ? `${owner}-${step.name}` : step.name
  const put = { op: 'put', kind, name, labels: { team: owner }, spec: specOf(step) }
  const send = async (line: string, json: object) => (await call(owner, line, json)).status
  if (action === 'put') return send('POST /v1/transactions', { operations: [put] })
  if (action === 'stage') return send('POST /v1/rollouts', { operations: [put], steps: [50] })
  if (action === 'delete')
    return send('POST /v1/transactions', { operations: [{ op: 'delete', kind, name }] })
  // An admin who reverts or promotes the change of a team makes that team's decision.
  if (owner === 'admin') return 0
  if (action === 'revert')
    return send('POST /v1/revert', { revision: Math.max(1, stored().revision - variant) })
  return send(`POST /v1/rollouts/${runningRollouts().at(-variant % 2) ?? 0}/promote`, {})
}

function runningRollouts(): string[] {
  return [...stored().view('Rollout')].flatMap((each) =>
    each.kind === 'Rollout' && each.spec.state === 'running' ? each.name : [],
  )
}

/** Rotates each Secret, and disables each Consumer, as its owner. */
async function expectOwnersInControl(): Promise<void> {
  for (const definition of [...stored().view('Secret'), ...stored().view('Consumer')]) {
    const { kind, name, labels, spec } = definition
    const owner = ownerOf(definition)
    const groups = 'groups' in spec ? spec.groups : undefined
    // An admin may have taken over the Plan from which a Consumer inherits.
    if (owner === undefined || (groups === undefined && owner !== 'admin')) continue
    const change = kind === 'Secret' ? { value: 'rotated' } : { enabled: false, credentials: {} }
    const operations = [{ op: 'put', kind, name, labels, spec: { ...spec, ...change } }]
    expect(await call(owner, 'POST /v1/transactions', { operations })).toMatchObject({
      status: 200,
    })
  }
}

test('no credential reaches a gateway of another owner, in any order of writes, deletions and rollouts', async () => {
  const seen = { accepted: 0, delivered: 0, runs: 0 }
  const property = fc.asyncProperty(steps, async (all) => {
    for (const id of runningRollouts()) await call('admin', `POST /v1/rollouts/${id}/abort`, {})
    expect((await call('admin', 'PUT /v1/config', { definitions: [] })).status).toBe(200)
    const watches = await Promise.all(
      TEAMS.map((team) =>
        openWatch(cluster.url(0), tokens.get(`gateway-${team}`) ?? '', `gateway=gw-${team}`),
      ),
    )
    for (const step of all) {
      const status = await take(step)
      expect(status).toBeLessThan(500)
      if (status === 200) seen.accepted++
    }
    await expectOwnersInControl()
    const last = `end-of-run-${seen.runs++}`
    const spec = {
      groups: ['*'],
      routes: [{ path: '/end' }],
      upstream: TARGETS,
      plugins: { jwt: false },
    }
    expect((await call('admin', `PUT /v1/apis/${last}`, { spec })).status).toBe(201)
    for (const [at, watch] of watches.entries()) {
      const markers = new Set((await watch.until(last)).match(/(?<=marker-of-)\w+/g))
      if (markers.delete(TEAMS[at] ?? '')) seen.delivered++
      expect([TEAMS[at], ...markers]).toEqual([TEAMS[at]])
      await watch.close()
    }
  })
  await fc.assert(property, { seed: SEED, numRuns: 25, endOnFailure: true })
  expect(seen.accepted).toBeGreaterThan(5 * seen.runs)
  expect(seen.delivered).toBeGreaterThan(0)
})
