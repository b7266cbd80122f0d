import { randomInt } from 'node:crypto'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { z } from 'zod'
import { CommandFailure, UsageError } from '../command/failures.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { deleteData, PLAN_FILE } from './data-directory.ts'

const DEV_NODES_MAX = 7
const DEV_GATEWAYS_MAX = 16
/** Below the ephemeral ports, which any outgoing connection could take before a process listens, or between two runs. */
const AUTO_PORTS = { from: 11_000, to: 19_999 }
/** Ports that this process must not choose again. Their processes may not be listening yet. */
const reservedPorts = new Set<number>()

const port = z.int().min(1).max(65_535)

const planSchema = z.strictObject({
  /** Number of nodes that formed the cluster. Later ones joined it. */
  expect: z.int().min(1),
  nodes: z.array(z.strictObject({ name: z.string(), api: port, peer: port })).min(1),
  gateways: z.array(z.strictObject({ name: z.string(), http: port, https: port, status: port })),
  target: port,
})

/** The processes of `raftway dev` with their loopback ports. Stored with the data, because nodes remember addresses. */
export type DevPlan = z.infer<typeof planSchema>

/** The options from the command line. Null: as in the stored plan, or the default. */
export type DevRequest = {
  readonly dataDir: string
  readonly nodes: number | null
  readonly gateways: number | null
  readonly ports: 'default' | 'auto' | null
  readonly reset: boolean
}

const NODES_DEFAULT = 3
const GATEWAYS_DEFAULT = 1

/**
 * Loads the plan of the last run on this data and extends it if needed, or makes a new one. `reset` deletes the data once the new plan
 * is known to work. Throws UsageError for impossible requests, and a failure that names the option if a port is taken.
 */
export async function makePlan(request: DevRequest): Promise<DevPlan> {
  checkCount('--nodes', request.nodes, [1, DEV_NODES_MAX])
  checkCount('--gateways', request.gateways, [0, DEV_GATEWAYS_MAX])
  const saved = request.reset ? null : await readPlan(request.dataDir)
  const nodes = request.nodes ?? saved?.nodes.length ?? NODES_DEFAULT
  const gateways = request.gateways ?? saved?.gateways.length ?? GATEWAYS_DEFAULT
  if (saved !== null && nodes < saved.nodes.length) {
    throw new UsageError(
      `${request.dataDir} holds a cluster of ${saved.nodes.length} nodes; remove nodes with ` +
        '"raftway cluster remove", or start over with --reset',
    )
  }
  for (const each of saved === null ? [] : listPorts(saved)) reservedPorts.add(each.port)
  const ports = await portsFor(choosePortMode(request, saved), { nodes, gateways })
  const plan: DevPlan = {
    expect: saved?.expect ?? nodes,
    nodes: Array.from({ length: nodes }, (_, at) => saved?.nodes[at] ?? ports.node(at)),
    gateways: Array.from({ length: gateways }, (_, at) => saved?.gateways[at] ?? ports.gateway(at)),
    target: saved?.target ?? ports.target,
  }
  await checkPorts(plan, saved !== null)
  if (request.reset) await deleteData(request.dataDir)
  const file = join(request.dataDir, PLAN_FILE)
  await writeFile(`${file}.tmp`, `${JSON.stringify(plan, null, 2)}\n`)
  await rename(`${file}.tmp`, file)
  return plan
}

async function readPlan(dataDir: string): Promise<DevPlan | null> {
  const file = join(dataDir, PLAN_FILE)
  const text = await readFile(file, 'utf8').catch(() => null)
  if (text === null) return null
  try {
    return planSchema.parse(JSON.parse(text))
  } catch (error) {
    throw new CommandFailure(EXIT.error, `${file} is damaged; start over with --reset`, error)
  }
}

function checkCount(
  option: string,
  count: number | null,
  [min, max]: readonly [number, number],
): void {
  if (count === null || (count >= min && count <= max)) return
  throw new UsageError(`${option} must be ${min} to ${max}`)
}

type PortSource = {
  node(at: number): DevPlan['nodes'][number]
  gateway(at: number): DevPlan['gateways'][number]
  readonly target: number
}

