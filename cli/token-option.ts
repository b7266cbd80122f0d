import { readFile } from 'node:fs/promises'
import { describeFileError } from '#shared/base/errors.ts'
import { parseToken } from '#shared/callers/token-text.ts'
import type { ArgumentsOf, OptionSpecs } from '#shared/registry/command.ts'
import { UsageError } from './command/failures.ts'

/** Options with the caller's token, for every client command and every gateway. */
export const TOKEN_OPTIONS = {
  token: {
    type: 'string',
    describe: 'token for the API, or @FILE; other users can see command lines',
  },
  'token-file': { type: 'string', describe: 'file with the token' },
} as const satisfies OptionSpecs

/** The arguments from `TOKEN_OPTIONS`. */
export type TokenArguments = ArgumentsOf<typeof TOKEN_OPTIONS>

/** Returns the token from `--token` or `--token-file`, or null. Throws UsageError, which never quotes it. */
export async function readToken(args: TokenArguments): Promise<string | null> {
  const { token } = args
  const file = resolveTokenFile(args)
  const text = file === null ? token : await readTokenFile(file)
  return text === undefined ? null : checkedToken(text, file ?? '--token')
}

/** Returns `text` if it is a token. Throws UsageError, which mentions `place` and never quotes the text. */
export function checkedToken(text: string, place: string): string {
  if (parseToken(text) !== null) return text
  if (text.startsWith('rwt_'))
    throw new UsageError(`${place} contains a truncated or altered token: copy the whole token`)
  throw new UsageError(
    `${place} does not contain a token: tokens begin with "rwt_" and come from "raftway token create"`,
  )
}

/** Returns the file that contains the token, or null if the token does not come from a file. */
export function resolveTokenFile({ token, 'token-file': file }: TokenArguments): string | null {
  if (token === undefined) return file ?? null
  return token.startsWith('@') ? token.slice(1) : null
}

async function readTokenFile(file: string): Promise<string> {
  try {
    return (await readFile(file, 'utf8')).trim()
  } catch (error) {
    throw new UsageError(`the token file ${file} cannot be read: ${describeFileError(error)}`)
  }
}
