import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { Logger } from '#shared/base/logger.ts'
import { ifExists, syncDirectory } from '#shared/process/files.ts'
import { CARD } from '../../cluster/member-card.ts'

/** Copies of each kind that a data directory keeps. */
const COPIES_MAX = 3

/**
 * Why a node gives up its data, with the files that it moves. The database comes last: it records the reason, so a start
 * after a crash completes the move.
 */
const REASONS = {
  // Without its certificate and the authority's seed, the node needs a valid join token again.
  removed: {
    files: [CARD, 'tls/node.pem', 'tls/authority.seed', 'db'],
    text: 'this node was removed from its cluster: its data is set aside, and it joins again',
  },
  standalone: {
    files: [CARD, 'tls', 'gateways.known', 'db'],
    text: 'this node was an empty cluster of one: its data is set aside, its admin token is void, and it joins the nodes of --join',
  },
} as const

type Reason = keyof typeof REASONS

/**
 * Moves the data of a node to `<data-dir>/<reason>-<n>`, so that it can join a cluster as a new member. Only the newest
 * COPIES_MAX copies are kept. The store must be closed.
 */
export async function setAside(dataDir: string, reason: Reason, logger: Logger): Promise<void> {
  const numbers = await copyNumbers(dataDir, reason)
  const pathOf = (number: number): string => join(dataDir, `${reason}-${number}`)
  const newest = numbers.at(-1) ?? 0
  const isInterrupted = newest > 0 && !(await readdir(pathOf(newest))).includes('db')
  if (!isInterrupted) numbers.push(newest + 1)
  const copy = pathOf(numbers.at(-1) ?? 1)
  await mkdir(copy, { recursive: true, mode: 0o700 })
  await syncDirectory(dataDir)
  for (const file of REASONS[reason].files) {
    const [from, to] = [join(dataDir, file), join(copy, basename(file))]
    // After an interrupted move, the node may have created the folder again.
    if ((await ifExists(stat(from))) !== null) await rm(to, { recursive: true, force: true })
    await ifExists(rename(from, to))
  }
  await Promise.all([syncDirectory(copy), syncDirectory(dataDir)])
  const deleted = numbers.slice(0, -COPIES_MAX).map(pathOf)
  for (const path of deleted) await rm(path, { recursive: true })
  logger.warn({ copy, deleted }, REASONS[reason].text)
}

/** Whether this node was once removed from a cluster. That cluster may still exist, so the node must not found another. */
export async function wasRemoved(dataDir: string): Promise<boolean> {
  return (await copyNumbers(dataDir, 'removed')).length > 0
}

/** In ascending order. */
async function copyNumbers(dataDir: string, reason: Reason): Promise<number[]> {
  const pattern = new RegExp(`^${reason}-([1-9]\\d*)$`)
  const numbers = (await readdir(dataDir)).flatMap((name) => pattern.exec(name)?.[1] ?? [])
  return numbers.map(Number).toSorted((a, b) => a - b)
}
