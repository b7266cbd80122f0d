import { readFile } from 'node:fs/promises'
import { fetchPinnedAuthority } from './client/trust.ts'
import { describeFileError } from '#shared/base/errors.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem, CommandFailure, UsageError } from './command/failures.ts'

/**
 * Returns trusted authorities for https as PEM: from the file of `--ca`, or the cluster authority that matches the
 * token's fingerprint. Asks the nodes for the latter in turn. Null: trust those of the system.
 *
 * Throws UsageError, UNREACHABLE, or a failure if a node belongs to another cluster. Such a node never sees the token.
 */
export async function readTrust(given: {
  readonly ca: string | undefined
  readonly token: string | null
  readonly urls: readonly string[]
}): Promise<string | null> {
  const { ca, token, urls } = given
  if (ca !== undefined) {
    const text = await readCaFile(ca)
    if (text.includes('-----BEGIN CERTIFICATE-----')) return text
    throw new UsageError(`--ca ${ca} contains no certificate: expected a PEM file`)
  }
  return fetchPinnedAuthority(urls, token).catch((error: unknown) => {
    const isRefused = error instanceof ApiProblem && error.code === 'PEER_REFUSED'
    throw isRefused ? new CommandFailure(EXIT.denied, error.message, error) : error
  })
}

/** Reads the file of `--ca`. */
export async function readCaFile(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8')
  } catch (error) {
    throw new UsageError(`the file of --ca, ${file}, cannot be read: ${describeFileError(error)}`)
  }
}
