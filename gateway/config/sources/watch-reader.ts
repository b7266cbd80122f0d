import { DEFINITIONS_MAX } from '#shared/base/bounds.ts'
import type { TestRequestLine } from '#shared/protocols/test-request-protocol.ts'
import type { ExtensionLine, WatchLine } from '#shared/protocols/watch-protocol.ts'
import type { Delta, ConfigReplica } from '../config-replica.ts'
import { isObject, asObject, tryParseJson } from '#shared/text/json.ts'

/** Result of one line of a watch. */
export type LineResult =
  /** The replica changed. */
  | { readonly type: 'step'; readonly delta: Delta }
  /** The node has sent everything it has. `stale`: why the cluster may have more, or null. */
  | {
      readonly type: 'alive'
      readonly stale: string | null
      /** The replica has moved to a later revision with the same config. */
      readonly hasSkipped?: true
    }
  | { readonly type: 'nothing' }
  | TestRequestLine
  | ExtensionLine
  /** The node has more than its share of gateways. */
  | { readonly type: 'crowded' }
  | Extract<WatchLine, { type: 'duplicate' | 'members' }>
  /** An operator has confirmed the node's cluster. */
  | { readonly type: 'confirmed' }
  /** The node closes the stream on purpose. */
  | { readonly type: 'closed'; readonly reason: string }
  /** The stream cannot be used any further. `needsSnapshot`: a new one must start with a snapshot. */
  | { readonly type: 'broken'; readonly reason: string; readonly needsSnapshot: boolean }

const NOTHING: LineResult = { type: 'nothing' }
const DEFINITION_HEAD = Buffer.from('{"type":"definition","definition":')

/** Reads the lines of one watch into a replica. Create one reader per stream. */
export class WatchReader {
  readonly #replica: ConfigReplica
  /** The snapshot that is being received, or null. */
  #incoming: { readonly revision: number; readonly count: number; taken: number } | null = null
  readonly #clusterId: string | null
  /** The node does not know our revision, so an older snapshot is valid. */
  #mayGoBack: boolean

  /** `clusterId`: that of the watched node. */
  constructor(replica: ConfigReplica, clusterId: string | null = null) {
    this.#clusterId = clusterId
    this.#mayGoBack = replica.isOfOtherCluster(clusterId)
    this.#replica = replica
    // The previous stream may have ended in the middle of a snapshot.
    replica.abandon()
  }

  /** Reads a line without its terminator. The bytes are copied where needed. */
  read(bytes: Buffer): LineResult {
    // Definitions of a snapshot are not parsed here. They are parsed where they are used.
    if (this.#incoming !== null && isDefinition(bytes)) {
      return this.#definition(bytes, DEFINITION_HEAD.length, bytes.length - 1)
    }
    const line = parseLine(bytes.toString())
    if (line === null) return broken('a line does not follow the watch protocol')
    switch (line.type) {
      case 'snapshot':
        return this.#beginSnapshot(line)
      case 'definition': {
        const text = Buffer.from(JSON.stringify(line.definition))
        return this.#definition(text, 0, text.length)
      }
      case 'snapshot-end':
        return this.#endSnapshot(line)
      case 'change':
        return this.#change(line)
      case 'bookmark':
        return {
          type: 'alive',
          stale: typeof line.stale === 'string' ? line.stale : null,
          ...(this.#replica.skipTo(line.revision) && { hasSkipped: true }),
        }
      case 'compacted':
        this.#mayGoBack = true
        return NOTHING
      case 'closed':
        return { type: 'closed', reason: `${line.code}: ${line.reason}` }
      case 'crowded':
        // Switching to another node would send the whole snapshot again.
        return this.#incoming === null ? { type: 'crowded' } : NOTHING
      case 'duplicate':
      case 'members':
      case 'extension':
      case 'test-request':
        return line
      default:
        // Ignore lines that only newer versions know.
        return NOTHING
    }
  }

  #beginSnapshot(line: Extract<WatchLine, { type: 'snapshot' }>): LineResult {
    const { revision } = this.#replica
    if (revision !== null && line.revision < revision && !this.#mayGoBack) {
      const reason = `the node is at revision ${line.revision}, this gateway at ${revision}`
      return { type: 'broken', reason, needsSnapshot: false }
    }
    if (line.count > DEFINITIONS_MAX) {
      const reason = `the config has ${line.count} definitions, more than DEFINITIONS_MAX`
      return { type: 'broken', reason, needsSnapshot: true }
    }
    this.#incoming = { revision: line.revision, count: line.count, taken: 0 }
    this.#replica.begin(line.count)
    return NOTHING
  }

  #definition(bytes: Buffer, from: number, to: number): LineResult {
    const incoming = this.#incoming
    if (incoming === null) return broken('a definition arrived outside a snapshot')
    if (incoming.taken === incoming.count) return broken('a snapshot is longer than announced')
    incoming.taken += 1
    const wrong = this.#replica.add(bytes, from, to)
    return wrong === null ? NOTHING : broken(wrong)
  }

  #endSnapshot(line: Extract<WatchLine, { type: 'snapshot-end' }>): LineResult {
    const incoming = this.#incoming
    this.#incoming = null
    if (incoming === null || incoming.revision !== line.revision) {
      return broken('a snapshot ended that had not begun')
    }
    if (incoming.taken !== incoming.count) {
      return broken(`a snapshot of ${incoming.count} had ${incoming.taken} definitions`)
    }
    const stepped = this.#replica.end(line, this.#clusterId)
    this.#mayGoBack = false
    return stepped.ok ? { type: 'step', delta: stepped.delta } : broken(stepped.reason)
  }

  #change(line: Extract<WatchLine, { type: 'change' }>): LineResult {
    const stepped = this.#replica.change(line)
    if (stepped === null) return NOTHING
    return stepped.ok ? { type: 'step', delta: stepped.delta } : broken(stepped.reason)
  }
}

function isDefinition(line: Buffer): boolean {
  for (let i = 0; i < DEFINITION_HEAD.length; i++) if (line[i] !== DEFINITION_HEAD[i]) return false
  return true
}

function broken(reason: string): LineResult {
  return { type: 'broken', reason, needsSnapshot: true }
}

/** Parses a line of a watch. Null if it is malformed. */
export function parseLine(text: string): WatchLine | null {
  const value = tryParseJson(text)
  return isObject(value) && 'type' in value && isWellFormed(value) ? value : null
}

/** Checks the types of all fields that are read here. Definitions are checked where they are used. */
function isWellFormed(line: object): line is WatchLine {
  const { type, revision, hash, changes, count } = line as Readonly<Record<string, unknown>>
  const isHash = typeof hash === 'string' && /^[0-9a-f]{64}$/.test(hash)
  const isRevision = typeof revision === 'number' && Number.isSafeInteger(revision)
  if (type === 'snapshot') return isRevision && typeof count === 'number'
  if (type === 'snapshot-end') return isRevision && isHash
  if (type === 'change')
    return isRevision && isHash && Array.isArray(changes) && changes.every(isChange)
  if (type === 'definition') return 'definition' in line
  return type !== 'bookmark' || isRevision
}

function isChange(change: unknown): boolean {
  const { op, definition } = asObject(change)
  const { kind, name } = asObject(op === 'put' ? definition : change)
  return (op === 'put' || op === 'delete') && typeof kind === 'string' && typeof name === 'string'
}
