import { hashSlot, SLOTS } from '../client/topology.ts'
import { freePort } from '#test/free-port.ts'
import { until } from '#test/kit/until.ts'
import { RedisServer, type ServerOptions } from './redis-server.ts'

/** Real servers that store limits together. */
export type Deployment = {
  /** The address of one member or one Sentinel. */
  readonly url: string
  /** The primaries at the start. In a cluster, they have equal shares of the slots, in this order. */
  readonly primaries: readonly [RedisServer, ...RedisServer[]]
  /** The replica of the first primary, if one was requested. */
  readonly replica: RedisServer | null
  readonly sentinels: readonly RedisServer[]
  close(): Promise<void>
}

type Options = Pick<ServerOptions, 'program'> & { readonly hasReplica?: boolean }

const SHARDS = 3
/** How long a primary must be silent before it is replaced. */
const DOWN_AFTER_MS = 1_500
const REPLICATION = ['--repl-diskless-sync-delay', '0', '--repl-ping-replica-period', '1']

/** One server. */
export async function openSingle(options: Options = {}): Promise<Deployment> {
  return deploymentOf([await RedisServer.openWith(options)], null, [])
}

/** Three primaries that keep serving their own slots while another one is down. */
export async function openCluster({ hasReplica, ...options }: Options = {}): Promise<Deployment> {
  const open = async (): Promise<RedisServer> => {
    const bus = await freePort()
    const args = [
      ['--cluster-enabled', 'yes', '--cluster-port', `${bus}`, ...REPLICATION],
      ['--cluster-node-timeout', `${DOWN_AFTER_MS}`, '--cluster-require-full-coverage', 'no'],
    ].flat()
    const server = await RedisServer.openWith({ ...options, args })
    meetings.push(['127.0.0.1', server.port, bus])
    return server
  }
  const meetings: (string | number)[][] = []
  const primaries = [await open(), await open(), await open()] as const
  const replica = hasReplica ? await open() : null
  const all = replica === null ? primaries : [...primaries, replica]
  for (const [at, { client }] of primaries.entries()) {
    await client.call('CLUSTER', 'SET-CONFIG-EPOCH', at + 1)
    await client.call('CLUSTER', 'ADDSLOTSRANGE', firstSlotOf(at), firstSlotOf(at + 1) - 1)
  }
  for (const [at, { client }] of all.entries())
    for (const other of meetings.slice(at + 1)) await client.call('CLUSTER', 'MEET', ...other)
  const untilAll = async (what: string, holds: (text: string) => boolean): Promise<void> => {
    for (const { client } of all)
      await until(what, async () =>
        holds(`${await client.cluster('INFO')}${String(await client.cluster('NODES'))}`),
      )
  }
  await untilAll('the cluster', (text) => /state:ok.*slots_ok:16384/s.test(text))
  if (replica !== null) {
    await replica.client.cluster('REPLICATE', await primaries[0].client.cluster('MYID'))
    await untilAll('all know the replica', (text) => text.includes('slave'))
    await synchronized(primaries[0])
  }
  return deploymentOf(primaries, replica, [])
}

/** A primary named `limits`, with one Sentinel, or with a replica and three Sentinels. */
export async function openSentinels({ hasReplica, ...options }: Options = {}): Promise<Deployment> {
  const primary = await RedisServer.openWith({ ...options, args: REPLICATION })
  const args = [...REPLICATION, '--replicaof', '127.0.0.1', `${primary.port}`]
  const replica = hasReplica ? await RedisServer.openWith({ ...options, args }) : null
  if (replica !== null) await synchronized(primary)
  const count = replica === null ? 1 : 3
  const config = `sentinel monitor limits 127.0.0.1 ${primary.port} ${Math.ceil(count / 2)}
sentinel down-after-milliseconds limits ${DOWN_AFTER_MS}
sentinel failover-timeout limits 3000
`
  const sentinels = await Promise.all(
    Array.from({ length: count }, () => openSentinel(config, options)),
  )
  for (const { client } of replica === null ? [] : sentinels) {
    await until('the Sentinels know each other and the replica', async () => {
      const replicas = String(await client.call('SENTINEL', 'REPLICAS', 'limits'))
      const info = await client.info('sentinel')
      return info.includes('sentinels=3') && replicas.includes('master-link-status,ok')
    })
  }
  return deploymentOf([primary], replica, sentinels)
}

/** One Sentinel with this config file. */
export function openSentinel(config: string, options: ServerOptions = {}): Promise<RedisServer> {
  return RedisServer.openWith({ ...options, config, args: [...(options.args ?? []), '--sentinel'] })
}

/** Resolves when a replica has everything that was written to the primary before. */
export async function synchronized({ client }: RedisServer): Promise<void> {
  await client.set(keyOnShard(0, 'marker'), '1')
  await until('the replica has caught up', async () => (await client.wait(1, 100)) === 1)
}

/** Resolves when a replica has become a primary. */
export async function promoted({ client }: RedisServer): Promise<void> {
  await until('the promotion', async () => (await client.role())[0] === 'master')
}

/** Returns a key of the primary at this position in a cluster. Keys of one shard share a slot. */
export function keyOnShard(shard: number, name: string): string {
  for (let tag = 0; ; tag++) {
    const slot = hashSlot(`${tag}`)
    if (slot >= firstSlotOf(shard) && slot < firstSlotOf(shard + 1)) return `{${tag}}${name}`
  }
}

function firstSlotOf(shard: number): number {
  return Math.floor((shard * SLOTS) / SHARDS)
}

function deploymentOf(
  primaries: Deployment['primaries'],
  replica: RedisServer | null,
  sentinels: readonly RedisServer[],
): Deployment {
  const all = [...sentinels, ...primaries, ...(replica === null ? [] : [replica])]
  const close = async (): Promise<void> => void (await Promise.all(all.map((each) => each.close())))
  return { url: (sentinels[0] ?? primaries[0]).url, primaries, replica, sentinels, close }
}
