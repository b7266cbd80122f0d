import { writeFileSync } from 'node:fs'
import { describeError } from '../../shared/errors.ts'
import type { Logger } from '../../shared/logger.ts'
import type { OptionSpecs, Terminal } from '../../shared/command/command.ts'

/** The option for where the first admin token goes. */
export const ADMIN_TOKEN_OPTION = {
  'admin-token-file': {
    type: 'string',
    describe:
      'write the first admin token into this file, which only its owner can read; default: print it',
  },
} as const satisfies OptionSpecs

/**
 * Returns the handler for the first admin token of a new cluster. The token is shown only once, so it is printed if the file cannot be
 * written.
 */
export function adminTokenHandler(
  file: string | undefined,
  terminal: Pick<Terminal, 'out'>,
  logger: Pick<Logger, 'info' | 'warn'>,
): (token: string) => void {
  const print = (token: string): void => terminal.out(`bootstrap admin token: ${token}\n`)
  if (file === undefined) return print
  return (token) => {
    try {
      writeFileSync(file, `${token}\n`, { mode: 0o600 })
      logger.info({ file }, 'the first admin token is in this file')
    } catch (error) {
      logger.warn({ file, error: describeError(error) }, 'cannot write the first admin token')
      print(token)
    }
  }
}
