import type { Mutant } from './mutant.ts'

const DURABILITY = 'test/control-plane/storage/durability.test.ts'
const SEGMENTS = 'test/control-plane/storage/log/log-segments.test.ts'
const STATE = 'test/control-plane/storage/state.test.ts'

/** Faults in the log, the database, and the handling of corruption. */
export const STORAGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'log-not-synced',
    fatal: 'acknowledged entries are gone when the power is',
    file: 'control-plane/storage/log/segment-files.ts',
    text: `constants.O_RDWR | DURABLE`,
    replacement: `constants.O_RDWR`,
    suites: [DURABILITY],
  },
  {
    name: 'log-of-a-killed-process-not-synced',
    fatal:
      'a node that was killed acknowledges what it finds in its log, and loses it with the power',
    file: 'control-plane/storage/log/log-segments.ts',
    text: `    await last.file.sync()`,
    replacement: ``,
    suites: [DURABILITY],
  },
  {
    name: 'log-compacted-before-the-state-is-durable',
    fatal:
      'after a power failure the state is older than the log begins: the node has lost what lies between',
    file: 'control-plane/storage/log/log-store.ts',
    text: `      sync: true,
      batch: () => {`,
    replacement: `      sync: false,
      batch: () => {`,
    suites: [DURABILITY],
  },
  {
    name: 'torn-record-taken-for-whole',
    fatal: 'half of a write that a crash cut short becomes part of the log',
    file: 'control-plane/storage/log/log-record.ts',
    text: `if (end === null || !isBodyWhole(segment, place.at, end)) return null`,
    replacement: `if (end === null || end > segment.length) return null`,
    suites: [SEGMENTS],
  },
  {
    name: 'damaged-log-silently-cut',
    fatal: 'one lost sector takes every acknowledged entry behind it along, without a word',
    file: 'control-plane/storage/log/log-record.ts',
    text: `return hasRecordBehind(segment, place) ? 'damaged' : 'torn'`,
    replacement: `return 'torn'`,
    suites: [SEGMENTS],
  },
  {
    name: 'log-from-before-a-snapshot-counts',
    fatal: 'entries that the snapshot replaced are back after a restart',
    file: 'control-plane/storage/log/log-segments.ts',
    text: `const kept = numbers.filter((number) => number >= first)`,
    replacement: `const kept = numbers.filter((number) => number >= Math.min(first, 1))`,
    suites: [SEGMENTS],
  },
  {
    name: 'snapshot-not-synced',
    fatal: 'a node acknowledges a snapshot, loses power, and starts with neither log nor state',
    file: 'control-plane/storage/node-store.ts',
    text: `        sync: true,
        batch: () => [...this.#state.switchWrites(generation), ...log.writes],`,
    replacement: `        sync: false,
        batch: () => [...this.#state.switchWrites(generation), ...log.writes],`,
    suites: [DURABILITY],
  },
  {
    name: 'stored-checksum-ignored',
    fatal: 'a flipped bit becomes somebody’s routing table',
    file: 'control-plane/storage/seal.ts',
    text: `return crc32(sealed.subarray(SEAL_BYTES), crc32(name)) === sealed.readUInt32BE(0)`,
    replacement: `return crc32(sealed.subarray(SEAL_BYTES), crc32(name)) >= 0`,
    suites: ['test/control-plane/storage/bit-flips.test.ts'],
  },
  {
    name: 'snapshot-cut-short-accepted',
    fatal: 'a follower adopts half of a state',
    file: 'control-plane/storage/snapshots/snapshot-stream.ts',
    text: `if (records !== this.#records || crc !== this.#crc) throw damaged('is incomplete')`,
    replacement: `if (records < 0) throw damaged(\`is incomplete \${crc}\`)`,
    suites: ['test/control-plane/storage/snapshots/snapshot-stream.test.ts'],
  },
  {
    name: 'idempotency-forgotten-in-a-restart',
    fatal: 'a retry after a restart happens twice, or on one node and not on another',
    file: 'control-plane/storage/state-records.ts',
    text: `    idempotency,\n    definitions,\n`,
    replacement: `    idempotency: [],\n    definitions,\n`,
    suites: [STATE],
  },
  {
    name: 'forgotten-key-back-after-a-restart',
    fatal: 'a repeat is a write on some nodes and none on others: replicas differ for good',
    file: 'control-plane/storage/state-records.ts',
    text: `return [deleteState(generation, idempotencySuffix(record.index))]`,
    replacement: `return []`,
    suites: ['test/simulation/forgotten-keys.test.ts'],
  },
  {
    name: 'counted-reports-forgotten-in-a-restart',
    fatal: 'a gateway that tells its last report again after a failure of power is counted twice',
    file: 'control-plane/storage/state-records.ts',
    text: `return [putState(generation, usageSourceSuffix(record.source.source), record.source)]`,
    replacement: `return []`,
    suites: ['test/simulation/usage.test.ts'],
  },
]
