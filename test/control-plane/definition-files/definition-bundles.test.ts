// Goal: a kind with very many definitions shares files, and everything else stays the same: the files follow the state,
// are equal on all nodes, are repaired, and gateways and commands can read them.
import '#test/kit/test-plugins.ts'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import type { Operation } from '#control-plane/ports.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import { bundleName } from '#control-plane/definition-files/definition-bundles.ts'
import { DefinitionFiles } from '#control-plane/definition-files/definition-files.ts'
import { DefinitionsDirectory } from '#gateway/config/sources/definitions-dir.ts'
import { SILENT } from '#shared/base/logger.ts'
import { TestDiskSpace } from '../rooms.ts'
import { put, upstream, write } from '../state-machine/samples.ts'
import { AUTHENTICATING_API, storedAt } from '#test/shared/routing/group-indexes.ts'
import { toDefinitionInput } from '#shared/definitions/kinds.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const OWN_FILES_MAX = 100
const MANY = OWN_FILES_MAX + 1

let dir: string
let state: ReplicatedState
let files: DefinitionFiles

beforeEach(async () => {
  dir = join(temporaryFolder(), 'definitions')
  state = new ReplicatedState()
  follow()
})

function follow(): void {
  files = new DefinitionFiles(dir, SILENT, new TestDiskSpace(), { ownFilesMax: OWN_FILES_MAX })
  files.reset(state)
}

async function apply(...operations: readonly Operation[]): Promise<void> {
  const { change } = state.apply(write(operations), state.revision + 1)
  if (change === null) throw new Error('was refused')
  files.update(change)
  await files.flushed(state.revision)
}

function consumer(name: string, plan: string): Operation {
  return put({ kind: 'Consumer', name, spec: { plans: [plan] } })
}

function gone(name: string): Operation {
  return { op: 'delete', kind: 'Consumer', name, ifRevision: null }
}

function consumers(count: number): readonly Operation[] {
  return Array.from({ length: count }, (_, at) => consumer(`c${at}`, 'gold'))
}

test('definitions share files only above the limit for separate files', async () => {
  await apply(put(upstream('u')), ...consumers(MANY - 1))
  expect((await readdir(join(dir, 'consumer'))).length).toBe(MANY - 1)
  await apply(consumer('last', 'silver'))
  const shared = await readdir(join(dir, 'consumer'))
  expect(shared.filter((name) => !name.startsWith('_'))).toEqual([])
  expect(shared).toContain(bundleName('last'))
  expect(await readdir(join(dir, 'upstream'))).toEqual(['u.json'])

  const path = join(dir, 'consumer', bundleName('last'))
  const listed = JSON.parse(await readFile(path, 'utf8')) as { name: string }[]
  expect(listed.find(({ name }) => name === 'last')).toEqual(state.get('Consumer', 'last'))
  await apply(gone('last'))
  expect((await readdir(join(dir, 'consumer'))).length).toBe(MANY - 1)
  await files.close()
})

test('shared files follow changes, and are equal on a node with another history', async () => {
  await apply(...consumers(MANY + 5))
  await apply(consumer('c7', 'silver'), consumer('new', 'gold'), gone('c8'))
  const texts = async (): Promise<string[]> => {
    const names = (await readdir(join(dir, 'consumer'))).toSorted()
    return Promise.all(names.map((name) => readFile(join(dir, 'consumer', name), 'utf8')))
  }
  const mine = await texts()
  await files.close()
  dir = join(temporaryFolder(), 'definitions')
  follow()
  await files.flushed(state.revision)
  expect(await texts()).toEqual(mine)

  const path = join(dir, 'consumer', bundleName('c7'))
  const whole = await readFile(path, 'utf8')
  await writeFile(path, whole.replace('silver', 'bronze'))
  await files.close()
  follow()
  await files.flushed(state.revision)
  expect(await readFile(path, 'utf8')).toBe(whole)
  await files.close()
})

test('an edit by hand does not survive in a shared file that is changed next', async () => {
  await apply(...consumers(MANY))
  const path = join(dir, 'consumer', bundleName('c7'))
  await writeFile(path, '[\n{"kind":"Consumer","name":"mallory"}\n]\n')
  await apply(consumer('c7', 'silver'))
  expect(JSON.parse(await readFile(path, 'utf8'))).toEqual([state.get('Consumer', 'c7')])
  await files.close()
})

test('a gateway without a control plane reads them', async () => {
  const spec = { ...AUTHENTICATING_API.spec, upstream: 'http://127.0.0.1:9' }
  await apply(
    ...consumers(MANY),
    put(toDefinitionInput(storedAt({ ...AUTHENTICATING_API, spec }, 1))),
  )
  await files.close()
  const hashes: string[] = []
  const reader = new DefinitionsDirectory(dir, SILENT, ({ hash }) => void hashes.push(hash))
  await reader.start()
  await reader.stop()
  expect(hashes).toEqual([state.hash])
})
