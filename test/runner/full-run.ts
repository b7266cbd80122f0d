// Runs groups of tests, and keeps the latest result and log of each in the checkout at `root`.
import { execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { addAbortListener, once } from 'node:events'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { mkdir, open, readFile, rename, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'

const FOLDER = '.vitest/full'

/** A command that exits with 0 if its tests pass. */
export type Group = {
  readonly name: string
  /** Arguments of Node. */
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** Its last match in the log goes into the table. */
  readonly totals: RegExp
}

type Result = {
  readonly state: 'passed' | 'failed' | 'unfinished'
  readonly commit: string
  /** Null if the files changed during the run, or the run did not end. */
  readonly codeHash: string | null
  readonly totals: string
  readonly time: string
}

/** Runs the groups in turn, even if one fails. `signal` stops the running group, and omits the rest. */
export async function runGroups(
  root: string,
  groups: readonly Group[],
  signal: AbortSignal,
): Promise<void> {
  await mkdir(join(root, FOLDER), { recursive: true })
  for (const group of groups) {
    if (signal.aborted) return
    console.log(`${group.name}: running, see ${relative(root, fileOf(root, group, 'log'))}`)
    const result = await runGroup(root, group, signal)
    await saveResult(root, group, result)
    console.log(`${group.name}: ${result.state} after ${result.time}`)
  }
}

/** Returns the groups that have not passed on the current files. */
export function pendingGroups(root: string, groups: readonly Group[]): readonly Group[] {
  const codeHash = hashCode(root)
  return groups.filter((group) => describeResult(readResult(root, group), codeHash) !== 'passed')
}

/** Returns the latest results as a Markdown table. */
export function formatResults(root: string, groups: readonly Group[]): string {
  const codeHash = hashCode(root)
  const head = ['group', 'result', 'counts', 'time', 'commit']
  const rows = groups.map((group) => {
    const result = readResult(root, group)
    const { totals = '', time = '', commit = '' } = result ?? {}
    return [group.name, describeResult(result, codeHash), totals, time, commit]
  })
  const widths = head.map((_, at) =>
    Math.max(...[head, ...rows].map((row) => row[at]?.length ?? 0)),
  )
  return [head, widths.map((width) => '-'.repeat(width)), ...rows]
    .map((row) => `| ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`)
    .join('\n')
}

async function runGroup(root: string, group: Group, signal: AbortSignal): Promise<Result> {
  const codeHash = hashCode(root)
  const suffix = git(root, 'status', '--porcelain') === '' ? '' : '-dirty'
  const commit = git(root, 'rev-parse', '--short', 'HEAD') + suffix
  const unfinished: Result = { state: 'unfinished', commit, codeHash: null, totals: '', time: '' }
  // This result remains if the process is killed.
  await saveResult(root, group, unfinished)
  const logFile = fileOf(root, group, 'log')
  await using log = await open(logFile, 'w')
  const startMs = performance.now()
  const child = spawn(process.execPath, group.args, {
    cwd: root,
    env: { ...process.env, ...group.env },
    stdio: ['ignore', log.fd, log.fd],
  })
  using _ = addAbortListener(signal, () => child.kill())
  await once(child, 'exit')
  const time = `${Math.round((performance.now() - startMs) / 1_000)} s`
  const totals = (await readFile(logFile, 'utf8')).match(group.totals)?.at(-1) ?? ''
  if (signal.aborted) return { ...unfinished, time }
  return {
    state: child.exitCode === 0 ? 'passed' : 'failed',
    commit,
    codeHash: hashCode(root) === codeHash ? codeHash : null,
    totals: totals.replaceAll(' | ', ', '),
    time,
  }
}

function describeResult(result: Result | null, codeHash: string): string {
  if (result === null) return 'not run'
  if (result.state === 'unfinished' || result.codeHash === codeHash) return result.state
  return `${result.state} on other code`
}

function readResult(root: string, group: Group): Result | null {
  const file = fileOf(root, group, 'json')
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Result) : null
}

async function saveResult(root: string, group: Group, result: Result): Promise<void> {
  await writeFile(fileOf(root, group, 'new'), JSON.stringify(result))
  await rename(fileOf(root, group, 'new'), fileOf(root, group, 'json'))
}

function fileOf(root: string, { name }: Group, extension: string): string {
  return join(root, FOLDER, `${name}.${extension}`)
}

/** Hashes every file that git does not ignore, committed or not. Documentation counts, because tests run its commands. */
function hashCode(root: string): string {
  const hash = createHash('sha256')
  const paths = git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard')
  for (const path of paths.split('\0').toSorted()) {
    const file = join(root, path)
    if (statSync(file, { throwIfNoEntry: false })?.isFile())
      hash.update(`\0${path}\0`).update(readFileSync(file))
  }
  return hash.digest('hex')
}

function git(root: string, ...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim()
}
