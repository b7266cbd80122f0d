import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { nameOfText } from '#gateway/base/definition-text.ts'
import type {
  CreateSource,
  DefinitionSource,
  SourceHost,
} from '#gateway/config/sources/store-source.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { describeError } from '#shared/base/errors.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { DEFINITIONS_MAX } from '#shared/base/bounds.ts'
import { replaceFile } from '#shared/process/files.ts'
import { Invalid } from '#shared/process/options.ts'
import { VERSION } from '#shared/base/version.ts'
import {
  decodeHead,
  isAuthentic,
  splitLines,
  readChunk,
  type Head,
  type Line,
} from './generation.ts'
import { openStore } from './open-store.ts'
import { HEAD, type Store } from './store.ts'

/** How often a gateway reads the head of its store, in case a notification was lost. @limit Definitions */
const STORE_POLL_MS = 2_000

/** Size of the definitions that a gateway reads from its store. @limit Definitions */
const STORE_BYTES_MAX = 2 * 1024 * 1024 * 1024

/** In the data directory: the URL of the store, and `publishedAtMs` of the newest signed head that was served. */
const NEWEST_FILE = 'store-published'

const STORE_ALARM = 'store'
const SEAL_KEY_ALARM = 'seal-key'

/** The definitions of one chunk that the gateway's group receives. */
type Part = {
  readonly bytes: Buffer
  readonly count: number
  readonly digest: string
  /** Whether the chunk has APIs or Streams: for this group, only for others, or none. */
  readonly traffic: 'own' | 'others' | 'none'
}

/** Creates the source for `gateway start --definitions URL`. */
export const createSource: CreateSource = async (host) => {
  const store = await openStore(host.url)
  return store instanceof Invalid ? store : new StoreFollower(store, host)
}

/**
 * Keeps a gateway on the current generation of a store. It never replays events: after each notification, and at an interval,
 * it compares the head with the one it serves. So it has no position that a compaction, a restore or a failover could
 * invalidate. It adopts only complete generations.
 */
export class StoreFollower implements DefinitionSource {
  readonly #store: Store
  readonly #host: SourceHost
  #served: Head | null = null
  /** See NEWEST_FILE. */
  #newestAtMs = 0
  /** By the name of the chunk. */
  readonly #parts = new Map<string, Part>()
  #status: DefinitionSource['status']
  #poll: NodeJS.Timeout | undefined
  #reading: Promise<void> | null = null
  /** The head may have changed since the last read began. */
  #isStale = false
  #isStopped = false

  constructor(store: Store, host: SourceHost) {
    this.#store = store
    this.#host = host
    const reason = 'it has not responded yet'
    this.#status = { isConnected: false, url: store.url, lastConnectedAtMs: null, reason }
  }

  get status(): DefinitionSource['status'] {
    return this.#status
  }

