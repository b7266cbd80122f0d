import { createHmac } from 'node:crypto'
import { rmSync, statSync, writeFileSync } from 'node:fs'
import { parseToken } from '#shared/callers/token-text.ts'
import { UsageError } from '../command/failures.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { OptionSpecs, Terminal } from '#shared/registry/command.ts'

/** The options for the first admin token. */
export const ADMIN_TOKEN_OPTION = {
  'admin-token-file': {
    type: 'string',
    describe:
      'write the first admin token into this file, which only its owner can read; default: print it',
  },
  'derive-admin-token': {
    type: 'boolean',
    describe:
      'derive the first admin token from the founding token in --join-token, and never show it; for installers such as the Helm chart',
  },
} as const satisfies OptionSpecs

/**
 * Returns the node options that handle the first admin token of a new cluster. The token is shown only once, so it is printed if the
 * file cannot be written.
 */
export function adminTokenHandlers(
  file: string | undefined,
  terminal: Pick<Terminal, 'out'>,
  logger: Pick<Logger, 'info' | 'warn'>,
): { readonly announceToken: (token: string) => void; readonly withdrawToken?: () => void } {
  const print = (token: string): void => terminal.out(`bootstrap admin token: ${token}\n`)
  if (file === undefined) return { announceToken: print }
  return {
    announceToken(token) {
      try {
        writeFileSync(file, `${token}\n`, { mode: 0o600 })
        logger.info({ file }, 'the first admin token is in this file')
      } catch (error) {
        logger.warn({ file, error: describeError(error) }, 'cannot write the first admin token')
        print(token)
      }
    },
    withdrawToken() {
      try {
        if (statSync(file, { throwIfNoEntry: false })?.isFile()) rmSync(file)
      } catch (error) {
        logger.warn({ file, error: describeError(error) }, 'cannot delete the void admin token')
      }
    },
  }
}

/**
 * Returns the node options for `--derive-admin-token`. The holder of a founding token can already issue any certificate of the cluster,
 * so it gains no rights. deploy/kubernetes/chart/files/setup.js derives the same secret. Throws UsageError for any other token.
 */
export function derivedAdminToken(joinToken: string | null | undefined): {
  readonly adminSecret: string
  readonly announceToken: () => void
} {
  const founding = parseToken(joinToken ?? '')
  if (founding?.letter !== 'f')
    throw new UsageError('--derive-admin-token requires a founding token in --join-token')
  const hmac = createHmac('sha256', founding.secret).update('raftway bootstrap token')
  return { adminSecret: hmac.digest('base64url'), announceToken: () => {} }
}
