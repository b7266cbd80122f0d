import { readdir } from 'node:fs/promises'
import { setTimeout as pause } from 'node:timers/promises'
import { request } from 'undici'
import type { Alarm } from '#shared/base/alarms.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { Random } from '#shared/base/random.ts'
import { eventually } from '../../kit/until.ts'
import { BACKUP_EVERY_MS, BACKUPS_KEPT, BODY, Site, type Machine } from './site.ts'

const DAY_S = 86_400
/** Past the interval of backups, the retention of records, and the period of the quota. */
const JUMPS_S = [2 * 3_600, 40 * DAY_S, 400 * DAY_S]
const QUOTA = 20
/** Requests to each gateway whose records are counted. */
const COUNTED = 5

/** Begins a fault on a machine. Resolves with a function that ends it. */
type Fault = (machine: Machine, random: Random) => Promise<() => Promise<void>>

/** Faults of the machine that a node or gateway runs on, by name. */
export const MACHINE_FAULTS = {
  'clock-ahead': async ({ clock }, random) => {
    await clock.set(JUMPS_S[random.below(JUMPS_S.length)] ?? 0)
    return () => clock.set(0)
  },
  'disk-full': async ({ disk }) => {
    await disk.fill(0)
    return () => disk.empty()
  },
} as const satisfies Record<string, Fault>

export type RecoveryOptions = {
  readonly seed: number
  /** Each round causes one of them, in turn, on one node and one gateway. The last round of each hits all machines. */
  readonly faults: readonly Fault[]
  readonly rounds: number
  /** How long each fault lasts, in milliseconds. */
  readonly faultMs: number
  /** Reports progress. */
  readonly say: (line: string) => void
}

/**
 * Causes faults while clients send requests and write definitions. Then checks that status, certificates, quotas, cache, records and
 * backups are back to normal, without a restart. Returns a description of each problem.
 */
export async function runRecovery(options: RecoveryOptions): Promise<readonly string[]> {
  const site = await Site.start()
  const problems: string[] = []
  try {
    await define(site)
    await sendCounted(site, 'before')
    await recovers(() => expectRecords(site, 'before'))
    const backups = new BackupCount(site)
    await harm(site, options, async (n) => {
      problems.push(...(await exercise(site, n)))
      await backups.look()
    })
    const endedMs = Date.now()
    const checks = {
      status: () => recovers(() => expectHealthy(site)),
      certificates: () => recovers(() => expectReachable(site)),
      quotas: () => expectQuota(site),
      cache: () => recovers(() => expectHits(site)),
      records: async () => {
        await sendCounted(site, 'after')
        for (const api of ['before', 'after']) await recovers(() => expectRecords(site, api))
      },
      backups: () => recovers(() => backups.expectNormal(endedMs)),
    }
    for (const [name, check] of Object.entries(checks))
      await check().catch((error: unknown) => problems.push(`${name}: ${String(error)}`))
    return problems.length === 0 ? [] : [...new Set(problems), site.tails]
  } finally {
    await site.close()
  }
}

async function harm(
  site: Site,
  { seed, faults, rounds, faultMs, say }: RecoveryOptions,
  meanwhile: (n: number) => Promise<void>,
): Promise<void> {
  const random = new Random(seed)
  const oneOf = (machines: readonly Machine[]): readonly Machine[] =>
    machines.slice(random.below(machines.length)).slice(0, 1)
  let steps = 0
  for (let round = 0; round < rounds; round++) {
    const fault = faults[round % faults.length]
    if (fault === undefined) return
    const isLast = round >= rounds - faults.length
    const victims = isLast ? site.machines : [...oneOf(site.nodes), ...oneOf(site.gateways)]
    say(`${fault.name}: ${victims.map(({ process }) => process.name).join(', ')}`)
    const ends = await Promise.all(victims.map((machine) => fault(machine, random)))
    for (const untilMs = performance.now() + faultMs; performance.now() < untilMs; await pause(200))
      await meanwhile(steps++)
    for (const end of ends) await end()
  }
}

