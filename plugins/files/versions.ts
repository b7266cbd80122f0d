import { createHash } from 'node:crypto'
import type { Stats } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'

/** `files` derives the ETag of a file up to this size from its content. @limit Other plugins */
const HASHED_FILE_BYTES_MAX = 16 * 1_024 * 1_024
const HASHES_MAX = 10_000
const HASH_CHARS = 24
/** File systems have coarse clocks, so a file that is younger may change again without a new `ctime`. */
const SETTLED_MS = 100

/** The times that reproducible builds give to all files, in seconds: Nix and images, ZIP and buildpacks, npm, Bazel. */
const FIXED_TIMES = new Set([
  0, 1, 315_532_800, 315_532_801, 499_162_500, 946_684_800, 1_262_304_000,
])

/** By the identity of the file, oldest first. */
const hashes = new Map<string, Promise<string>>()

/**
 * Returns the text of a file's ETag. A hash is the same on every gateway, and changes even if a build gives all files the same time. For
 * a very large file, it derives from the inode and its change time, which no copy preserves. Rejects if the file cannot be read.
 */
export async function computeEtag(content: Buffer | FileHandle, stats: Stats): Promise<string> {
  if (Buffer.isBuffer(content)) return hashPieces([content])
  const identity = [stats.ino, stats.ctimeMs, stats.mtimeMs, stats.size].join()
  if (stats.size > HASHED_FILE_BYTES_MAX) return hashPieces([Buffer.from(identity)])
  const key = `${stats.dev},${identity}`
  const known = hashes.get(key)
  if (known !== undefined) return known
  const hashing = hashPieces(readPieces(content, stats.size))
  if (Math.abs(Date.now() - stats.ctimeMs) < SETTLED_MS) return hashing
  if (hashes.size >= HASHES_MAX) hashes.delete(hashes.keys().next().value ?? '')
  hashes.set(key, hashing)
  hashing.catch(() => hashes.delete(key))
  return hashing
}

/** Returns the value of Last-Modified. Null: the time says nothing about the content, and browsers would cache the file for years. */
export function lastModified({ mtimeMs }: Stats): string | null {
  // RFC 9110 8.8.2.1: never later than Date.
  return FIXED_TIMES.has(mtimeMs / 1_000)
    ? null
    : new Date(Math.min(mtimeMs, Date.now())).toUTCString()
}

async function hashPieces(pieces: Iterable<Buffer> | AsyncIterable<Buffer>): Promise<string> {
  const hash = createHash('sha256')
  for await (const piece of pieces) hash.update(piece)
  return hash.digest('hex').slice(0, HASH_CHARS)
}

/** Reuses one buffer, and leaves the handle open. */
async function* readPieces(handle: FileHandle, size: number): AsyncGenerator<Buffer> {
  const buffer = Buffer.allocUnsafeSlow(Math.min(size, 256 * 1_024))
  for (let at = 0; at < size;) {
    const { bytesRead } = await handle.read(buffer, 0, buffer.length, at)
    if (bytesRead === 0) return
    at += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}
