import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { Logger } from '../shared/logger.ts'
import { ifExists, syncDirectory } from '../shared/process/files.ts'
import { CARD } from './cluster/member-card.ts'

/** Copies of removed members that a data directory keeps. */
const COPIES_MAX = 3

/**
 * The files that belong to a membership. The database comes last: it records the removal, so a start after a crash
 * completes the move. Without its certificate and the authority's seed, the node needs a valid join token again.
 */
const MEMBER_FILES = [CARD, 'tls/node.pem', 'tls/authority.seed', 'db']

/**
 * Moves the data of a removed member to `<data-dir>/removed-<n>`, so that the node can join as a new member. Only the
 * newest COPIES_MAX copies are kept. The store must be closed.
 */
export async function setAside(dataDir: string, logger: Logger): Promise<void> {
  const numbers = await copyNumbers(dataDir)
  const pathOf = (number: number): string => join(dataDir, `removed-${number}`)
  const newest = numbers.at(-1) ?? 0
  const isInterrupted = newest > 0 && !(await readdir(pathOf(newest))).includes('db')
  if (!isInterrupted) numbers.push(newest + 1)
  const copy = pathOf(numbers.at(-1) ?? 1)
  await mkdir(copy, { recursive: true, mode: 0o700 })
  await syncDirectory(dataDir)
  for (const file of MEMBER_FILES) {
    await ifExists(rename(join(dataDir, file), join(copy, basename(file))))
  }
  await Promise.all([syncDirectory(copy), syncDirectory(dataDir)])
  const deleted = numbers.slice(0, -COPIES_MAX).map(pathOf)
  for (const path of deleted) await rm(path, { recursive: true })
  const text = 'this node was removed from its cluster: its data is set aside, and it joins again'
  logger.warn({ copy, deleted }, text)
}

/** Whether this node was once removed from a cluster. That cluster may still exist, so the node must not found another. */
export async function wasRemoved(dataDir: string): Promise<boolean> {
  return (await copyNumbers(dataDir)).length > 0
}

/** In ascending order. */
async function copyNumbers(dataDir: string): Promise<number[]> {
  const names = await readdir(dataDir)
  const numbers = names.flatMap((name) => /^removed-([1-9]\d*)$/.exec(name)?.[1] ?? []).map(Number)
  return numbers.toSorted((a, b) => a - b)
}
