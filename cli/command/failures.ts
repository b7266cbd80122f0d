import type { PlacedIssue } from '#shared/documents/placed-definitions.ts'
import { UnreadableInput } from '#shared/documents/read-files.ts'
import {
  describeFileError,
  ERROR_CODES,
  isRaftwayError,
  maskUserinfo,
} from '#shared/base/errors.ts'
import { type ExitCode, EXIT, toExitCode } from '#shared/registry/exit-codes.ts'

export { ApiProblem } from '../client/problem.ts'

/** A command was used wrongly. Exit code 2, with one line and a pointer to the help. */
export class UsageError extends Error {
  override readonly name = 'UsageError'

  constructor(message: string) {
    super(maskUserinfo(message))
  }
}

/** Rethrows an error. An unreadable input becomes a usage error. */
export function asUsageError(error: unknown): never {
  throw error instanceof UnreadableInput ? new UsageError(error.message) : error
}

/** A command fails with `exitCode` after printing `message`, which is written for humans. */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure'
  readonly exitCode: ExitCode

  constructor(exitCode: ExitCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.exitCode = exitCode
  }
}

/** Input files are invalid. Has every issue with its location. Exit code 8. */
export class InvalidInput extends Error {
  override readonly name = 'InvalidInput'
  readonly issues: readonly PlacedIssue[]

  constructor(issues: readonly PlacedIssue[]) {
    super(
      `${issues.length} ${issues.length === 1 ? 'issue' : 'issues'} in the input; nothing was changed`,
    )
    this.issues = issues
  }
}

/** System errors that mean the user named a wrong path. */
const MISNAMED = new Set(['ENOENT', 'EISDIR', 'ENOTDIR', 'EACCES'])

/** Runs work on local files. Its errors end the command in the same way as those of a node. */
export async function offline<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (isSystemError(error) && MISNAMED.has(error.code))
      throw new UsageError(`${error.path}: ${describeFileError(error)}`)
    if (!isRaftwayError(error)) throw error
    const { code, message } = error
    const exitCode = toExitCode({ code, status: ERROR_CODES[code].status })
    const from = code === 'DATA_DIRECTORY_IN_USE' ? EXIT.conflict : exitCode
    throw new CommandFailure(from, `${code}: ${message}`, error)
  }
}

function isSystemError(error: unknown): error is Error & { code: string; path: string } {
  return error instanceof Error && 'code' in error && 'path' in error
}

/** Reads a header as users type it: `name: value`. Throws UsageError. */
export function parseHeaderArgument(text: string): readonly [name: string, value: string] {
  const [, name, value = ''] = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+):\s*(.*?)\s*$/.exec(text) ?? []
  if (name === undefined) {
    throw new UsageError(`"${text}" is not a header: expected 'name: value'`)
  }
  return [name, value]
}