/** New processes get ports in the same way as in the first run, so that copied commands keep working. */
function choosePortMode({ ports, dataDir }: DevRequest, saved: DevPlan | null): 'default' | 'auto' {
  if (saved === null) return ports ?? 'default'
  const mode = saved.nodes[0]?.api === 7400 ? 'default' : 'auto'
  if (ports === null || ports === mode) return mode
  throw new UsageError(
    `${dataDir} holds a cluster that was created with --ports ${mode}, and its nodes keep their ports; ` +
      'omit --ports, choose another --data-dir, or delete the data with --reset',
  )
}

async function portsFor(
  mode: 'default' | 'auto',
  counts: { readonly nodes: number; readonly gateways: number },
): Promise<PortSource> {
  const node = (at: number, api: number, peer: number) => ({ name: `n${at + 1}`, api, peer })
  const gateway = (at: number, http: number, https: number, status: number) => ({
    name: `gw${at + 1}`,
    http,
    https,
    status,
  })
  if (mode === 'default') {
    return {
      node: (at) => node(at, 7400 + 10 * at, 7401 + 10 * at),
      gateway: (at) => gateway(at, 8080 + 10 * at, 8443 + 10 * at, 8081 + 10 * at),
      target: 9000,
    }
  }
  const free = await findFreePorts(2 * counts.nodes + 3 * counts.gateways + 1)
  const take = (): number => free.shift() ?? 0
  return {
    node: (at) => node(at, take(), take()),
    gateway: (at) => gateway(at, take(), take(), take()),
    target: take(),
  }
}

function listPorts(plan: DevPlan): readonly { readonly port: number; readonly use: string }[] {
  return [
    ...plan.nodes.flatMap(({ name, api, peer }) => [
      { port: api, use: `--api of ${name}` },
      { port: peer, use: `--peer of ${name}` },
    ]),
    ...plan.gateways.flatMap(({ name, http, https, status }) => [
      { port: http, use: `--http of ${name}` },
      { port: https, use: `--https of ${name}` },
      { port: status, use: `--status of ${name}` },
    ]),
    { port: plan.target, use: 'the sample target' },
  ]
}

async function checkPorts(plan: DevPlan, isSaved: boolean): Promise<void> {
  const wanted = listPorts(plan)
  const free = await Promise.all(wanted.map(({ port: each }) => isPortFree('127.0.0.1', each)))
  const taken = wanted.filter((_, at) => free[at] !== true)
  if (taken.length === 0) return
  const list = taken.map(({ port: each, use }) => `  port ${each}, needed for ${use}`).join('\n')
  const way = isSaved
    ? 'These ports are saved from the last run. Free them, or start a separate cluster with\n  --data-dir DIR --ports auto'
    : 'Free them, or use other ports with\n  --ports auto'
  throw new CommandFailure(EXIT.error, `These ports are already in use:\n${list}\n${way}`)
}

/** Whether this process could listen on a port now. */
async function isPortFree(host: string, port: number): Promise<boolean> {
  const probe = createServer()
  try {
    await listen(probe, host, port)
    return true
  } catch {
    return false
  } finally {
    await close(probe)
  }
}

/**
 * Finds free ports, and never returns one twice. They are neighbors from a random start, so that two clusters which start at
 * the same time rarely choose the same one. Throws a failure if there are too few.
 */
export async function findFreePorts(count: number): Promise<number[]> {
  const size = AUTO_PORTS.to - AUTO_PORTS.from + 1
  const start = randomInt(size)
  const free: number[] = []
  for (let at = 0; at < size && free.length < count; at++) {
    const next = AUTO_PORTS.from + ((start + at) % size)
    if (reservedPorts.has(next)) continue
    reservedPorts.add(next)
    if (await isPortFree('127.0.0.1', next)) free.push(next)
  }
  if (free.length === count) return free
  throw new CommandFailure(
    EXIT.error,
    `Fewer than ${count} ports from ${AUTO_PORTS.from} to ${AUTO_PORTS.to} are free on 127.0.0.1. Stop the programs that use them`,
  )
}

function listen(
  server: ReturnType<typeof createServer>,
  host: string,
  port: number,
): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ host, port, exclusive: true }, resolve)
  })
}

function close(server: ReturnType<typeof createServer>): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve())
  })
}
