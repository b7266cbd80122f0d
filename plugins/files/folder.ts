import { constants, type Stats } from 'node:fs'
import { open, readlink, realpath, stat, type FileHandle } from 'node:fs/promises'
import { extname } from 'node:path'
import { contentType } from 'mime-types'
import type { Coding } from 'raftway/http'
import { HttpHeaders, type ReadonlyHeaders } from 'raftway/plugin'
import { describeError } from 'raftway/util'
import { isHidden } from './names.ts'
import { lastModified, computeEtag } from './versions.ts'

/** `files` reads files up to this size into memory, and streams larger ones. @limit Other plugins */
const SMALL_FILE_BYTES_MAX = 64 * 1_024

/** The precompressed variants of a file, usually the smallest first. */
export const SUFFIXES = [
  ['br', '.br'],
  ['zstd', '.zst'],
  ['gzip', '.gz'],
] as const

/** Without O_NONBLOCK, a FIFO that replaces a file after its check would block a thread of the pool forever. */
const READ_ONLY =
  constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW | constants.O_NOCTTY

/** These errors mean that a path leads to no file. */
const MISSING: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG'])

/** A root with the options of a route. */
export type Folder = {
  /** Absolute. It may be a link, which is followed anew for each lookup. */
  readonly dir: string
  readonly index: readonly string[]
  readonly extensions: readonly string[]
  readonly precompressed: boolean
}

/** What a path leads to. Null: nothing that may be served. */
export type PathLookup = {
  /** The path is a folder, and the variants are those of its index. */
  readonly isFolder: boolean
  readonly plain: Variant
  /** All variants, including the plain one. */
  readonly variants: readonly Variant[]
} | null

/** One representation of a file. */
export type Variant = Source & {
  readonly size: number
  /** The headers of a 304. */
  readonly validators: ReadonlyHeaders
  /** The headers of a 200. */
  readonly headers: ReadonlyHeaders
  /** Null: the file is large. */
  readonly body: Buffer | null
}

type Source = {
  /** Below the root, with a leading slash. */
  readonly path: string
  /** Null: the plain file. */
  readonly coding: Coding | null
  readonly type: string
  readonly hasOthers: boolean
}

/** `body` is null for a large file. */
type Content = { readonly stats: Stats; readonly version: string; readonly body: Buffer | null }

/** A regular file below the root. The receiver must close it. */
export type OpenFile = { readonly handle: FileHandle; readonly stats: Stats }

/**
 * Looks up a decoded path that is not hidden. Rejects with the code EACCES if the gateway may not read the file, and otherwise if the
 * root is unusable or the disk fails.
 */
export async function lookUp(folder: Folder, path: string): Promise<PathLookup> {
  const root = await realRoot(folder.dir)
  const found = await lookUpIn(root, folder, path)
  if (found !== null) return found
  // A deploy may have swapped the link of the root, and deleted the old folder.
  const next = await realRoot(folder.dir)
  return next === root ? null : lookUpIn(next, folder, path)
}

/** Opens a large file, and describes it as it is now. Null: it is gone. Rejects like `lookUp`. */
export async function reopen(
  { dir }: Folder,
  source: Source,
): Promise<{ readonly file: OpenFile; readonly variant: Variant } | null> {
  const file = await openBelow(await realRoot(dir), source.path)
  if (file === null || file === 'folder') return null
  const { handle, stats } = file
  try {
    const version = await computeEtag(handle, stats)
    return { file, variant: toVariant(source, { stats, version, body: null }) }
  } catch (error) {
    await handle.close()
    throw error
  }
}

/** The code of a system error. */
export function errorCode(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined
}

/** Returns the root without links, with a final slash. */
async function realRoot(dir: string): Promise<string> {
  try {
    // The dot requires a folder that the gateway may enter.
    const real = await realpath(`${dir}/.`)
    return real.endsWith('/') ? real : `${real}/`
  } catch (error) {
    throw new Error(describeError(error), { cause: error })
  }
}

async function lookUpIn(root: string, folder: Folder, path: string): Promise<PathLookup> {
  const own = path.endsWith('/') ? 'folder' : await readVariants(root, folder, path)
  if (own !== null && own !== 'folder') return own
  for (const extension of path.endsWith('/') ? [] : folder.extensions) {
    const page = await readVariants(root, folder, `${path}.${extension}`)
    if (page !== null && page !== 'folder') return page
  }
  if (own === null) return null
  for (const name of folder.index) {
    const index = await readVariants(root, folder, `${path}/${name}`)
    if (index !== null && index !== 'folder') return { ...index, isFolder: true }
  }
  return null
}

