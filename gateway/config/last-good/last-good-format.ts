import { hash } from 'node:crypto'
import type { DefinitionName } from '../../base/definition-text.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { detachText } from '#shared/base/detach.ts'
import type { ConsumerStore } from '../../callers/consumers/consumer-store.ts'
import type { Delta } from '../config-replica.ts'

/**
 * The last-good file, one line each:
 *
 *   header       {"format":1,"version":…,"clusterId":…,"group":…,"keyId":…,"revision":…,"hash":…,"count":M,"inForce":K,"refused":[…],"sha256":…}
 *   definitions  M canonical definitions, as the control plane has them
 *   in force     K canonical definitions: last good versions of those that cannot be used here
 *
 * `sha256` covers the whole file, with zeros in its own place.
 */
export type LastGoodHeader = {
  readonly format: 1
  /** Version of the gateway that wrote the file. The same version need not validate the definitions again. */
  readonly version: string
  /** The cluster that the config comes from. */
  readonly clusterId?: string | null | undefined
  /** The gateway group that the config is for. */
  readonly group?: string | undefined
  /** The id of the gateway's key that opens all secrets. Null if some could not be opened. */
  readonly keyId?: string | null | undefined
  readonly revision: number
  /** Config hash of the M definitions. */
  readonly hash: string
  readonly count: number
  readonly inForce: number
  /** Keys of definitions that this version's schemas refuse, with the reason. */
  readonly refused: readonly (readonly [key: string, reason: string])[]
  readonly sha256: string
}

/**
 * One config step in the changes file. A line is the first 16 digits of the SHA-256 of the rest, a space, and the rest.
 */
export type LastGoodChange = {
  readonly revision: number
  readonly hash: string
  /** Canonical texts. */
  readonly puts: readonly string[]
  readonly deletes: readonly DefinitionName[]
}

const ZEROS = '0'.repeat(64)

/** Returns the header line with zeros for the checksum, including its newline. */
export function headerLine(header: Omit<LastGoodHeader, 'format' | 'sha256'>): string {
  return `${JSON.stringify({ format: 1, ...header, sha256: ZEROS })}\n`
}

/** Inserts the checksum into the header line. Its length does not change. */
export function withChecksum(line: string, sha256: string): string {
  return line.replace(`"sha256":"${ZEROS}"`, `"sha256":"${sha256}"`)
}

/** Returns the header line as the checksum covers it. */
export function blankHeader(line: string, sha256: string): string {
  return `${line.replace(`"sha256":"${sha256}"`, `"sha256":"${ZEROS}"`)}\n`
}

/** Splits a part into its texts. */
export function splitLines(part: Uint8Array): string[] {
  const lines = Buffer.from(part.buffer, part.byteOffset, part.byteLength)
    .toString('utf8')
    .split('\n')
  lines.pop()
  return lines.map(detachText)
}

/** The first line of a changes file. Names the file that the changes belong to. */
export function changesHeader(base: string): string {
  return withSum(JSON.stringify({ base }))
}

/** Encodes a change as a line with its own checksum. */
export function encodeChange(change: LastGoodChange): string {
  const { revision, hash: configHash, puts, deletes } = change
  const head = `{"revision":${revision},"hash":"${configHash}"`
  return withSum(`${head},"puts":[${puts.join(',')}],"deletes":${JSON.stringify(deletes)}}`)
}

/** Decodes a line of the changes file. Null if it is damaged. */
export function decodeChange(line: string): LastGoodChange | null {
  const json = unsummed(line)
  if (json === null) return null
  // The checksum matched, so encodeChange wrote this.
  const change = JSON.parse(json) as Omit<LastGoodChange, 'puts'> & { readonly puts: unknown[] }
  return { ...change, puts: change.puts.map((definition) => JSON.stringify(definition)) }
}

function withSum(json: string): string {
  return `${hash('sha256', json).slice(0, 16)} ${json}\n`
}

/** Returns a line of the changes file without its checksum. Null if it is damaged. */
export function unsummed(line: string): string | null {
  const json = line.slice(17)
  return line === withSum(json).slice(0, -1) ? json : null
}

/** Parses a header. Null for any other line. */
export function readHeader(line: string): LastGoodHeader | null {
  const header = tryParseJson(line)
  const { format, sha256, count, inForce } = asObject(header)
  const isSane =
    format === 1 &&
    typeof sha256 === 'string' &&
    /^[0-9a-f]{64}$/.test(sha256) &&
    typeof count === 'number' &&
    typeof inForce === 'number'
  // The checksum covers the other fields.
  return isSane ? (header as LastGoodHeader) : null
}

/** With more changed Consumers in one step, the last-good file is rewritten. */
const CHANGED_MAX = 2_000

/** Returns a step of the replica as a change of the file. Null if it is too large: then rewrite the file. */
export function toLastGoodChange(
  { consumers, ...delta }: Delta,
  consumerStore: ConsumerStore,
): LastGoodChange | null {
  const { added, removed } = consumers
  if (added.length + removed.length > CHANGED_MAX) return null
  const names = new Set(removed.map((id) => consumerStore.nameOf(id)))
  for (const id of added) names.delete(consumerStore.nameOf(id))
  const gone = Array.from(names, (name) => ({ kind: 'Consumer', name }) as const)
  const { revision, hash } = delta
  return {
    revision,
    hash,
    puts: [...delta.puts, ...added.map((id) => consumerStore.text(id))],
    deletes: [...delta.deletes, ...gone],
  }
}
