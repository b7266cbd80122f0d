/**
 * Goal: every destination has the record of every request, even though it was down and the gateway restarted. Method: one gateway with
 * a Sink for each real server that is installed, and the servers' own clients.
 */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { DuckDBInstance } from '@duckdb/node-api'
import { Client } from 'pg'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { SinkSpec } from '../spec.ts'
import { SILENT } from '#shared/base/logger.ts'
import { QUICK_JAVA } from '#test/install/recipe.ts'
import { sharedServer, type SharedServer } from '#test/servers/shared-server.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

type Info = Readonly<Record<string, string>>

type Place = {
  readonly server: SharedServer
  readonly spec: (info: Info) => SinkSpec
  /** The paths of all records that the destination has. */
  readonly paths: (info: Info) => Promise<readonly string[]>
}

const run = promisify(execFile)
const directory = temporaryFolder()
// Hooks run in reverse order, so the servers have stopped by then.
/** A server that keeps its data while it is down. */
const keeping = (name: string) => sharedServer(name, ['--dir', join(directory, name)])
const password = { secret: 'password' }

const PLACES: Readonly<Record<string, Place>> = {
  postgres: {
    server: keeping('postgres'),
    spec: ({ port }) => {
      const url = `postgres://postgres@127.0.0.1:${port}/postgres`
      return { postgres: { url, password, table: 'access', createTable: true, tls: false } }
    },
    async paths({ url }) {
      const client = new Client({ connectionString: url })
      await client.connect()
      // The query fails until the Sink has created its table.
      try {
        const { rows } = await client.query<{ path: string }>('SELECT path FROM access')
        return rows.map(({ path }) => path)
      } finally {
        await client.end()
      }
    },
  },
  clickhouse: {
    server: keeping('clickhouse'),
    spec: ({ url = '', user }) => ({
      clickhouse: { url, username: user, password, table: 'access', createTable: true },
    }),
    async paths({ password: key = '', url = '', user = '' }) {
      const headers = { 'x-clickhouse-user': user, 'x-clickhouse-key': key }
      const body = 'SELECT path FROM access'
      return (await (await fetch(url, { method: 'POST', headers, body })).text()).trim().split('\n')
    },
  },
  opensearch: {
    server: keeping('opensearch'),
    spec: ({ url = '' }) => ({ opensearch: { url, index: 'access-{date}' } }),
    async paths({ url }) {
      await fetch(`${url}/access-*/_refresh`, { method: 'POST' })
      const response = await fetch(`${url}/access-*/_search?size=1000`)
      const { hits } = (await response.json()) as {
        readonly hits: { readonly hits: readonly { readonly _source: { readonly path: string } }[] }
      }
      return hits.hits.map(({ _source }) => _source.path)
    },
  },
  kafka: {
    server: keeping('kafka'),
    spec: ({ url = '' }) => ({ kafka: { brokers: [url], topic: 'access', tls: false } }),
    async paths({ jars, url = '' }) {
      const consumer = 'org.apache.kafka.tools.consumer.ConsoleConsumer'
      // Without a partition, the consumer first joins a group, which can use up its timeout.
      const from = ['--topic', 'access', '--partition', '0', '--offset', 'earliest']
      const args = ['--bootstrap-server', url, ...from]
      const all = [...QUICK_JAVA, '-cp', `${jars}/*`, consumer, ...args, '--timeout-ms', '15000']
      return pathsIn((await run('java', all)).stdout)
    },
  },
  s3: {
    server: keeping('s3'),
    spec: ({ accessKeyId, bucket = '', region = '', url }) => ({
      s3: { bucket, region, endpoint: url, accessKeyId, secretAccessKey: { secret: 's3' } },
      batch: { interval: '2s' },
    }),
    async paths({ bucket = '' }) {
      const database = await DuckDBInstance.create(':memory:')
      const connection = await database.connect()
      const files = join(directory, 's3/buckets', bucket, '**/*.parquet')
      const read = await connection.runAndReadAll(`SELECT path FROM read_parquet('${files}')`)
      const paths = read.getRows().map(([path]) => String(path))
      connection.closeSync()
      database.closeSync()
      return paths
    },
  },
  syslog: {
    server: keeping('syslog'),
    spec: ({ url = '' }) => ({ syslog: { url } }),
    async paths({ file = '' }) {
      const lines = (await readFile(file, 'utf8')).trim().split('\n')
      return pathsIn(
        lines.map((line) => (JSON.parse(line) as { message: string }).message).join('\n'),
      )
    },
  },
  'otel-collector': {
    server: keeping('otel-collector'),
    spec: ({ url }) => ({ otlp: { url: `${url}/v1/logs` } }),
    async paths({ file = '' }) {
      const text = await readFile(file, 'utf8')
      return [...text.matchAll(/"url\.path","value":\{"stringValue":"([^"]*)"/g)].map(
        ([, path = '']) => path,
      )
    },
  },
}

let behind: TestTarget
let node: WatchedNode
let gateway: RunningGateway
const expected: string[] = []

function pathsIn(lines: string): readonly string[] {
  return lines
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { path: string }).path)
}

async function start(): Promise<void> {
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const dataDir = join(directory, 'gateway')
  const options = {
    name: 'gw1',
    controlUrls: [node.url],
    ...ports,
    dataDir,
    workers: 2,
  }
  gateway = await startGateway(options, SILENT)
}

async function ask(name: string): Promise<void> {
  for (let at = 0; at < 50; at++) {
    const path = `/${name}/${at}`
    const response = await fetch(`http://127.0.0.1:${gateway.httpPort}${path}`)
    expect(await response.text()).toBe('hello')
    expected.push(path)
  }
}

beforeAll(async () => {
  behind = await startTarget((_request, response) => response.end('hello'))
  node = await WatchedNode.start()
  await start()
  const found = Object.entries(PLACES).flatMap(([name, place]) => {
    const info = place.server.info()
    return info === null ? [] : [{ name, place, info }]
  })
  const sinks = found.map(({ info, name, place }): DefinitionInput => {
    return { kind: 'Sink', name, spec: place.spec(info) }
  })
  const secret = (name: string, value = 'none'): DefinitionInput => {
    return { kind: 'Secret', name, spec: { value } }
  }
  const s3 = found.find(({ name }) => name === 's3')?.info['secretAccessKey']
  const secrets = [secret('password', 'test'), secret('s3', s3)]
  await node.apply(api('a', '/', targets(behind.url)), ...secrets, ...sinks)
  await ask('here')
  await Promise.all(found.map(({ place }) => place.server.stop()))
  await ask('away')
  await gateway.stop()
  await start()
  await ask('restarted')
  await Promise.all(found.map(({ place }) => place.server.start()))
  await ask('back')
}, 240_000)

afterAll(async () => {
  await gateway.stop()
  await node.close()
  await behind.close()
})

test.for(Object.entries(PLACES))(
  '%s has the record of every request',
  async ([, { paths, server }], context) => {
    const info = server.of(context)
    const look = async () => [...new Set(await paths(info).catch(() => []))].toSorted()
    await expect.poll(look, { timeout: 100_000, interval: 500 }).toEqual(expected.toSorted())
  },
)
