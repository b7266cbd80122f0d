import { DEFINITIONS_MAX } from '#shared/base/bounds.ts'
import {
  COMPARED_PER_PAGE_MAX,
  type ComparisonReport,
  type ComparisonRequest,
  type ReportedDifference,
} from '#shared/protocols/comparison-protocol.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { committedText } from '#shared/definitions/secrets/opened-secret.ts'
import { configKey, nameOfKey } from '../../base/definition-text.ts'
import type { ConfigReplica } from '../config-replica.ts'
import { isConsumerKey } from '../consumer-quarantine.ts'
import { parseLine, type LineResult } from './watch-reader.ts'

/** A page ends when its specs reach this length. */
const PAGE_CHARS_MAX = 1024 * 1024

const NOTHING: LineResult = { type: 'nothing' }

/**
 * Reads a watch of a cluster that no operator has confirmed. It never changes the replica. Instead it tracks which definitions differ,
 * so that the operator can see what a confirmation would undo. Create one per stream.
 */
export class ConfigComparison {
  readonly #replica: ConfigReplica
  readonly #send: (report: ComparisonReport) => void
  /** Key of each differing definition → whether the cluster has it. */
  readonly #differing = new Map<string, boolean>()
  /** While a snapshot arrives: the keys of the replica that it has not contained yet. */
  #unseen: Set<string> | null = null
  /** The node has sent its whole config. Without a snapshot, it had the same config as the replica when the watch began. */
  #isComplete = false
  #request: ComparisonRequest | null = null

  /** `send` gets the response to each request of the node. */
  constructor(replica: ConfigReplica, send: (report: ComparisonReport) => void) {
    this.#replica = replica
    this.#send = send
  }

  /** Reads a line without its terminator. */
  read(bytes: Buffer): LineResult {
    const line = parseLine(bytes.toString())
    if (line === null) return NOTHING
    if (line.type === 'confirmed') return line
    if (line.type === 'compare') this.#request = line
    if (line.type === 'snapshot') this.#beginSnapshot()
    if (line.type === 'definition') this.#compare(line.definition)
    if (line.type === 'snapshot-end') this.#endSnapshot()
    for (const change of line.type === 'change' ? line.changes : []) {
      if (change.op === 'put') this.#compare(change.definition)
      else this.#noteMissing(configKey(change))
    }
    if (line.type === 'bookmark') this.#isComplete = true
    if (this.#isComplete && this.#request !== null) {
      this.#send(this.#reportPage(this.#request))
      this.#request = null
    }
    return line.type === 'bookmark' ? { type: 'alive', stale: null } : NOTHING
  }

  #beginSnapshot(): void {
    const { texts, consumerStore } = this.#replica
    this.#isComplete = false
    this.#differing.clear()
    this.#unseen = new Set(texts.keys())
    for (const id of consumerStore.allStanding())
      this.#unseen.add(configKey({ kind: 'Consumer', name: consumerStore.nameOf(id) }))
  }

  #endSnapshot(): void {
    for (const key of this.#unseen ?? []) this.#noteMissing(key)
    this.#unseen = null
    this.#isComplete = true
  }

  #compare(definition: unknown): void {
    const { kind, name } = asObject(definition)
    const key = `${String(kind)}/${String(name)}`
    const own = this.#replica.textOf(key)
    this.#unseen?.delete(key)
    const isSame =
      own !== undefined && committedText(own) === committedText(JSON.stringify(definition))
    if (isSame) this.#differing.delete(key)
    else if (this.#differing.size < 2 * DEFINITIONS_MAX) this.#differing.set(key, true)
  }

  #noteMissing(key: string): void {
    if (this.#replica.textOf(key) === undefined) this.#differing.delete(key)
    else this.#differing.set(key, false)
  }

  #reportPage({ ask, after }: ComparisonRequest): ComparisonReport {
    const keys = [...this.#differing.keys()].filter((key) => key > after).sort()
    const differences: ReportedDifference[] = []
    const served = { clusterId: this.#replica.clusterId, revision: this.#replica.changedRevision }
    let chars = 0
    for (const key of keys) {
      const own = this.#replica.textOf(key)
      const hasSpec = own !== undefined && isConsumerKey(key) && this.#differing.get(key) === true
      const { spec } = asObject(hasSpec ? tryParseJson(committedText(own)) : null)
      differences.push({ ...nameOfKey(key), isServed: own !== undefined, spec })
      chars += hasSpec ? own.length : 0
      if (differences.length === COMPARED_PER_PAGE_MAX || chars >= PAGE_CHARS_MAX)
        return { ask, served, differences, next: key }
    }
    return { ask, served, differences, next: null }
  }
}
