// How a test declares what it needs from the machine. reporter.ts lists the tests that were skipped, with the reason.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { networkInterfaces, tmpdir } from 'node:os'
import { resolve } from 'node:path'
import type { TestContext } from 'vitest'
import { programOf } from '../programs.ts'

declare module 'vitest' {
  interface TaskMeta {
    /** What a skipped test needs and this machine lacks. */
    missing?: readonly string[]
  }
}

/** The folder with etcd's Raft traces. test/README.md says where to get them. */
export const RAFT_TRACES_DIR =
  process.env['RAFT_TRACES_DIR'] ?? resolve(import.meta.dirname, '../../../shared/raft-traces')

/** An address of this machine that is not loopback. */
export const OUTER_ADDRESS = Object.values(networkInterfaces())
  .flat()
  .find((each) => each?.family === 'IPv4' && !each.internal)?.address

type Condition = { readonly holds: () => boolean; readonly reason: string }

/** Needs that are not programs. */
const CONDITIONS: Readonly<Record<string, Condition>> = {
  root: {
    holds: isPrivileged,
    reason: 'requires root, with the right to mount and to create namespaces',
  },
  linux: { holds: () => process.platform === 'linux', reason: 'requires Linux' },
  'outer-address': {
    holds: () => OUTER_ADDRESS !== undefined,
    reason: 'requires a network interface other than loopback',
  },
  'curl-http2': {
    holds: () => spawnSync('curl', ['--version']).stdout?.includes('HTTP2') ?? false,
    reason: 'requires a curl that supports HTTP/2',
  },
  'raft-traces': {
    holds: () => existsSync(RAFT_TRACES_DIR),
    reason: "requires etcd's Raft traces: see test/README.md",
  },
}

/**
 * Returns the options of a test or suite that needs these programs or conditions. It is skipped if one is missing.
 *
 *     test('nginx understands the header', needs('nginx'), async () => { … })
 *     describe('the services', { ...needs('root', 'ip'), timeout: 60_000 }, () => { … })
 */
export function needs(...names: readonly string[]): {
  readonly skip?: true
  readonly meta?: { readonly missing: readonly string[] }
} {
  const missing = names.filter((name) => !has(name))
  return missing.length === 0 ? {} : { skip: true, meta: { missing } }
}

/** Whether this machine has a program, or meets a condition. */
export function has(name: string): boolean {
  return CONDITIONS[name]?.holds() ?? programOf(name) !== null
}

/** Skips a running test because `name` is missing. For helpers that only learn at run time what a test needs. */
export function skipWithout(name: string, context: TestContext): never {
  context.task.meta.missing = [name]
  return context.skip(reasonOf([name]))
}

/** Returns the reason for skipping tests that lack all of this. An unmet condition comes first, because installing would not help. */
export function reasonOf(missing: readonly string[]): string {
  return unmetCondition(missing) ?? `not installed: npm run test:install -- ${missing.join(' ')}`
}

/** Describes the first missing need that is not a program. Null if all are programs. */
export function unmetCondition(missing: readonly string[]): string | null {
  return missing.flatMap((name) => CONDITIONS[name]?.reason ?? [])[0] ?? null
}

/** In a container, root often lacks these rights. The mount disappears with its namespace. */
function isPrivileged(): boolean {
  if (process.getuid?.() !== 0) return false
  const namespaces = ['--net', '--mount', '--pid', '--fork']
  return (
    spawnSync('unshare', [...namespaces, 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status === 0
  )
}
