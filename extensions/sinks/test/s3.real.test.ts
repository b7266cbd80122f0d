// Goal: a bucket has Parquet files that others can read, by day and hour. Method: real stores, read by DuckDB.
// @module-tag smoke
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import { expect, test } from 'vitest'
import { sharedServer } from '#test/servers/shared-server.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { batchOf, openTestSink } from './support.ts'

const directory = temporaryFolder()
const STORES = ['s3', 's3-versity'].map(
  (name) => [name, sharedServer(name, ['--dir', join(directory, name)])] as const,
)

test.for(STORES)(
  'in %s, a batch becomes a file for each hour, and a repeat replaces it',
  async ([name, server], context) => {
    const { accessKeyId, bucket = '', region = '', secretAccessKey = '', url } = server.of(context)
    const s3 = {
      bucket,
      region,
      endpoint: url,
      prefix: 'access/',
      accessKeyId,
      secretAccessKey: { secret: 's3' },
    }
    const sender = await openTestSink({ s3, without: ['client'] }, { s3: secretAccessKey })
    const batch = batchOf(
      { path: '/a', upstreamMs: null },
      { path: '/b', durationMs: 0.001 },
      { path: '/c', time: '2026-12-23T08:00:00.000Z' },
    )
    await sender.deliver(batch)
    await sender.deliver(batch)
    await sender.close()
    const root = join(directory, name, 'buckets', bucket, 'access')
    const files = (await readdir(root, { recursive: true })).filter((file) =>
      file.endsWith('.parquet'),
    )
    expect(files.toSorted()).toEqual([
      `dt=2026-12-23/hour=07/gw1-${batch.id}.0-${batch.id}.1.parquet`,
      `dt=2026-12-23/hour=08/gw1-${batch.id}.2-${batch.id}.2.parquet`,
    ])
    const database = await DuckDBInstance.create(':memory:')
    const connection = await database.connect()
    const read = await connection.runAndReadAll(
      `SELECT path, upstreamMs, durationMs, client, epoch_ms(time)::DOUBLE AS ms, hour
     FROM read_parquet('${root}/**/*.parquet', hive_partitioning = true) ORDER BY path`,
    )
    expect(read.getRowObjects()).toMatchObject([
      { path: '/a', upstreamMs: null, client: null, ms: Date.parse('2026-12-23T07:01:02.345Z') },
      { path: '/b', durationMs: 0.001, upstreamMs: 2.5 },
      { path: '/c', ms: Date.parse('2026-12-23T08:00:00.000Z') },
    ])
    connection.closeSync()
    database.closeSync()
  },
)
