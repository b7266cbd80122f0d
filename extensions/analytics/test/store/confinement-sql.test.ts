import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import { expect, onTestFinished, test } from 'vitest'
import { RecordStore } from '../../store/record-store.ts'
import { confinementSql } from '../../store/confinement-sql.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { storeOptions } from './store-options.ts'

test('SQL reads no file outside the folder, and cannot allow itself to', async () => {
  const root = temporaryFolder()
  await writeFile(join(root, 'in-not'), 'key')
  const database = await DuckDBInstance.create(':memory:')
  onTestFinished(() => database.closeSync())
  await (await database.connect()).run(confinementSql(join(root, 'in')))
  const other = await database.connect()
  for (const sql of [
    `FROM read_text('${root}/in-not')`,
    `FROM read_text('${root}/in/../in-not')`,
    'SET enable_external_access = true',
    `SET allowed_directories = ['${root}']`,
  ]) {
    await expect(other.run(sql)).rejects.toThrow(/Permission|Cannot/)
  }
})

test('the store of a node writes no file outside its folder', async () => {
  const root = temporaryFolder()
  const store = await RecordStore.open(storeOptions(join(root, 'in')))
  const all = { fromMs: 0, toMs: 1, filters: [], apis: null, format: 'csv', parts: [] } as const
  try {
    await store.export({ ...all, path: join(root, 'in/file') })
    await expect(store.export({ ...all, path: join(root, 'file') })).rejects.toThrow('Permission')
  } finally {
    await store.close()
  }
})
