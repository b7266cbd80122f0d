// A node with a Consumer that has a quota, and a server that receives its alerts.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { call } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { putGuardedApi } from '../../nodes/support.ts'

type State = {
  running: Cluster
  /** The alerts that the URL of the quota received. */
  heard: { readonly percent: number; readonly used: number; readonly key: string | null }[]
  /** The bodies that other paths received, and their Authorization headers. */
  told: { readonly shown: string | undefined; readonly body: unknown }[]
  /** How many of the next calls fail. */
  failures: number
}

const state = {} as State
let hook: Server

/** Starts both before each test of the calling file. */
export function alerting(): State {
  beforeEach(async () => {
    state.heard = []
    state.told = []
    state.failures = 0
    hook = createServer((request, response) => {
      let text = ''
      request.on('data', (piece: Buffer) => {
        text += piece.toString()
      })
      request.on('end', () => {
        if (state.failures > 0) {
          state.failures -= 1
          response.writeHead(500).end()
          return
        }
        if (request.url === '/hook') state.heard.push(JSON.parse(text))
        else state.told.push({ shown: request.headers.authorization, body: JSON.parse(text) })
        response.end()
      })
    })
    hook.listen(0, '127.0.0.1')
    await once(hook, 'listening')
    const read = readSealKeys(randomBytes(32).toString('hex'))
    state.running = await startCluster(1, { sealKeys: read.ok ? read.keys : [] })
    const alerts = { percents: [50, 100], url: hookUrl('/hook') }
    const quotas = [{ name: 'calls', limit: 10, period: 'day', alerts }]
    await call(state.running.url(0), 'PUT /v1/plans/gold', { json: { spec: { quotas } } })
    await call(state.running.url(0), 'PUT /v1/consumers/ada', {
      json: { spec: { plans: ['gold'] } },
    })
    await putGuardedApi(state.running.url(0))
  })

  afterEach(async () => {
    await state.running.close()
    hook.closeAllConnections()
    hook.close()
  })

  return state
}

/** A URL of the receiver. */
export function hookUrl(path: string): string {
  const { port } = hook.address() as AddressInfo
  return `http://127.0.0.1:${port}${path}`
}

/** Reports usage of the Consumer. */
export async function use(
  sequence: number,
  used: number,
  startMs = 86_400_000,
  quota = 'calls',
): Promise<void> {
  const counts = [{ consumer: 'ada', quota, used, startMs, periodMs: 86_400_000 }]
  const json = { source: 'gateway-1', sequence, counts }
  const { status } = await call(state.running.url(0), 'POST /v1/gateways/gw/usage', { json })
  expect(status).toBe(200)
}
