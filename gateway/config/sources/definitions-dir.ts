import { watch, type FSWatcher } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { findRepeats, placeIssues, type PlacedIssue } from '#shared/documents/placed-definitions.ts'
import { AllowedFiles } from '#shared/documents/allowed-files.ts'
import { readDefinitions, readFound } from '#shared/documents/read-definitions.ts'
import { findDefinitionFiles, holdsNothing } from '#shared/documents/read-files.ts'
import { readVariables, type VariableSources } from '#shared/documents/variables.ts'
import type { CheckResult } from '#shared/definitions/issues.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { certificateIssuers } from '#shared/definitions/certificate-issuers.ts'
import { formatMembers } from '#shared/definitions/spec-member.ts'
import { managedFieldsOf, managerOf, withManaged } from '#shared/definitions/managed.ts'
import { asObject } from '#shared/text/json.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { describeError, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { findNeedForNodes } from '#shared/definitions/plugin-uses.ts'
import { compileTable } from '#shared/routing/table.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import { GroupIndex, hashed } from '#shared/routing/groups/group-index.ts'
import { hasGroup, DEFAULT_GROUP } from '#shared/base/groups.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'

/** How often the files are compared if they have changed since the start or cannot be watched, and otherwise. */
const DEFINITIONS_POLL_MS = 2_000
const DEFINITIONS_QUIET_POLL_MS = 10_000
/** Delay after the first file change, so that files written together are read together. */
const DEFINITIONS_SETTLE_MS = 50
/** How long a gateway waits for the contents of a file of `--definitions` that has become empty. @limit Definitions */
const EMPTIED_FILE_MS = 10_000

/** All definitions of a directory, complete and compiled once. */
export type DirectoryConfig = {
  /** The number in `REVISION`, or how often the directory has changed since the start. */
  readonly revision: number
  readonly hash: string
  readonly texts: readonly string[]
}

/** The options of a gateway that concern its directory. */
export type DirectoryOptions = {
  readonly group?: string | undefined
  /** Its `allowFiles` also applies to `{file: PATH}`, and to links in the directory. */
  readonly variables?: VariableSources
  /** Default EMPTIED_FILE_MS. */
  readonly emptiedMs?: number
}

const NO_VARIABLES: VariableSources = { files: [], names: [], environment: {} }

/**
 * Reads the config from a directory of definitions or a single file, instead of a node. Nodes or operators write the files, in the
 * format of `raftway apply -f`. Any change reloads everything. If one file is invalid, the old config stays, and the log lists every
 * issue.
 */
export class DefinitionsDirectory {
  readonly #path: string
  readonly #group: string
  readonly #variables: VariableSources
  readonly #emptiedMs: number
  readonly #logger: Logger
  readonly #onConfig: (config: DirectoryConfig) => void
  #watcher: FSWatcher | null = null
  #poll: NodeJS.Timeout | null = null
  #settle: NodeJS.Timeout | null = null
  #fingerprint = ''
  /** The files that had contents at the last load. */
  #filled: ReadonlySet<string> = new Set()
  /** Since when one of them has been empty. Null: none is. */
  #emptiedAtMs: number | null = null
  /** The files that the last load found in `{file: PATH}`. */
  #referenced: readonly string[] = []
  /** The number in `REVISION` and the hash of the last valid config. */
  #adopted = ''
  /** Why the last reload failed. The same reason is logged once. */
  #failure = ''
  #loads = 0
  #reading: Promise<void> | null = null
  #isStopped = false

  constructor(
    path: string,
    logger: Logger,
    onConfig: (config: DirectoryConfig) => void,
    {
      group = DEFAULT_GROUP,
      variables = NO_VARIABLES,
      emptiedMs = EMPTIED_FILE_MS,
    }: DirectoryOptions = {},
  ) {
    this.#path = path
    this.#group = group
    this.#emptiedMs = emptiedMs
    this.#variables = variables
    this.#logger = logger
    this.#onConfig = onConfig
  }