  async start(): Promise<void> {
    const saved = await readFile(join(this.#host.dataDir, NEWEST_FILE), 'utf8').catch(() => '')
    const [url, atMs] = saved.split(' ')
    if (url === this.#store.url) this.#newestAtMs = Number(atMs) || 0
    if (this.#isStopped) return
    this.#store.watch(() => this.#wake())
    this.#poll = setInterval(() => this.#wake(), STORE_POLL_MS)
    this.#wake()
    await this.#reading
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    clearInterval(this.#poll)
    await this.#store.close()
    await this.#reading
  }

  #wake(): void {
    this.#isStale = true
    if (this.#isStopped || this.#reading !== null) return
    this.#isStale = false
    this.#reading = this.#read().finally(() => {
      this.#reading = null
      if (this.#isStale) this.#wake()
    })
  }

  /** Never rejects. */
  async #read(): Promise<void> {
    const { url } = this.#store
    let fault: string | null
    try {
      fault = await this.#catchUp()
      this.#status = { isConnected: true, url, lastConnectedAtMs: Date.now(), reason: null }
    } catch (error) {
      this.#status = { ...this.#status, isConnected: false, reason: describeError(error) }
      fault = `cannot be read: ${describeError(error).replace(/\.$/, '')}`
    }
    if (this.#isStopped) return
    const { alarms } = this.#host
    if (fault === null) alarms.clear(STORE_ALARM)
    else alarms.raise(STORE_ALARM, `${url} ${fault}. The gateway keeps its current config.`)
  }

  /** Returns what is wrong with the contents of the store, or null. Rejects if the store fails. */
  async #catchUp(): Promise<string | null> {
    const bytes = await this.#store.get(HEAD)
    if (bytes === null) return 'has no definitions: run "raftway apply --to"'
    const head = decodeHead(bytes)
    if (head === null) return 'is damaged, or was written by a newer version: publish again'
    if (!this.#checkSignature(head)) return null
    if (head.publishedAtMs < this.#newestAtMs)
      return 'has a set that is older than one that this gateway has served: publish again, with --force if the files are unchanged'
    if (this.#served !== null && head.ids[0] === this.#served.ids[0]) return null
    // Chunks that were read before a failure stay, so a gateway catches up even if publishes keep overtaking it.
    const names = new Set(head.chunks)
    for (const name of this.#parts.keys()) if (!names.has(name)) this.#parts.delete(name)
    let size = this.#parts.values().reduce((sum, part) => sum + part.bytes.length, 0)
    for (const name of names.difference(this.#parts)) {
      const text = await readChunk(this.#store, name)
      if (text === null) return await this.#explainLoss(name, bytes)
      const part = parsePart(text, this.#host.group)
      size += part.bytes.length
      if (size > STORE_BYTES_MAX) return `has more than ${STORE_BYTES_MAX} bytes (STORE_BYTES_MAX)`
      this.#parts.set(name, part)
    }
    return await this.#adopt(head).then(
      () => null,
      (error: unknown) => `has definitions that cannot be loaded: ${describeError(error)}`,
    )
  }

  /** Returns whether the head may be used. Without a key, the gateway cannot tell who wrote it. */
  #checkSignature(head: Head): boolean {
    const { alarms, sealKeys } = this.#host
    if (sealKeys.length === 0) return true
    if (isAuthentic(head, sealKeys, this.#store)) {
      alarms.clear(SEAL_KEY_ALARM)
      return true
    }
    alarms.raise(
      SEAL_KEY_ALARM,
      `The set in ${this.#store.url} is not signed with a key of --seal-key. The gateway keeps its current config. ` +
        'Run "raftway apply --to" with the same --seal-key.',
    )
    return false
  }

  /** A missing chunk is not a fault if later publishes have removed its generation. */
  async #explainLoss(name: string, head: Buffer): Promise<string | null> {
    const isCurrent = (await this.#store.get(HEAD))?.equals(head) === true
    if (isCurrent) return `is damaged at ${name}: publish again`
    this.#isStale = true
    return null
  }

  async #adopt(head: Head): Promise<void> {
    const { url } = this.#store
    const { dataDir, logger, group, sealKeys } = this.#host
    const { revision } = head
    const hash = new ConfigHash()
    let count = 0
    for (const part of this.#parts.values()) {
      hash.addDigest(part.digest)
      count += part.count
    }
    const parts = Array.from(this.#parts.values(), ({ bytes }) => bytes)
    if (count > DEFINITIONS_MAX) throw new Error(`more than ${DEFINITIONS_MAX} (DEFINITIONS_MAX)`)
    const isSigned = sealKeys.length > 0
    const isTrusted = isSigned && head.version === VERSION
    await this.#host.adopt({ revision, hash: hash.toHex(), count, parts, isTrusted })
    const from = this.#served?.revision ?? 0
    this.#served = head
    logger.info({ url, revision, definitions: count }, 'definitions loaded from the store')
    if (revision <= from)
      logger.warn({ url, from, revision }, 'the store was restored or has lost writes')
    const traffic = new Set(this.#parts.values().map((part) => part.traffic))
    if (traffic.has('others') && !traffic.has('own'))
      logger.warn({ group }, 'the definitions are all for other groups: choose one with --group')
    if (!isSigned) return this.#checkSecrets(head, parts)
    this.#newestAtMs = head.publishedAtMs
    await replaceFile(join(dataDir, NEWEST_FILE), `${url} ${head.publishedAtMs}`).catch(
      (error: unknown) =>
        logger.warn({ reason: describeError(error) }, `${NEWEST_FILE} cannot be written`),
    )
  }

  /** A gateway without any key applies the rest of a generation, since it may revoke access. */
  #checkSecrets({ sealKeyId }: Head, parts: readonly Buffer[]): void {
    const { alarms } = this.#host
    const isMissing =
      sealKeyId !== null && parts.some((bytes) => bytes.includes(`"sealed":"${sealKeyId}.`))
    if (!isMissing) return alarms.clear(SEAL_KEY_ALARM)
    alarms.raise(
      SEAL_KEY_ALARM,
      `The secrets in the store are sealed with key ${sealKeyId}, which this gateway does not have. Requests that need them ` +
        'are refused. Restart it with the --seal-key of "raftway apply --to".',
    )
  }
}

function parsePart(chunk: string, group: string): Part {
  const lines = splitLines(chunk)
  const own = lines.filter(({ groups }) => hasGroup(groups, group))
  const hash = new ConfigHash()
  for (const { text } of own) hash.add(text)
  const bytes = Buffer.from(own.map(({ text }) => `${text}\n`).join(''))
  const traffic = own.some(servesTraffic) ? 'own' : lines.some(servesTraffic) ? 'others' : 'none'
  return { bytes, count: own.length, digest: hash.toDigest(), traffic }
}

function servesTraffic({ text }: Pick<Line, 'text'>): boolean {
  const kind = nameOfText(text)?.kind
  return kind === 'Api' || kind === 'Stream'
}
