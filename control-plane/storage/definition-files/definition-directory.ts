import { rename, writeFile } from 'node:fs'
import { mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { hasCode, syncDirectory } from '#shared/process/files.ts'
import { readableJson } from '#shared/text/canonical-json.ts'
import type { StoredDefinition } from '../../base/stored-definition.ts'
import type { DefinitionChange } from '#shared/changes.ts'
import { KIND_NAMES, type Definition, type Kind } from '#shared/definitions/kinds.ts'
import type { SnapshotView } from '../../ports.ts'
import {
  bundleName,
  buildBundles,
  bundleText,
  yieldToEventLoop,
  readBundle,
  readTexts,
} from './definition-bundles.ts'

/** Returns the wanted text of a file when it is written; null deletes the file. */
type FileText = () => string | null | Promise<string | null>

/** Pending changes by path below the directory. */
export type FileChanges = Map<string, FileText>

/** All definitions at one moment, and the kinds whose definitions share files. */
export type Contents = {
  readonly views: ReadonlyMap<Kind, SnapshotView>
  readonly shared: readonly Kind[]
}

/** Files written in parallel. Each one occupies one of the few threads that the log's syncs need too. */
const CONCURRENCY = 2
/** Changes that are sorted between two turns of the event loop. They take a few milliseconds. */
export const CHANGES_A_TURN = 2_048
/** Contains the revision that the files show. */
const REVISION_FILE = 'REVISION'
const TEMPORARY = /^\..*\.tmp$/
const FOLDERS = KIND_NAMES.map(folderName)

/** Path of a definition's file below the directory: `api/petstore.json`. */
function definitionPath({ kind, name }: Pick<Definition, 'kind' | 'name'>): string {
  return join(folderName(kind), `${name}.json`)
}

/** The text of a definition's file. Identical on all nodes. */
function fileText(definition: Definition): string {
  return readableJson(definition)
}

/** The current contents of a state. Up to `ownFilesMax` definitions of a kind get separate files. */
export function collectContents(
  state: { view(kind: Kind): SnapshotView },
  ownFilesMax: number,
): Contents {
  const views = new Map(KIND_NAMES.map((kind) => [kind, state.view(kind)]))
  const shared = KIND_NAMES.filter((kind) => (views.get(kind)?.count ?? 0) > ownFilesMax)
  return { views, shared }
}

/**
 * Compares the directory with these definitions and returns the necessary changes. Creates missing folders. Ignores
 * names that start with a dot, such as `.git`, except temporary files from a crash. Waits for `rest` after each file.
 */
export async function compareDirectory(
  dir: string,
  { views, shared }: Contents,
  rest: () => Promise<void> = yieldToEventLoop,
): Promise<FileChanges> {
  const strangers = new Set(await listFiles(dir))
  const changed: [string, FileText][] = []
  for (const [kind, view] of views) {
    const files = shared.includes(kind) ? await sharedFiles(kind, view) : ownFiles(kind, view)
    await inParallel(files, async ([path, text]) => {
      strangers.delete(path)
      if ((await readIfThere(join(dir, path))) !== text()) changed.push([path, text])
      await rest()
    })
  }
  const gone = Array.from(strangers, (path): [string, FileText] => [path, () => null])
  return new Map([...gone, ...changed])
}

function* ownFiles(kind: Kind, view: SnapshotView): Generator<[string, () => string]> {
  for (let place = 0; place < view.count; place++)
    yield [definitionPath({ kind, name: view.nameAt(place) }), () => fileText(view.at(place))]
}

async function sharedFiles(
  kind: Kind,
  view: SnapshotView,
): Promise<[string, () => string | null][]> {
  const bundles = await buildBundles(view)
  return bundles.map((bundle) => [
    join(folderName(kind), bundle.file),
    () => bundleText(readTexts(view, bundle)),
  ])
}

/** The file changes for changed definitions. Expects only the latest change of each. */
export async function changedFiles(
  dir: string,
  changes: Iterable<DefinitionChange<StoredDefinition>>,
  shared: readonly Kind[],
): Promise<FileChanges> {
  const files: FileChanges = new Map()
  const bundles = new Map<string, Map<string, string | null>>()
  let count = 0
  for (const change of changes) {
    if (++count % CHANGES_A_TURN === 0) await yieldToEventLoop()
    const definition = change.op === 'put' ? change.definition : null
    const { kind, name } = change.op === 'put' ? change.definition : change
    if (!shared.includes(kind)) {
      files.set(definitionPath({ kind, name }), () => definition && fileText(definition.value))
      continue
    }
    const path = join(folderName(kind), bundleName(name))
    const texts = bundles.get(path) ?? new Map<string, string | null>()
    bundles.set(path, texts.set(name, definition && definition.text))
  }
  for (const [path, texts] of bundles) files.set(path, () => changeBundle(join(dir, path), texts))
  return files
}

async function changeBundle(
  path: string,
  changes: ReadonlyMap<string, string | null>,
): Promise<string | null> {
  const texts = readBundle(await readIfThere(path))
  for (const [name, text] of changes) {
    if (text === null) texts.delete(name)
    else texts.set(name, text)
  }
  return bundleText(texts)
}

/**
 * Writes, replaces and deletes files, each atomically, and makes that durable. After each file, waits for `rest`, which
 * gets the time that the file took.
 */
export async function writeFiles(
  dir: string,
  changes: FileChanges,
  rest: (tookMs: number) => Promise<void>,
): Promise<void> {
  const folders = new Set<string>()
  for (const path of changes.keys()) folders.add(join(dir, dirname(path)))
  for (const folder of folders) await mkdir(folder, { recursive: true })
  await inParallel(changes, async ([path, make]) => {
    const beganMs = performance.now()
    const text = await make()
    if (text === null) await rm(join(dir, path), { recursive: true, force: true })
    else await replaceFile(join(dir, path), text)
    await rest(performance.now() - beganMs)
  })
  for (const folder of folders) await syncDirectory(folder)
}

/** Records the revision that the files show. Call it after all files are written. */
export async function writeRevision(dir: string, revision: number): Promise<void> {
  await mkdir(dir, { recursive: true })
  const path = join(dir, REVISION_FILE)
  const text = `${revision}\n`
  if ((await readIfThere(path)) === text) return
  await replaceFile(path, text)
  await syncDirectory(dir)
}

/** All files that this program manages, in the kinds' folders and next to them. */
async function listFiles(dir: string): Promise<readonly string[]> {
  const paths: string[] = []
  await mkdir(dir, { recursive: true })
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    if (isOurs(entry.name) && !(entry.isDirectory() && FOLDERS.includes(entry.name)))
      paths.push(entry.name)
  }
  // A file where a folder should be must be deleted first: nothing can be written below it.
  for (const path of paths.splice(0)) {
    if (path !== REVISION_FILE) await rm(join(dir, path), { recursive: true, force: true })
  }
  for (const folder of FOLDERS) {
    await mkdir(join(dir, folder), { recursive: true })
    for (const name of await readdir(join(dir, folder)))
      if (isOurs(name)) paths.push(join(folder, name))
  }
  return paths
}