async function readVariants(
  root: string,
  folder: Folder,
  path: string,
): Promise<PathLookup | 'folder'> {
  const file = await read(root, path)
  if (file === null || file === 'folder') return file
  const type = contentType(extname(path)) || 'application/octet-stream'
  const others = await Promise.all(
    (folder.precompressed ? SUFFIXES : []).map(async ([coding, suffix]) => {
      // The plain file can replace a variant that cannot be read.
      const other = await read(root, path + suffix).catch(() => null)
      if (other === null || other === 'folder') return []
      const source = { path: path + suffix, coding, type, hasOthers: true }
      return [toVariant(source, other)]
    }),
  ).then((lists) => lists.flat())
  const source = { path, coding: null, type, hasOthers: others.length > 0 }
  const plain = toVariant(source, file)
  return { isFolder: false, plain, variants: [...others, plain] }
}

async function read(root: string, path: string): Promise<Content | 'folder' | null> {
  const file = await openBelow(root, path)
  if (file === null || file === 'folder') return file
  const { handle, stats } = file
  try {
    if (stats.size > SMALL_FILE_BYTES_MAX)
      return { stats, version: await computeEtag(handle, stats), body: null }
    const buffer = Buffer.allocUnsafeSlow(stats.size)
    let length = 0
    while (length < buffer.length) {
      const { bytesRead } = await handle.read(buffer, length, buffer.length - length, length)
      if (bytesRead === 0) break
      length += bytesRead
    }
    const body = buffer.subarray(0, length)
    return { stats, version: await computeEtag(body, stats), body }
  } finally {
    await handle.close()
  }
}

/** The only place that opens files. Null: the path leads nowhere, outside the root, or to something that is not a regular file. */
async function openBelow(
  root: string,
  path: string,
  retries = 1,
): Promise<OpenFile | 'folder' | null> {
  const real = await realpath(root + path).catch(nullIfMissing)
  if (real === null || !isPublic(root, real)) return null
  // Opening a device may have effects, so check the type first.
  const before = await stat(real).catch(nullIfMissing)
  if (before?.isFile() === false) return before.isDirectory() ? 'folder' : null
  const handle = before === null ? null : await open(real, READ_ONLY).catch(nullIfMissing)
  // Kubernetes swaps a link in the root, and then deletes the folder that it led to.
  if (handle === null) return retries > 0 ? openBelow(root, path, retries - 1) : null
  let isSafe = false
  try {
    // A link may have replaced a folder of the path meanwhile. Linux reports what was really opened.
    const [stats, opened] = await Promise.all([
      handle.stat(),
      readlink(`/proc/self/fd/${handle.fd}`).catch(() => realpath(real).catch(() => '')),
    ])
    isSafe = stats.isFile() && isPublic(root, opened)
    return isSafe ? { handle, stats } : null
  } finally {
    if (!isSafe) await handle.close()
  }
}

/** Whether a path without links is below the root, and not hidden. Kubernetes keeps a volume's files in a folder such as `..2026_01_31`. */
function isPublic(root: string, real: string): boolean {
  if (!`${real}/`.startsWith(root)) return false
  return !isHidden(real.slice(root.length - 1).replace(/^\/\.\.\d[^/]*/, ''))
}

function nullIfMissing(error: unknown): null {
  if (MISSING.has(errorCode(error))) return null
  throw error
}

function toVariant(
  { path, coding, type, hasOthers }: Source,
  { stats, version, body }: Content,
): Variant {
  const size = body?.length ?? stats.size
  const modified = lastModified(stats)
  const validators = new HttpHeaders({
    ETag: `"${version}${coding === null ? '' : `-${coding}`}"`,
    'Last-Modified': modified,
    Vary: hasOthers ? 'Accept-Encoding' : null,
  })
  const headers = new HttpHeaders({ 'Content-Type': type, 'Content-Encoding': coding }).concat(
    validators,
    { 'Accept-Ranges': 'bytes' },
  )
  return { path, coding, type, hasOthers, size, validators, headers, body }
}