  /**
   * Reads the directory, then reloads it on every change. Resolves after the first load. Throws if that fails: UnreadableInput, or
   * INVALID_DEFINITION with every issue.
   */
  async start(): Promise<void> {
    await loadSchemas()
    await this.#read()
    // Recursive watches miss changes on some systems and network disks. Polling does not.
    const mayChangeElsewhere = this.#variables.files.length + this.#referenced.length > 0
    this.#pollEvery(mayChangeElsewhere ? DEFINITIONS_POLL_MS : DEFINITIONS_QUIET_POLL_MS)
    try {
      this.#watcher = watch(this.#path, { recursive: true }, () => this.#readSoon())
      this.#watcher.on('error', () => this.#pollEvery(DEFINITIONS_POLL_MS))
    } catch (error) {
      this.#pollEvery(DEFINITIONS_POLL_MS)
      this.#logger.info({ error: describeError(error) }, 'polling the directory every 2 s')
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#watcher?.close()
    if (this.#poll !== null) clearInterval(this.#poll)
    if (this.#settle !== null) clearTimeout(this.#settle)
    await this.#reading
  }

  #pollEvery(ms: number): void {
    if (this.#poll !== null) clearInterval(this.#poll)
    if (this.#isStopped) return
    this.#poll = setInterval(() => this.#readSoon(), ms)
  }

  #readSoon(): void {
    this.#settle ??= setTimeout(() => {
      this.#settle = null
      // `#readAgain` handles its own failures.
      void this.#readAgain()
    }, DEFINITIONS_SETTLE_MS)
  }

  async #readAgain(): Promise<void> {
    // Two concurrent loads could finish in the wrong order.
    while (this.#reading !== null) await this.#reading
    this.#reading = this.#read()
      .catch((error: unknown) => this.#refuse(error))
      .finally(() => {
        this.#reading = null
      })
    await this.#reading
  }

  async #read(): Promise<void> {
    const found = await findDefinitionFiles(this.#path)
    const given = await readRevision(this.#path)
    // Nodes write `REVISION` even for an empty config. Without it, the files were deleted or are not there yet.
    if (found.files.length === 0 && given === null) throw await holdsNothing(this.#path)
    const watched = [...found.files, ...this.#variables.files, ...this.#referenced]
    const { marks, filled } = await inspectFiles(watched)
    const fingerprint = `${given} ${marks}`
    if (this.#isStopped || this.#isBeingWritten(watched, filled)) return
    if (fingerprint !== this.#fingerprint) {
      const { definitions, issues, notes, referenced } = await loadFiles(
        this.#path,
        found.files,
        this.#variables,
      )
      // A file may have been emptied while the others were read.
      if (
        this.#fingerprint !== '' &&
        this.#isBeingWritten(watched, (await inspectFiles(watched)).filled)
      )
        return
      // A change may have replaced the file or folder that is watched.
      if (this.#fingerprint !== '') this.#pollEvery(DEFINITIONS_POLL_MS)
      this.#fingerprint = fingerprint
      this.#filled = filled.union(referenced.difference(new Set(watched)))
      this.#referenced = [...referenced]
      if (issues.length > 0) throw toRefusal(issues.slice(0, ISSUES_MAX))
      this.#adopt(definitions, given, [...found.notes, ...notes.map(formatIssue)])
    }
    this.#failure = ''
  }

  /** `generate > FILE` empties the file first, which must not delete its definitions. A file that stays empty does. */
  #isBeingWritten(files: readonly string[], filled: ReadonlySet<string>): boolean {
    if (!files.some((file) => this.#filled.has(file) && !filled.has(file))) {
      this.#emptiedAtMs = null
      return false
    }
    if (this.#emptiedAtMs === null) this.#pollEvery(DEFINITIONS_POLL_MS)
    this.#emptiedAtMs ??= performance.now()
    return performance.now() - this.#emptiedAtMs < this.#emptiedMs
  }

  #adopt(definitions: readonly Definition[], given: number | null, notes: readonly string[]): void {
    const texts = textsOfGroup(definitions, this.#group)
    const hash = computeHash(texts)
    // A file that is referenced for the first time causes a second load, because it may have changed during the first.
    if (`${given} ${hash}` === this.#adopted) return
    this.#adopted = `${given} ${hash}`
    this.#loads += 1
    if (notes.length > 0)
      this.#logger.warn(
        { notes: notes.slice(0, ISSUES_MAX) },
        'the definitions may contain mistakes',
      )
    const served = new Set(definitions.flatMap((each) => servingGroups(each) ?? []))
    if (served.size > 0 && !hasGroup([...served], this.#group)) {
      const fields = { group: this.#group, groups: [...served] }
      this.#logger.warn(fields, 'the definitions are all for other groups: choose one with --group')
    }
    this.#onConfig({ revision: given ?? this.#loads, hash, texts })
  }

  #refuse(error: unknown): void {
    const reason = describeError(error)
    if (reason === this.#failure) return
    this.#failure = reason
    const isInvalid = isRaftwayError(error, 'INVALID_DEFINITION')
    const fields = isInvalid ? { issues: error.issues } : { error: reason }
    const message = isInvalid ? 'definitions refused' : 'the definitions cannot be read'
    this.#logger.error({ path: this.#path, ...fields }, `${message}; serving on`)
  }
}

/** `marks` changes whenever a file changes. `filled` lacks the files that are empty. */
async function inspectFiles(
  files: readonly string[],
): Promise<{ readonly marks: string; readonly filled: ReadonlySet<string> }> {
  const marks: string[] = []
  const filled = new Set<string>()
  for (const file of files) {
    // The load reports a missing file.
    const found = await stat(file).catch(() => null)
    marks.push(`${file} ${found?.mtimeMs} ${found?.size} ${found?.ino}`)
    if (found?.size !== 0) filled.add(file)
  }
  return { marks: marks.join('\n'), filled }
}

type LoadResult = {
  readonly definitions: readonly Definition[]
  readonly issues: readonly PlacedIssue[]
  readonly notes: readonly PlacedIssue[]
  readonly referenced: ReadonlySet<string>
}

async function loadFiles(
  path: string,
  files: readonly string[],
  sources: VariableSources,
): Promise<LoadResult> {
  const allowed = new AllowedFiles([path], sources.allowFiles)
  const options = { allowed, variables: await readVariables(sources), parse: parseStored }
  const { loaded, referenced, ...read } = await readDefinitions(
    readFound(path, files, allowed),
    options,
  )
  const definitions = loaded.map(({ definition }): Definition => definition)
  const repeats = findRepeats(loaded).map((message) => ({ place: '', path: '', message }))
  const issues = [...read.issues, ...repeats]
  if (issues.length === 0) {
    const compiled = compileTable(definitions)
    if (!compiled.ok) issues.push(...placeIssues(compiled.issues, loaded))
  }
  return { definitions, issues, notes: read.notes, referenced }
}

function parseStored(value: unknown): CheckResult<Definition> {
  const parsed = parseWithContents(value)
  return parsed.ok ? { ok: true, value: withRevision(parsed.value, readRevisions(value)) } : parsed
}

/** A managed definition has contents only if a node wrote the file. They are checked when a worker adopts them. */
function parseWithContents(value: unknown): ReturnType<typeof parseDefinition> {
  const parsed = parseDefinition(value)
  if (!parsed.ok) return parsed
  const { spec, revision } = asObject(value)
  const need = revision === undefined ? findNeedForNodes(parsed.value) : null
  if (need !== null) return { ok: false, issues: [{ path: 'spec', message: need }] }
  if (managerOf(parsed.value) === null) return parsed
  const fields = managedFieldsOf({ kind: parsed.value.kind, spec })
  if (revision !== undefined)
    return { ok: true, value: withManaged(parsed.value, { ...fields, status: undefined }) }
  const members = formatMembers([...certificateIssuers().keys(), 'from'], 'or')
  const message = `has ${members}, which need a cluster: write the value, or the certificate and its key, into the file`
  return { ok: false, issues: [{ path: 'spec', message }] }
}

/** Selects the same definitions as a node would. */
export function textsOfGroup(definitions: readonly Definition[], group: string): readonly string[] {
  const index = new GroupIndex()
  const others = definitions.filter(({ kind }) => kind !== 'Consumer')
  runToEnd(index.apply(others.map((each) => ({ op: 'put', definition: hashed(each) }))))
  const consumers = definitions.filter(
    (each) => each.kind === 'Consumer' && hasGroup(index.groupsOfConsumer(each), group),
  )
  return [
    ...index.definitionsOf(group).map(({ text }) => text),
    ...consumers.map((each) => JSON.stringify(each)),
  ]
}

function toRefusal(issues: readonly PlacedIssue[]): RaftwayError {
  return new RaftwayError('INVALID_DEFINITION', issues.map(formatIssue).join('\n'), { issues })
}

function formatIssue({ place, path, message }: PlacedIssue): string {
  return [place, path, message].filter((part) => part !== '').join(': ')
}

/** Returns the revisions that a node wrote into a definition. Hand-written files have none. */
function readRevisions(value: unknown): {
  readonly revision: number
  readonly createdRevision: number
} {
  // parseDefinition has checked that it is an object.
  const { revision, createdRevision } = value as Readonly<Record<string, unknown>>
  const number = (given: unknown): number =>
    typeof given === 'number' && Number.isSafeInteger(given) && given >= 0 ? given : 0
  return { revision: number(revision), createdRevision: number(createdRevision) }
}

async function readRevision(root: string): Promise<number | null> {
  try {
    const revision = Number((await readFile(join(root, 'REVISION'), 'utf8')).trim())
    return Number.isSafeInteger(revision) && revision >= 0 ? revision : null
  } catch {
    // Hand-written directories have none.
    return null
  }
}

function computeHash(texts: readonly string[]): string {
  const hash = new ConfigHash()
  for (const text of texts) hash.add(text)
  return hash.toHex()
}
