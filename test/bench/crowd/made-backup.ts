// Creates a backup of a cluster with any number of Consumers. This takes seconds, where writing them to a real cluster
// takes an hour.
import { createWriteStream } from 'node:fs'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { encodeBackup } from '#control-plane/storage/backup/backup-format.ts'
import { APPLIED_SUFFIX, definitionSuffix } from '#control-plane/storage/keys.ts'
import { votersOnly } from '#control-plane/storage/backup/refounding.ts'
import { seal, sealJson } from '#control-plane/storage/seal.ts'
import {
  encodeSnapshot,
  type SnapshotRecord,
} from '#control-plane/storage/snapshots/snapshot-stream.ts'
import type { AppliedMark } from '#control-plane/storage/state-records.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { SNAPSHOT_CHUNK_BYTES } from '#control-plane/storage/history/retention.ts'
import { VERSION } from '#shared/base/version.ts'

const REVISION = 1_000
const PAGE = 1_000

/** Name of Consumer number `at`. */
export function consumerName(at: number): string {
  return `consumer-${String(at).padStart(7, '0')}`
}

/** The API key of Consumer number `at`. */
export function keyOf(at: number): string {
  return `the-key-of-${consumerName(at)}`
}

/** A Consumer as created by `raftway key create`, with a plan, a label and a key. */
function consumerText(at: number, plan: string): string {
  return JSON.stringify({
    kind: 'Consumer',
    name: consumerName(at),
    labels: { team: `team-${at % 100}` },
    spec: {
      credentials: {
        keys: [
          {
            createdAt: '2026-01-01T00:00:00.000Z',
            hash: hashApiKey(keyOf(at)),
            lastFour: String(at % 10_000).padStart(4, '0'),
            name: 'default',
            prefix: 'rw_',
          },
        ],
      },
      plans: [plan],
    },
    revision: REVISION - (at % 100),
    createdRevision: REVISION - (at % 100),
  })
}

/** Writes the backup. */
export async function writeBackup(
  file: string,
  consumers: number,
  planOf: (at: number) => string = () => 'gold',
): Promise<void> {
  const textOf = (at: number): string => consumerText(at, planOf(at))
  // The checksum comes first in the file, so everything is generated twice instead of kept in memory.
  const sum = new ConfigHash()
  for (let at = 0; at < consumers; at++) sum.add(textOf(at))
  const mark: AppliedMark = {
    appliedIndex: REVISION,
    appliedTerm: 1,
    confState: votersOnly([]),
    revision: REVISION,
    hash: sum.toHex(),
    compactedRevision: REVISION,
  }
  const meta = { index: REVISION, term: 1, confState: mark.confState }
  const header = {
    clusterId: 'crowd',
    node: 'made-up',
    revision: REVISION,
    hash: mark.hash,
    index: REVISION,
    term: 1,
    compactedRevision: REVISION,
    createdAt: new Date(0).toISOString(),
    version: VERSION,
    definitions: { Consumer: consumers },
  }
  const chunks = encodeSnapshot(meta, records(mark, consumers, textOf), SNAPSHOT_CHUNK_BYTES)
  await pipeline(Readable.from(encodeBackup(header, chunks)), createWriteStream(file))
}

async function* records(
  mark: AppliedMark,
  consumers: number,
  textOf: (at: number) => string,
): AsyncGenerator<readonly SnapshotRecord[]> {
  yield [{ name: APPLIED_SUFFIX, value: sealJson(APPLIED_SUFFIX, mark) }]
  for (let from = 0; from < consumers; from += PAGE) {
    const count = Math.min(PAGE, consumers - from)
    yield Array.from({ length: count }, (_, i) => {
      const name = definitionSuffix('Consumer', consumerName(from + i))
      return { name, value: seal(name, Buffer.from(textOf(from + i))) }
    })
  }
}