async function define(site: Site): Promise<void> {
  const upstream = { targets: [{ url: site.targetUrl }] }
  const api = (name: string, plugins = {}): object => ({
    kind: 'Api',
    name,
    spec: { routes: [{ path: `/${name}` }], upstream, plugins },
  })
  const quotas = [{ name: 'calls', limit: QUOTA, period: 'year' }]
  const consumer = (name: string): object => ({
    kind: 'Consumer',
    name,
    spec: { quotas, credentials: { keys: [{ name: 'main', hash: hashApiKey(name) }] } },
  })
  const definitions = [
    api('before'),
    api('after'),
    api('cached', { cache: {} }),
    api('metered', { 'key-auth': {}, quota: {} }),
    consumer('ada'),
    consumer('bob'),
  ]
  await site.run('apply -f - --wait', {
    stdin: definitions.map((each) => JSON.stringify(each)).join('\n---\n'),
  })
}

async function get(
  url: string,
  key = 'ada',
): Promise<{ status: number; isWhole: boolean; isHit: boolean }> {
  const { statusCode, headers, body } = await request(url, { headers: { 'x-api-key': key } })
  const isHit = String(headers['cache-status']).includes('hit')
  return { status: statusCode, isWhole: (await body.text()) === BODY, isHit }
}

/** One step of the load. Gateways must keep serving complete responses. Writes may fail. */
async function exercise(site: Site, n: number): Promise<readonly string[]> {
  const spec = { targets: [{ url: `http://127.0.0.1:${n + 1}` }] }
  const stdin = JSON.stringify({ kind: 'Upstream', name: 'changing', spec })
  const writing = site.run('apply -f -', { stdin }).catch(() => null)
  const problems: string[] = []
  for (const { traffic, process } of site.gateways) {
    await get(`${traffic}/metered`)
    for (const path of [n, n, 0].map((each) => `/cached/${each}`)) {
      const { isWhole } = await get(traffic + path).catch(() => ({ isWhole: false }))
      if (!isWhole) problems.push(`cache: ${process.name} sent a broken response`)
    }
  }
  await writing
  return problems
}

/** Repeats a check until it no longer throws. */
async function recovers(check: () => Promise<void>): Promise<void> {
  await eventually('back to normal', () =>
    check().then(
      () => true,
      async (error: unknown) => {
        await pause(200)
        throw error
      },
    ),
  )
}

function demand(isTrue: boolean, seen: unknown): void {
  if (!isTrue) throw new Error(JSON.stringify(seen))
}

type Status = {
  readonly members: readonly {
    condition: string
    disk: string
    alarms: readonly Alarm[]
    backup: { failure: unknown }
  }[]
  readonly gateways: { connected: number; behind: number; alarms: readonly Alarm[] }
}

async function expectHealthy(site: Site): Promise<void> {
  const { members, gateways } = await site.run<Status>('cluster status')
  demand(members.length === site.nodes.length, members)
  for (const member of members) {
    const { condition, disk, alarms, backup } = member
    demand(
      condition === 'up' && disk === 'plenty' && alarms.length === 0 && backup.failure === null,
      member,
    )
  }
  const { connected, behind, alarms } = gateways
  demand(connected === site.gateways.length && behind === 0 && alarms.length === 0, gateways)
}

/** A write through each node verifies its certificate, and uses those of the leader and the gateways. */
async function expectReachable(site: Site): Promise<void> {
  for (const node of site.nodes) {
    const spec = { description: `${node.process.name} at ${Date.now()}` }
    const stdin = JSON.stringify({ kind: 'Consumer', name: 'probe', spec })
    await site.run('apply -f - --wait', { stdin, nodes: [node] })
  }
}

