import { access } from 'node:fs/promises'
import { join } from 'node:path'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { readToken, type TokenArguments } from '../token-option.ts'

/**
 * Returns the token of a gateway. If it cannot be read, but the gateway has a saved config, logs an error and returns
 * null, so that the gateway still serves. Without a config, throws UsageError.
 */
export async function readGatewayToken(
  args: TokenArguments,
  dataDir: string,
  logger: Pick<Logger, 'error'>,
): Promise<string | null> {
  try {
    return await readToken(args)
  } catch (error) {
    const hasConfig = await access(join(dataDir, 'last-good.json')).then(
      () => true,
      () => false,
    )
    if (!hasConfig) throw error
    logger.error(
      { reason: describeError(error), cure: 'start it with a token: raftway token create' },
      'this gateway has no token: it serves its current config, and receives no updates',
    )
    return null
  }
}
