// @module-tag slow
import { expect, test } from 'vitest'
import { forceNewCluster } from '#control-plane/node/recovery/offline.ts'
import type { Command } from '#control-plane/ports.ts'
import { makeEntry } from '#control-plane/raft/entry.ts'
import { encodeCommand } from '#control-plane/state-machine/command.ts'
import { hashOfSecret } from '#shared/callers/token-text.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, checked, del, put, write } from '../../state-machine/samples.ts'
import { bootstrapped, openStore } from '../../storage/samples.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

test('a crashed survivor keeps entries that only its log had: definitions, tokens, revocations and the first admin', async () => {
  const dataDir = temporaryFolder()
  const store = await bootstrapped(dataDir)
  const access = { bootstrapHash: hashOfSecret('first'), clusterSecret: 'secret', atMs: 1 }
  const token = checked({
    kind: 'Token',
    name: 'alice',
    spec: { role: 'admin', hash: hashOfSecret('alice'), lastFour: 'lice' },
  })
  const revocation = checked({ kind: 'Revocation', name: 'r', spec: { token: 'bootstrap' } })
  const commands: readonly Command[] = [
    { type: 'access', access },
    write([put(api('gone')), put(api('kept'))]),
    write([put(token), put(revocation), del('Api', 'gone')]),
  ]
  const first = store.log.lastIndex() + 1
  const entries = commands.map((command, at) =>
    makeEntry({ term: 1, index: first + at }, 'normal', encodeCommand(command)),
  )
  // These entries are durable and acknowledged, but not yet written to the state. A crash can leave the last second
  // like this.
  await store.persist({ entries, hardState: { term: 1, vote: 1, commit: first + 1 } })
  await store.close()

  const { survivor, refounded } = await forceNewCluster({
    dataDir,
    revision: null,
    nowMs: 1,
    logger: SILENT,
    confirm: () => Promise.resolve(true),
  })
  expect(survivor).toMatchObject({ appliedIndex: first - 1, lastIndex: first + 2, revision: 2 })
  const { restored } = await openStore(dataDir)
  expect(restored.revision).toBe(refounded?.revision)
  expect(restored.access).toMatchObject(access)
  expect(restored.definitions.map(({ kind, name }) => `${kind}/${name}`).toSorted()).toEqual([
    'Api/kept',
    'Revocation/r',
    'Token/alice',
  ])
})
