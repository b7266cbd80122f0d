import type { TestContext } from 'vitest'
import { call } from '../conformance/api-client.ts'
import { Cluster } from './cluster.ts'
import { KEY_AUTH } from '../kit/key-plugin.ts'

/** A cluster without nodes that is closed after the test. Tests that use it can run concurrently. */
export function clusterForTest({ onTestFinished }: Pick<TestContext, 'onTestFinished'>): Cluster {
  const cluster = new Cluster()
  onTestFinished(() => cluster.close())
  return cluster
}

/** Writes one upstream with a recognisable target. Returns the response. */
export function putUpstream(url: string, name: string, port: number): ReturnType<typeof call> {
  return call(url, `PUT /v1/upstreams/${name}`, {
    json: { spec: { targets: [{ url: `http://127.0.0.1:${port}` }] } },
  })
}

/** Writes an API of the default group, so that gateways receive its Upstream. Returns the response. */
export function putApi(
  url: string,
  name: string,
  upstream: string | object,
  more: object = {},
): ReturnType<typeof call> {
  return call(url, `PUT /v1/apis/${name}`, {
    json: { spec: { routes: [{ path: `/${name}/` }], upstream, ...more } },
  })
}

/** Writes an API that authenticates clients, so that the default group receives the Consumers. */
export function putGuardedApi(url: string, name = 'guarded'): ReturnType<typeof call> {
  return putApi(url, name, 'http://127.0.0.1:9', { plugins: { [KEY_AUTH]: {} } })
}

/** The names of all definitions, from a linearizable read. */
export async function configOf(
  url: string,
): Promise<{ readonly revision: number; readonly hash: string; readonly names: string[] }> {
  const { body, status } = await call(url, 'GET /v1/config')
  if (status !== 200) throw new Error(`GET /v1/config: ${status} ${JSON.stringify(body)}`)
  const names = body.definitions.map(({ name }: { name: string }) => name)
  return { revision: body.revision, hash: body.hash, names }
}