function isOurs(name: string): boolean {
  return !name.startsWith('.') || TEMPORARY.test(name)
}

function folderName(kind: string): string {
  return kind.toLowerCase()
}

/** The text of a file; null if it does not exist. */
async function readIfThere(path: string): Promise<string | null> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    if (hasCode(error, 'ENOENT') || hasCode(error, 'EISDIR')) return null
    throw error
  }
}

/**
 * Writes a temporary file and renames it. Uses callbacks, because the overhead of `fs.promises` is more than half a
 * millisecond per file.
 */
async function replaceFile(path: string, text: string): Promise<void> {
  const temporary = join(dirname(path), `.${basename(path)}.tmp`)
  await write(temporary, text, { flush: true })
  await move(temporary, path)
}

const write = promisify(writeFile)
const move = promisify(rename)

/** Stops at the first failure, after running work has ended. */
async function inParallel<T>(items: Iterable<T>, work: (item: T) => Promise<void>): Promise<void> {
  const iterator = items[Symbol.iterator]()
  const lane = async () => {
    for (let next = iterator.next(); next.done !== true; next = iterator.next())
      await work(next.value)
  }
  const lanes = await Promise.allSettled(Array.from({ length: CONCURRENCY }, lane))
  for (const result of lanes) if (result.status === 'rejected') throw result.reason
}
