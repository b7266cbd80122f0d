import { expect, onTestFinished } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway } from '../cli/terminal.ts'
import { startTarget } from '../gateway/support/target.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { startCluster } from './cluster.ts'
import { addToken, callAs } from './tokens.ts'
import { SEAL_KEYS } from './watched-node.ts'
import { confirming } from '../kit/put.ts'

const HOUR_MS = 3_600_000

/** Starts nodes and a target for one test. */
export async function start(nodes = 1) {
  const cluster = await startCluster(nodes, { auth: 'on', sealKeys: SEAL_KEYS })
  const target = await startTarget((request, response) =>
    response.end(`${request.url} ${String(request.headers['x-key'] ?? '')}`.trim()),
  )
  const running = new Set<RunningGateway>()
  onTestFinished(async () => {
    await Promise.all([...running].map((gateway) => gateway.stop()))
    await Promise.all([cluster.close(), target.close()])
  })
  const as = (token: string) => (line: string, json?: object) =>
    callAs(token, cluster.url(0), line, json === undefined ? {} : { json })
  const admin = as(cluster.adminToken)
  const token = await addToken(cluster, 'fleet', { role: 'gateway', groups: ['*'], names: ['*'] })
  const statusOf = async (id: string) => (await admin(`GET /v1/rollouts/${id}`)).body
  const settle = () => admin('PUT /v1/plans/unused?wait=applied&allGroups=true', { spec: {} })
  return {
    cluster,
    as,
    admin,
    statusOf,
    /** Waits until all gateways have the latest revision. */
    settle,
    /** An API that passes its `version` to the target. */
    api: (version: string, more: object = {}, name = 'shop') => ({
      kind: 'Api',
      name,
      spec: {
        routes: [{ path: '/', rewrite: { prefix: `/${version}/` } }],
        upstream: { targets: [{ url: target.url }] },
        ...more,
      },
    }),
    put: async (...definitions: readonly object[]) => {
      const body = { operations: puts(definitions) }
      expect(await admin('POST /v1/transactions?wait=applied', body)).toMatchObject({ status: 200 })
    },
    /** Starts a rollout that stays at its first step, and waits until the gateways serve that. */
    stage: async (definitions: readonly object[], step = 50) => {
      const body = { operations: puts(definitions), steps: [step], bakeMs: HOUR_MS }
      const reply = await confirming('POST /v1/rollouts', (line) => admin(line, body))
      expect(reply.body).toMatchObject({ state: 'running' })
      const id = String(reply.body.id)
      await until('the first step', async () => (await statusOf(id)).step === 1)
      await settle()
      return id
    },
    run: (line: string, definitions: readonly object[] = [], typed: readonly string[] = []) =>
      raftway(line.split(' '), {
        stdin: definitions.map((each) => JSON.stringify(each)).join('\n---\n'),
        typed,
        env: { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: cluster.adminToken },
      }),
    gateway: async (
      name: string,
      given: { group?: string; dataDir?: string; control?: string } = {},
    ) => {
      const { group = 'default', dataDir = temporaryFolder(), control } = given
      const ports = { http: '127.0.0.1:0', https: '127.0.0.1:0', status: '127.0.0.1:0' }
      const controlUrls = [control ?? cluster.url(0)]
      const options = { name, group, dataDir, workers: 1, ...ports, controlUrls, token }
      const gateway = await startGateway(options, SILENT)
      running.add(gateway)
      if (control === undefined) await settle()
      return {
        name,
        dataDir,
        url: `http://127.0.0.1:${gateway.httpPort}`,
        httpsPort: gateway.httpsPort ?? 0,
        async get(headers: Record<string, string> = {}) {
          const response = await fetch(`http://127.0.0.1:${gateway.httpPort}/`, { headers })
          const text = await response.text()
          return response.ok ? text : response.status
        },
        stop: () => (running.delete(gateway), gateway.stop()),
      }
    },
  }
}

/** Defaults that require rollouts. Without `bake`, they stay at their first step. */
export function rule(options: object = {}, more: object = {}) {
  return {
    kind: 'Defaults',
    name: 'default',
    spec: { rollout: { steps: [50], bake: '1h', ...options }, ...more },
  }
}

/** Turns definitions into operations. */
export function puts(definitions: readonly object[]): readonly object[] {
  return definitions.map((each) => ({ op: 'put', ...each }))
}

type Gateway = { get(headers?: Record<string, string>): Promise<string | number> }

/** The sorted responses of gateways to one request each. */
export async function answers(gateways: readonly Gateway[], headers: Record<string, string> = {}) {
  return (await Promise.all(gateways.map((each) => each.get(headers)))).map(String).toSorted()
}

/** Sends requests to all gateways until the test ends. */
export function load(gateways: readonly Gateway[]): void {
  const over = new AbortController()
  const loop = (async () => {
    while (!over.signal.aborted) await answers(gateways)
  })()
  onTestFinished(() => (over.abort(), loop))
}
