import { createHash } from 'node:crypto'
import {
  appendFile,
  mkdir,
  open,
  rename,
  rm,
  stat,
  writeFile,
  type FileHandle,
} from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '#shared/process/files.ts'
import { describeError } from '#shared/base/errors.ts'
import { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import { VERSION } from '#shared/base/version.ts'
import type { ConsumerStore } from '../../callers/consumers/consumer-store.ts'
import { configKey, nameOfText, type DefinitionName } from '../../base/definition-text.ts'
import {
  changesHeader,
  encodeChange,
  headerLine,
  splitLines,
  withChecksum,
  type LastGoodChange,
} from './last-good-format.ts'
import { readBase, readChanges, readFileHeader } from './last-good-reading.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import type { LocalSecrets } from '../local-secrets.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'

/** Shortest time between two saves of the config. A new config is on disk after this time at the latest. */
const LAST_GOOD_SAVE_MS = 50
/** A last-good file up to this size is rewritten for each change. For a larger one, changes go into a separate file. */
export const LAST_GOOD_SMALL_BYTES = 1024 * 1024
/** Changes in the separate file before the last-good file is rewritten. */
const LAST_GOOD_CHANGES_BYTES_MAX = 8 * 1024 * 1024

/** The config that a gateway serves, with everything that a restart needs. */
export type SavedConfig = {
  /** The cluster that the config comes from. */
  readonly clusterId?: string | null | undefined
  /** See `LastGoodHeader`. */
  readonly keyId?: string | null | undefined
  readonly revision: number
  readonly hash: string
  /** Key → text from the control plane, without Consumers. */
  readonly texts: ReadonlyMap<string, string>
  /** The store with the Consumers. Missing if there are none. */
  readonly consumerStore?: ConsumerStore
  /** Key → last good text of a definition that cannot be used. */
  readonly inForce: ReadonlyMap<string, string>
  /** Key → why this version's schemas refuse it. */
  readonly refused: ReadonlyMap<string, string>
}

/** The Consumers are in the store that was passed to `load`. */
export type LoadedConfig = Omit<SavedConfig, 'texts' | 'consumerStore'> & {
  /** Written by this version: all definitions except `refused` have passed these schemas. */
  readonly isTrusted: boolean
  /** When the file was last rewritten, in milliseconds since 1970. */
  readonly savedAtMs: number
  /** The definitions as in the file, one per line. Null if some were changed since. */
  readonly bytes: Uint8Array | null
  /** Parses the definitions. With many of them that takes long, so other work can start first. */
  readTexts(): ReadonlyMap<string, string>
}

/** The gateway that owns the file. */
export type LastGoodOwner = {
  readonly alarms?: Alarms
  /** A file of another group is deleted, never served. Default: `default`. */
  readonly group?: string
  /** Its key is saved before the config. */
  readonly secrets?: Pick<LocalSecrets, 'save'> | null
}

const ALARM = 'last-good-file'
const RETRY_MS = 2_000
const WRITE_BYTES = 256 * 1024
/** A step with more definitions counts as a new config. */
const PUTS_PER_CHANGE_MAX = 1_000

/**
 * The config on disk, so that a gateway can start without a control plane. Saved some time after each swap, without
 * blocking anything. A small config is written as a whole, otherwise the changes are appended to a second file:
 * `last-good.json` and `last-good.changes`. No older config is kept, because it may accept a revoked key.
 */
export class LastGoodFile {
  readonly #directory: string
  readonly #logger: Logger
  readonly #alarms: Alarms
  readonly #owner: Required<Omit<LastGoodOwner, 'alarms'>>
  /** Returns the current config. Called when a save begins. */
  readonly #current: () => SavedConfig | null
  readonly #notices: string[] = []
  #waiting: LastGoodChange[] = []
  #mustRewrite = true
  #savedKeyId: SavedConfig['keyId']
  /** Another process owns the files. */
  #isSuspended = false
  #baseBytes = 0
  #changesBytes = 0
  #timer: NodeJS.Timeout | null = null
  /** When the last save began. */
  #beganMs = -LAST_GOOD_SAVE_MS
  #saving: Promise<void> | null = null
  #retry: NodeJS.Timeout | undefined

  constructor(
    directory: string,
    logger: Logger,
    current: () => SavedConfig | null,
    {
      alarms = new Alarms(logger, Date.now),
      group = DEFAULT_GROUP,
      secrets = null,
    }: LastGoodOwner = {},
  ) {
    this.#alarms = alarms
    this.#owner = { group, secrets }
    this.#directory = directory
    this.#logger = logger
    this.#current = current
  }

  /** Human-readable problems with the files. */
  get notices(): readonly string[] {
    return this.#notices
  }

  /**
   * Loads the config. Null if it is missing or damaged. Its Consumers are then in the store, which must be empty
   * before. Damage is logged and kept in `notices`.
   */
  async load(consumerStore: ConsumerStore): Promise<LoadedConfig | null> {
    const group = (await readFileHeader(this.#path('last-good.json')))?.group ?? this.#owner.group
    if (group === this.#owner.group) return this.#read(consumerStore)
    this.#note(`last-good.json was deleted: it is for the group ${group}`)
    for (const name of ['last-good.json', 'last-good.changes'])
      await rm(this.#path(name), { force: true }).catch(() => {})
    return null
  }

  /** Returns the cluster and the revision of the config without loading or verifying it. Null without one. */
  async readPosition(): Promise<{ clusterId: string | null; revision: number } | null> {
    const header = await readFileHeader(this.#path('last-good.json'))
    if (header?.group !== this.#owner.group) return null
    let { revision } = header
    await readChanges(this.#path('last-good.changes'), header.sha256, (change) => {
      revision = change.revision
    })
    return { clusterId: header.clusterId ?? null, revision }
  }

  /**
   * The config changed. Saves it now, or LAST_GOOD_SAVE_MS after the last save. Null: the change is too large for one
   * step.
   */
  changed(change: LastGoodChange | null): void {
    if (this.#isSuspended) return
    if (change === null || change.puts.length > PUTS_PER_CHANGE_MAX) this.#mustRewrite = true
    else if (!this.#mustRewrite) this.#waiting.push(change)
    const sinceMs = performance.now() - this.#beganMs
    this.#timer ??= setTimeout(() => this.#save(), Math.max(0, LAST_GOOD_SAVE_MS - sinceMs))
  }

  /** Resolves after an attempt to save the changes up to now. */
  async whenSaved(): Promise<void> {
    await this.#saving
    if (this.#timer !== null) this.#save()
    await this.#saving
  }

  /** Saves all pending changes, and ends the retries of a failed save. */
  async flush(): Promise<void> {
    while (this.#timer !== null || this.#saving !== null) {
      if (this.#saving === null) this.#save()
      await this.#saving
    }
    clearTimeout(this.#retry)
  }

  /** Saves all pending changes, and then leaves the files to another process. */
  async suspend(): Promise<void> {
    this.#isSuspended = true
    await this.flush()
  }

  /** Takes the files back, and replaces what the other process has written. */
  resume(): void {
    this.#isSuspended = false
    this.changed(null)
  }

  #save(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    if (this.#saving !== null) {
      // The running save has an older config, so save again after it.
      this.#timer = setTimeout(() => this.#save(), LAST_GOOD_SAVE_MS)
      return
    }
    this.#beganMs = performance.now()
    this.#saving = this.#write().then(
      () => this.#saved(null),
      (error: unknown) => this.#saved(error),
    )
  }

  #saved(error: unknown): void {
    this.#saving = null
    clearTimeout(this.#retry)
    if (error === null) return this.#alarms.clear(ALARM)
    this.#mustRewrite = true
    this.#retry = setTimeout(() => this.changed(null), RETRY_MS).unref()
    const effect = 'the config cannot be saved, so a restart without nodes would serve an older one'
    this.#alarms.raise(ALARM, `${effect}: ${describeError(error)}`)
  }

  async #write(): Promise<void> {
    await mkdir(this.#directory, { recursive: true })
    await this.#owner.secrets?.save()
    // Read everything before the next `await`: the config keeps changing.
    const config = this.#current()
    if (config === null) return
    const changes = this.#waiting
    this.#waiting = []
    const isSmall = this.#baseBytes <= LAST_GOOD_SMALL_BYTES
    // At start, one change takes as much time as some ten Consumers in the file.
    const isFull = this.#changesBytes > Math.max(LAST_GOOD_CHANGES_BYTES_MAX, this.#baseBytes / 8)
    if (this.#mustRewrite || isSmall || isFull || config.keyId !== this.#savedKeyId) {
      this.#mustRewrite = false
      await this.#rewrite(config)
      this.#savedKeyId = config.keyId
      return
    }
    const text = changes.map(encodeChange).join('')
    await appendFile(this.#path('last-good.changes'), text, { flush: true })
    this.#changesBytes += Buffer.byteLength(text)
  }

  async #rewrite(config: SavedConfig): Promise<void> {
    // The store keeps changing during the write, so hold its records.
    const letGo = config.consumerStore?.hold()
    try {
      await this.#writeBase(config)
    } finally {
      letGo?.()
    }
  }

  async #writeBase(config: SavedConfig): Promise<void> {
    const temporary = this.#path('last-good.temporary')
    const { consumerStore } = config
    const texts = [...config.texts.values()]
    const consumers = consumerStore?.allStanding() ?? []
    const inForce = [...config.inForce.values()]
    const header = headerLine({
      version: VERSION,
      clusterId: config.clusterId,
      group: this.#owner.group,
      keyId: config.keyId,
      revision: config.revision,
      hash: config.hash,
      count: texts.length + consumers.length,
      inForce: inForce.length,
      refused: [...config.refused],
    })
    function* lines(): Generator<string> {
      yield* texts
      for (const id of consumers) yield consumerStore?.text(id) ?? ''
      yield* inForce
    }
    const file = await open(temporary, 'w')
    let sha256: string
    try {
      const written = await writeTexts(file, header, lines())
      sha256 = written.sha256
      await file.write(Buffer.from(withChecksum(header, sha256)), { position: 0 })
      await file.sync()
      this.#baseBytes = written.bytes
    } finally {
      await file.close()
    }
    // After a crash in between, the old changes do not match the checksum, and are ignored.
    await rename(temporary, this.#path('last-good.json'))
    await syncDirectory(this.#directory)
    await writeFile(this.#path('last-good.changes'), changesHeader(sha256), { flush: true })
    await syncDirectory(this.#directory)
    this.#changesBytes = 0
  }

  async #read(consumerStore: ConsumerStore): Promise<LoadedConfig | null> {
    const decoded = await readBase(this.#path('last-good.json'), consumerStore)
    if (decoded === null) return null
    if (!decoded.ok) {
      this.#note(`last-good.json was refused: ${decoded.reason}`)
      return null
    }
    const { header, definitions, inForce } = decoded.content
    let last: Pick<LastGoodChange, 'revision' | 'hash'> = header
    const others: LastGoodChange[] = []
    const beside = await readChanges(this.#path('last-good.changes'), header.sha256, (change) => {
      last = { revision: change.revision, hash: change.hash }
      const other = amendStore(consumerStore, change)
      if (other.puts.length + other.deletes.length > 0) others.push(other)
    })
    const { end, bytes } = beside
    const damage = `last-good.changes is damaged after revision ${last.revision}`
    if (end === 'damaged') {
      this.#note(`${damage}, so the stored config was refused`)
      for (const id of consumerStore.allStanding())
        consumerStore.amend(consumerStore.nameOf(id), null)
      return null
    }
    if (end === 'torn') this.#note(`${damage}; the changes up to there are used`)
    if (end === 'whole' && header.version === VERSION) {
      this.#mustRewrite = bytes === null
      this.#savedKeyId = header.keyId
      this.#baseBytes = decoded.bytes
      this.#changesBytes = bytes ?? 0
    }
    return {
      clusterId: header.clusterId,
      keyId: header.keyId,
      revision: last.revision,
      hash: last.hash,
      inForce: new Map(splitLines(inForce).map((text) => [keyOfText(text), text])),
      refused: new Map(header.refused),
      savedAtMs: (await stat(this.#path('last-good.json'))).mtimeMs,
      isTrusted: header.version === VERSION,
      bytes: others.length === 0 ? definitions : null,
      readTexts: () => mergedTexts(splitLines(definitions), others),
    }
  }

  #note(notice: string): void {
    if (this.#notices.at(-1) === notice) return
    if (this.#notices.length >= NOTICES_MAX) this.#notices.shift()
    this.#notices.push(notice)
    this.#logger.warn({ directory: this.#directory }, `last-good file: ${notice}`)
  }

  #path(name: string): string {
    return join(this.#directory, name)
  }
}

/** Notices for `/status`. The oldest is dropped first. */
const NOTICES_MAX = 16

/** Writes the header and the lines piece by piece, so that the process can do other work in between. */
async function writeTexts(
  file: FileHandle,
  header: string,
  texts: Iterable<string>,
): Promise<{ readonly sha256: string; readonly bytes: number }> {
  const sum = createHash('sha256')
  let bytes = 0
  let piece = header
  const write = async (): Promise<void> => {
    const written = Buffer.from(piece)
    piece = ''
    sum.update(written)
    bytes += written.length
    await file.appendFile(written)
    await yieldToEventLoop()
  }
  for (const text of texts) {
    piece += `${text}\n`
    if (piece.length >= WRITE_BYTES) await write()
  }
  await write()
  return { sha256: sum.digest('hex'), bytes }
}

/** Applies the changed Consumers to the store. Returns the other changes. */
function amendStore(consumerStore: ConsumerStore, change: LastGoodChange): LastGoodChange {
  const isConsumer = (name: DefinitionName | null): name is DefinitionName =>
    name?.kind === 'Consumer'
  for (const name of change.deletes) if (isConsumer(name)) consumerStore.amend(name.name, null)
  const puts = change.puts.filter((text) => {
    const name = nameOfText(text)
    if (isConsumer(name)) consumerStore.amend(name.name, text)
    return !isConsumer(name)
  })
  return { ...change, puts, deletes: change.deletes.filter((name) => !isConsumer(name)) }
}

function mergedTexts(
  texts: readonly string[],
  changes: readonly LastGoodChange[],
): ReadonlyMap<string, string> {
  const byKey = new Map<string, string>()
  for (const text of texts) byKey.set(keyOfText(text), text)
  for (const change of changes) {
    for (const text of change.puts) byKey.set(keyOfText(text), text)
    for (const deleted of change.deletes) byKey.delete(configKey(deleted))
  }
  return byKey
}

function keyOfText(text: string): string {
  const name = nameOfText(text)
  // The checksum matched, so the text is valid.
  return name === null ? text : configKey(name)
}
