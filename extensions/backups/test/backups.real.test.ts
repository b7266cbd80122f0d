// Goal: nodes keep their backups in S3, and restore from there. Method: complete nodes with short intervals, and real S3 servers.
import { afterEach, expect, test, vi } from 'vitest'
import type { Server } from '#control-plane/main.ts'
import { call } from '#test/conformance/api-client.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { clusterForTest, putUpstream } from '#test/nodes/support.ts'
import { backupOf, definitionsOf, OFTEN, restored, untilSaved } from './support.ts'

const STORES = ['s3', 's3-versity'].map((name) => [name, sharedServer(name)] as const)

afterEach(() => vi.unstubAllEnvs())

test.for(STORES)(
  'in %s, only the leader stores backups, the next leader continues, and a backup can be restored',
  async ([, store], context) => {
    const s3 = store.of(context)
    vi.stubEnv('AWS_ENDPOINT_URL', s3['url'])
    vi.stubEnv('AWS_REGION', s3['region'])
    vi.stubEnv('AWS_ACCESS_KEY_ID', s3['accessKeyId'])
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', s3['secretAccessKey'])
    const cluster = clusterForTest(context)
    const to = `s3://${s3['bucket']}/fleet/one`
    const options = { backups: { to: `${to}?path-style=true`, ...OFTEN } }
    const servers = await cluster.found(3, options)
    const leaderOf = async (server: Server): Promise<string> =>
      (await call(server.apiUrl, 'GET /v1/cluster')).body.leader
    const [first] = servers
    if (!first) throw new Error('no node')
    const { body } = await putUpstream(first.apiUrl, 'kept', 1)
    const leader = await leaderOf(first)
    const saved = await untilSaved(first, leader, body.revision)
    expect(await restored(cluster, `${to}/${saved}?path-style=true`)).toEqual(
      await definitionsOf(first),
    )
    const rest = servers.filter(({ name }) => name !== leader)
    await servers.find(({ name }) => name === leader)?.stop()
    const [second] = rest
    if (!second) throw new Error('no node')
    const { body: later } = await putUpstream(second.apiUrl, 'later', 1)
    const next = await leaderOf(second)
    await untilSaved(second, next, later.revision)
    const others = rest.filter(({ name }) => name !== next)
    for (const { name } of others) expect(await backupOf(second, name)).toBe(null)
  },
)
