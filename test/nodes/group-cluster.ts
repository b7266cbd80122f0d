// A cluster with tokens, and gateways in any group, for tests of what each group receives.
import { expect, onTestFinished } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { SILENT } from '#shared/base/logger.ts'
import { startTarget } from '../gateway/support/target.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { until } from '../kit/until.ts'
import { startCluster } from './cluster.ts'
import { addToken, callAs } from './tokens.ts'
import { SEAL_KEYS } from './watched-node.ts'
import { KEY_AUTH } from '../kit/key-plugin.ts'
import { confirming } from '../kit/put.ts'

export type Input = {
  readonly kind: string
  readonly name: string
  readonly team?: string
  readonly sharedWith?: readonly string[]
  readonly labels?: object
  readonly spec: object
}

export const KEY = 'the-key-of-ada-0123456789'
export const WITH_KEYS = { plugins: { [KEY_AUTH]: {} } }

/** A Consumer with KEY. */
export function ada(spec: object = {}): Input {
  const credentials = { keys: [{ name: 'main', hash: hashApiKey(KEY) }] }
  return { kind: 'Consumer', name: 'ada', spec: { credentials, ...spec } }
}

/** Starts nodes and a target, which end with the test. The target responds with the URL and the header X-Key. */
export async function startGroups(nodes = 1) {
  const cluster = await startCluster(nodes, { auth: 'on', sealKeys: SEAL_KEYS })
  const target = await startTarget((request, response) =>
    response.end(`${request.url} ${String(request.headers['x-key'])}`),
  )
  const running = new Set<RunningGateway>()
  onTestFinished(async () => {
    await Promise.all([...running].map((gateway) => gateway.stop()))
    await Promise.all([cluster.close(), target.close()])
  })
  const as = (token: string) => (line: string, json?: object) =>
    callAs(token, cluster.url(0), line, json === undefined ? {} : { json })
  const admin = as(cluster.adminToken)
  const tokens = new Map<string, string>()
  const tokenOf = async (group: string): Promise<string> => {
    const token =
      tokens.get(group) ??
      (await addToken(cluster, `of-${group}`, { role: 'gateway', groups: [group], names: ['*'] }))
    tokens.set(group, token)
    return token
  }
  return {
    cluster,
    as,
    admin,
    tokenOf,
    api: (name: string, groups: readonly string[], more: object = {}): Input => ({
      kind: 'Api',
      name,
      spec: {
        groups,
        routes: [{ path: '/', rewrite: { prefix: `/${name}/` } }],
        upstream: { targets: [{ url: target.url }] },
        ...more,
      },
    }),
    /** Writes definitions, confirms their risks, and waits for the gateways. */
    put: async (...definitions: readonly Input[]) => {
      const reply = await confirming('POST /v1/transactions?wait=applied&timeoutMs=30000', (line) =>
        admin(line, { operations: operationsOf(definitions) }),
      )
      expect([reply.status, reply.body.issues]).toEqual([200, undefined])
      expect(reply.body.rollout.behind).toEqual([])
      return reply.body
    },
    gateway: async (
      group: string,
      given: { readonly dataDir?: string; readonly node?: number; readonly port?: number } = {},
    ) => {
      const dataDir = given.dataDir ?? temporaryFolder()
      const options = {
        name: `gw-${group}`,
        group,
        dataDir,
        workers: 1,
        http: `127.0.0.1:${given.port ?? 0}`,
        status: '127.0.0.1:0',
      }
      const controlUrls = [given.node === -1 ? 'http://127.0.0.1:9' : cluster.url(given.node ?? 0)]
      const gateway = await startGateway(
        { ...options, controlUrls, token: await tokenOf(group) },
        SILENT,
      )
      running.add(gateway)
      const status = async () =>
        (await (await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)).json()) as Record<
          string,
          unknown
        >
      if (given.node !== -1)
        await until('a config', async () => (await status())['source'] === 'control-plane')
      return {
        dataDir,
        port: gateway.httpPort,
        status,
        get: async (headers: Record<string, string> = {}, path = '/') => {
          const response = await fetch(`http://127.0.0.1:${gateway.httpPort}${path}`, { headers })
          const text = await response.text()
          return response.ok ? text : response.status
        },
        stop: () => (running.delete(gateway), gateway.stop()),
      }
    },
  }
}

export function operationsOf(definitions: readonly Input[]): readonly object[] {
  return definitions.map((each) => ({ op: 'put', ...each }))
}

/** The plugins of an API that sends a Secret in X-Key. */
export function sending(secret: string): object {
  return { plugins: { 'test-headers': { request: { set: { 'x-key': `{{secret.${secret}}}` } } } } }
}
