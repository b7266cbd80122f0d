import type { TestContext } from 'vitest'
import { call } from '../conformance/api-client.ts'
import { Cluster } from './cluster.ts'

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

/** The names of all definitions, from a linearizable read. */
export async function configOf(
  url: string,
): Promise<{ readonly revision: number; readonly hash: string; readonly names: string[] }> {
  const { body, status } = await call(url, 'GET /v1/config')
  if (status !== 200) throw new Error(`GET /v1/config: ${status} ${JSON.stringify(body)}`)
  const names = body.definitions.map(({ name }: { name: string }) => name)
  return { revision: body.revision, hash: body.hash, names }
}
