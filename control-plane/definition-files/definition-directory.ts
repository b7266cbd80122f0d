import { constants, readFile, rename, watch, writeFile, type FSWatcher } from 'node:fs'
import { lstat, mkdir, readdir, rm, rmdir } from 'node:fs/promises'
import { basename, dirname, join, posix } from 'node:path'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { hasCode } from '#shared/process/files.ts'
import { kindFolders, README_FILE, REVISION_FILE, type Files } from './file-contents.ts'

/** Files that are read or written in parallel. Each one occupies one of the few threads that the log's syncs need too. */
const CONCURRENCY = 2
/** Files that one call of `inspect` reads, so that it does not delay changes for long. */
const INSPECTED_MAX = 500
const TEMPORARY = /^\.(.+\.json|REVISION|README\.md)\.tmp$/
/** A pipe must not block a thread, and a link is not the file that was written. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW
/** Node takes flags as a number too, although its types allow only a string here. */
const READ_OPTIONS = { encoding: 'utf8', flag: READ_FLAGS as unknown as string } as const
const NOT_A_FILE = ['EISDIR', 'ELOOP', 'ENXIO', 'EAGAIN', 'EACCES']

// Callbacks, because the overhead of `fs.promises` is more than half a millisecond per file.
const read = promisify(readFile)
const write = promisify(writeFile)
const move = promisify(rename)

/** Waits between two files. It may throw to end the work. */
type Rest = () => Promise<void>

/**
 * The folder `definitions` on disk. It remembers a checksum of each file that it has written, and the system reports which files were
 * touched. So finding changes by others costs nothing while there are none. Calls must not overlap.
 */
export class DefinitionDirectory {
  readonly #root: string
  readonly #onTouched: () => void
  /** By path. */
  readonly #checksums = new Map<string, number>()
  /** By folder. The root is `.`. Null: the system refuses to watch it. */
  readonly #watchers = new Map<string, FSWatcher | null>()
  /** Paths that were touched, by this process or another, and not inspected yet. */
  readonly #touched = new Set<string>()
  /** Paths that someone else has changed, and that were not reported yet. */
  readonly #foreign = new Set<string>()

  /** `onTouched` is called when there is something to `inspect`. */
  constructor(root: string, onTouched: () => void) {
    this.#root = root
    this.#onTouched = onTouched
  }