/** The quota is enforced on every gateway, and a reset makes exactly one quota available again. */
async function expectQuota(site: Site): Promise<void> {
  const statuses = (): Promise<number[]> =>
    Promise.all(site.gateways.map(async ({ traffic }) => (await get(`${traffic}/metered`)).status))
  const used = async (consumer = 'ada'): Promise<number> => {
    const { quotas } = await site.run<{ quotas: { usage: { used: number }[] }[] }>(
      `consumer usage ${consumer}`,
    )
    return quotas[0]?.usage[0]?.used ?? 0
  }
  const exhaust = async (): Promise<number> => {
    let served = 0
    await recovers(async () => {
      const seen = await statuses()
      served += seen.filter((status) => status === 200).length
      demand(
        seen.every((status) => status === 429),
        seen,
      )
    })
    await recovers(async () => demand((await used()) >= QUOTA, 'the nodes show no usage'))
    return served
  }
  await exhaust()
  // Usage from the time of the faults may still wait on a gateway. It must arrive before the reset, and it has when later
  // usage has.
  for (const { traffic } of site.gateways) await get(`${traffic}/metered`, 'bob')
  await recovers(async () => demand((await used('bob')) === site.gateways.length, 'usage of bob'))
  await site.post('/v1/consumers/ada/quotas/calls/reset')
  let served = 0
  await recovers(async () => {
    const seen = await statuses()
    served += seen.filter((status) => status === 200).length
    demand(served > 0, seen)
  })
  served += await exhaust()
  // Gateways learn each other's usage with a delay.
  demand(served >= QUOTA && served <= QUOTA * site.gateways.length, { served })
}

async function expectHits(site: Site): Promise<void> {
  for (const { traffic } of site.gateways) {
    for (const path of ['/cached/0', '/cached/new']) {
      const seen = await get(traffic + path)
      demand(seen.isWhole && seen.isHit, { path, ...seen })
    }
  }
}

async function sendCounted(site: Site, api: string): Promise<void> {
  for (const { traffic } of site.gateways)
    for (let n = 0; n < COUNTED; n++) await get(`${traffic}/${api}`)
}

async function expectRecords(site: Site, api: string): Promise<void> {
  type Stats = { rows: { api: string; requests: number }[]; missing: string[] }
  const stats = await site.run<Stats>('traffic stats --by api --since 24h')
  const requests = stats.rows.find((row) => row.api === api)?.requests
  demand(stats.missing.length === 0 && requests === COUNTED * site.gateways.length, stats)
}

/** Collects the names of all backups that the nodes make. */
class BackupCount {
  readonly #site: Site
  readonly #seen = new Map<Machine, Set<string>>()
  readonly #sinceMs = performance.now()

  constructor(site: Site) {
    this.#site = site
  }

  /** Returns the times of each node's current backups, in milliseconds since 1970. */
  async look(): Promise<ReadonlyMap<Machine, readonly number[]>> {
    const times = new Map<Machine, number[]>()
    for (const node of this.#site.nodes) {
      const files = await readdir(this.#site.backupsOf(node)).catch(() => [])
      const names = files.filter((name) => name.endsWith('.backup'))
      this.#seen.set(node, new Set([...(this.#seen.get(node) ?? []), ...names]))
      const iso = /.*-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d+Z).*/
      times.set(
        node,
        names.map((name) => Date.parse(name.replace(iso, '$1-$2-$3:$4:$5'))),
      )
    }
    return times
  }

  /** Each node has made a backup since `endedMs`, has all that it should keep, and never made them too often. */
  async expectNormal(endedMs: number): Promise<void> {
    const countMax = BACKUPS_KEPT + 1 + (performance.now() - this.#sinceMs) / BACKUP_EVERY_MS
    for (const [node, times] of await this.look()) {
      const past = times.filter((atMs) => atMs <= Date.now())
      const seen = [...(this.#seen.get(node) ?? [])]
      const isCurrent = past.some((atMs) => atMs > endedMs)
      demand(isCurrent && past.length === BACKUPS_KEPT && seen.length <= countMax, seen)
    }
  }
}
