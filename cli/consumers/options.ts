import type { OptionSpecs, Terminal } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'
import { readDuration } from '../start/option-values.ts'

/** Parses `KEY=VALUE` arguments. Returns undefined if there are none. Throws UsageError that names the option. */
export function readPairs(
  option: string,
  words: readonly string[] | undefined,
): Record<string, string> | undefined {
  if (words === undefined || words.length === 0) return undefined
  const pairs = words.map((word): readonly [string, string] => {
    const at = word.indexOf('=')
    if (at < 1) throw new UsageError(`${option} must be KEY=VALUE, not "${word}"`)
    return [word.slice(0, at), word.slice(at + 1)]
  })
  return Object.fromEntries(pairs)
}

/**
 * Parses a time in UTC, or a duration from now such as `90d`. Returns a time. Throws UsageError that names the option.
 */
export function readEnd(option: string, text: string, nowMs: number): string {
  const atMs = /^\d{1,9}[a-z]+$/.test(text) ? nowMs + readDuration(option, text) : Date.parse(text)
  if (!Number.isNaN(atMs) && /^\d/.test(text)) return new Date(atMs).toISOString()
  throw new UsageError(
    `${option} must be a time such as 2030-01-31T12:00:00Z, or a duration such as 90d`,
  )
}

/** Parses a duration to whole seconds. `0` means none. Throws UsageError that names the option. */
export function readSeconds(option: string, text: string): number {
  return text === '0' ? 0 : Math.ceil(readDuration(option, text) / 1_000)
}

/**
 * Prints a secret as the only line on stdout, so that the output can go into a file. Its description goes to stderr.
 */
export function printSecret(terminal: Terminal, secret: string, what: string): void {
  terminal.out(`${secret}\n`)
  terminal.log(`${what}: store it now, it cannot be shown again`)
}

/** The option for `team` of a new Consumer or Plan. */
export const TEAM_OPTION = {
  team: {
    type: 'string',
    isFlagOnly: true,
    describe: 'the team that owns it; default: that of the token, or "default"',
  },
} as const satisfies OptionSpecs

/** The option for `spec.groups` of a Consumer. */
export const GROUPS_OPTION = {
  groups: {
    type: 'list',
    describe: 'the only gateway groups in which it is valid, separated by commas; default: all',
  },
} as const satisfies OptionSpecs

/** Parses the values of `--groups`. Returns undefined if there are none. */
export function readGroups(texts: readonly string[] | undefined): string[] | undefined {
  return texts?.flatMap((text) => text.split(',')).map((group) => group.trim())
}