  /** Whether the system reports changes. If not, only `compare` finds them. */
  get isWatched(): boolean {
    return [...this.#watchers.values()].every((watcher) => watcher !== null)
  }

  /** Returns the paths that someone else has changed since the last call. */
  takeForeign(): readonly string[] {
    const paths = [...this.#foreign].toSorted()
    this.#foreign.clear()
    return paths
  }

  /** Returns what must be written and deleted so that the folder has exactly these files. Leaves REVISION, and names such as `.git`. */
  async compare(wanted: Files, rest: Rest): Promise<Files> {
    this.close()
    this.#touched.clear()
    const present = await this.#listAll()
    const changes: Files = new Map()
    for (const path of new Set([...present, ...this.#checksums.keys()])) {
      if (wanted.has(path) || path === REVISION_FILE) continue
      if (!this.#checksums.has(path)) this.#foreign.add(path)
      changes.set(path, () => null)
    }
    await this.#readAndNote(REVISION_FILE)
    await inParallel(wanted, async ([path, text]) => {
      if ((await this.#readAndNote(path)) !== (await text())) changes.set(path, text)
      await rest()
    })
    return changes
  }

  /** Reads some of the touched files. Resolves with whether someone else has changed one. */
  async inspect(): Promise<boolean> {
    const paths = this.#touched.values().take(INSPECTED_MAX).toArray()
    for (const path of paths) this.#touched.delete(path)
    await inParallel(paths, async (path) => {
      if (path === '.') this.#foreign.add(path)
      else if (kindFolders().includes(path)) await this.#inspectFolder(path)
      else if (this.#checksums.has(path)) await this.#readAndNote(path)
      else if ((await this.#find(path)) !== null) this.#foreign.add(path)
    })
    if (this.#touched.size > 0) this.#onTouched()
    return this.#foreign.size > 0
  }

  /** Returns the text that was last written to a file, or null. Throws if someone else has changed it. */
  readonly readOwn = async (path: string): Promise<string | null> => {
    const text = this.#checksums.has(path) ? await this.#readAndNote(path) : null
    if (this.#foreign.has(path)) throw new Error(`${path} was changed by another program`)
    return text
  }

  /** Writes, replaces and deletes files. Readers see the old text or the new one. Nothing is synced: a start compares all files. */
  async write(changes: Files, rest: Rest): Promise<void> {
    const folders = new Set(changes.keys().map((path) => posix.dirname(path)))
    const shrunk = new Set<string>()
    for (const folder of folders) if (!this.#watchers.has(folder)) await this.#open(folder)
    await inParallel(changes, async ([path, make]) => {
      const [text, file] = [await make(), join(this.#root, path)]
      if (text === null) {
        await rm(file, { recursive: true, force: true })
        this.#checksums.delete(path)
        shrunk.add(posix.dirname(path))
      } else if (path !== REVISION_FILE || crc32(text) !== this.#checksums.get(path)) {
        const temporary = join(dirname(file), `.${basename(file)}.tmp`)
        await write(temporary, text)
        await move(temporary, file)
        this.#checksums.set(path, crc32(text))
      }
      await rest()
    })
    for (const folder of shrunk) if (folder !== '.') await this.#removeIfEmpty(folder)
  }

  /** Stops watching. */
  close(): void {
    for (const folder of this.#watchers.keys()) this.#unwatch(folder)
  }

  /** Lists what is in the folders of kinds. Deletes all else at once, because a file may be in the way of a folder. */
  async #listAll(): Promise<readonly string[]> {
    const paths: string[] = []
    await this.#open('.')
    for (const entry of await readdir(this.#root, { withFileTypes: true })) {
      const { name } = entry
      if (entry.isDirectory() && kindFolders().includes(name)) {
        await this.#open(name)
        paths.push(...(await this.#list(name)))
        await this.#removeIfEmpty(name)
      } else if (isOurs(name) && name !== REVISION_FILE && name !== README_FILE) {
        await rm(join(this.#root, name), { recursive: true, force: true })
        this.#foreign.add(name)
      }
    }
    return paths
  }

  async #list(folder: string): Promise<readonly string[]> {
    const names = await readdir(join(this.#root, folder))
    return names.filter(isOurs).map((name) => `${folder}/${name}`)
  }

  /** The folder was created, deleted or replaced, perhaps by this process. */
  async #inspectFolder(folder: string): Promise<void> {
    const found = await this.#find(folder)
    const own = [...this.#checksums.keys()].filter((path) => posix.dirname(path) === folder)
    if (found === null && own.length === 0) return
    if (found?.isDirectory() !== true || !this.#watchers.has(folder)) {
      this.#foreign.add(folder)
      return
    }
    await this.#open(folder)
    for (const path of [...own, ...(await this.#list(folder))]) this.#touched.add(path)
  }

  /** Reads a file, and notes if it is not as this process knows it. Null: there is none. Deletes what cannot be read as a file. */
  async #readAndNote(path: string): Promise<string | null> {
    const file = join(this.#root, path)
    const text = await read(file, READ_OPTIONS).catch(async (error: unknown) => {
      if (NOT_A_FILE.some((code) => hasCode(error, code))) await rm(file, { recursive: true })
      else if (!hasCode(error, 'ENOENT') && !hasCode(error, 'ENOTDIR')) throw error
      return null
    })
    const [known, checksum] = [this.#checksums.get(path), text === null ? null : crc32(text)]
    if (known !== undefined && known !== checksum) this.#foreign.add(path)
    if (checksum === null) this.#checksums.delete(path)
    else this.#checksums.set(path, checksum)
    return text
  }

  #find(path: string) {
    return lstat(join(this.#root, path)).catch(() => null)
  }

  /** Creates a folder if it is missing, and watches it anew. */
  async #open(folder: string): Promise<void> {
    const path = join(this.#root, folder)
    await mkdir(path, { recursive: true })
    const touch = (name: string | null): void => {
      if (name?.startsWith('.') === true) return
      // An event for the folder itself has its own name.
      this.#touched.add(
        name === null || name === basename(path) ? folder : posix.join(folder, name),
      )
      this.#onTouched()
    }
    const before = this.#watchers.get(folder)
    try {
      const watcher = watch(path, { persistent: false }, (_, name) => touch(name))
      this.#watchers.set(
        folder,
        watcher.on('error', () => touch(null)),
      )
    } catch {
      this.#watchers.set(folder, null)
    }
    before?.close()
  }

  #unwatch(folder: string): void {
    this.#watchers.get(folder)?.close()
    this.#watchers.delete(folder)
  }

  async #removeIfEmpty(folder: string): Promise<void> {
    // It fails for a folder with files.
    await rmdir(join(this.#root, folder)).then(
      () => this.#unwatch(folder),
      () => {},
    )
  }
}

function isOurs(name: string): boolean {
  return !name.startsWith('.') || TEMPORARY.test(name)
}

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
