import { existsSync } from 'node:fs'
import { stat, readFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { parseToken } from '#shared/callers/token-text.ts'
import type { Logger } from '#shared/base/logger.ts'
import { flattenRows, type OptionTable } from '#shared/process/options.ts'
import { readSealKeys, type SealKeys } from '#shared/definitions/secrets/seal.ts'
import { describeError } from '#shared/base/errors.ts'
import type { OptionSpecs, Terminal } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'

const READ_BY_ALL = 0o004
const ENTER_BY_ALL = 0o001

/**
 * Warns about secret files that every user of the machine can read. Shells create such files by default. `files` holds option values,
 * with or without `@`. Values that are not files are skipped.
 */
export async function warnOfReaders(
  files: readonly (string | null | undefined)[],
  logger: Pick<Logger, 'warn'>,
): Promise<void> {
  for (const given of files) {
    const file = resolve(given?.replace(/^@/, '') ?? '')
    if (!given || !(await isOpenToAll(file))) continue
    logger.warn({ file, cure: `chmod 600 ${file}` }, 'this secret file is readable by OTHER USERS')
  }
}

async function isOpenToAll(file: string): Promise<boolean> {
  try {
    const found = await stat(file)
    if (!found.isFile() || (found.mode & READ_BY_ALL) === 0) return false
    for (let inner = file, folder = dirname(file); folder !== inner; folder = dirname(folder)) {
      if (((await stat(folder)).mode & ENTER_BY_ALL) === 0) return false
      inner = folder
    }
    return true
  } catch {
    return false
  }
}

/** Where a node finds the keys that encrypt secrets. */
export const SEAL_KEY_OPTION = {
  'seal-key': {
    type: 'string',
    describe:
      'file with keys for encrypting secrets: 32 bytes per line as base64 or hex; the first encrypts, all decrypt. ' +
      'Or RAFTWAY_SEAL_KEY_FILE, or the keys themselves in RAFTWAY_SEAL_KEY',
  },
} as const satisfies OptionSpecs

/** The same option for gateways, which rarely need it. */
export const GATEWAY_SEAL_KEY_OPTION = {
  'seal-key': {
    type: 'string',
    describe:
      'file with the keys of the nodes; only for sealed secrets in --definitions, or if nodes on other machines have no TLS. ' +
      'Or RAFTWAY_SEAL_KEY_FILE, or the keys themselves in RAFTWAY_SEAL_KEY',
  },
} as const satisfies OptionSpecs

/** Reads the seal keys from the option or the environment. Throws UsageError, which never quotes a key. */
export async function readSealKeyOption(
  argv: string | undefined,
  env: Terminal['env'],
): Promise<SealKeys> {
  // The parser uses RAFTWAY_SEAL_KEY as the option's value. But the variable holds keys, and the option a file name.
  const inline = env['RAFTWAY_SEAL_KEY']
  const isInline = inline !== undefined && inline !== '' && argv === inline
  if (isInline) return parsed(inline.replaceAll(',', '\n'), 'RAFTWAY_SEAL_KEY')
  const file = argv ?? env['RAFTWAY_SEAL_KEY_FILE']
  if (file === undefined || file === '') return []
  let text: string
  try {
    text = await readFile(file, 'utf8')
  } catch (error) {
    throw new UsageError(`the seal key file cannot be read: ${describeError(error)}`)
  }
  return parsed(text, file)
}

function parsed(text: string, place: string): SealKeys {
  const read = readSealKeys(text)
  if (read.ok) return read.keys
  throw new UsageError(`${place}: ${read.message}`)
}

/** Reads an option whose value is a secret or `@FILE`. Throws UsageError, which never quotes the secret. */
async function readSecret(option: string, given: string): Promise<string> {
  if (!given.startsWith('@')) return given
  try {
    return (await readFile(given.slice(1), 'utf8')).trim()
  } catch (error) {
    throw new UsageError(`the file of ${option} cannot be read: ${describeError(error)}`)
  }
}

/** Reads the options with `isSecret` like `readSecret`. Returns their values by flag, and what was given, for `warnOfReaders`. */
export async function readSecretFlags(
  table: OptionTable,
  args: Readonly<Record<string, unknown>>,
): Promise<{
  readonly values: Readonly<Record<string, string>>
  readonly files: readonly string[]
}> {
  const values: Record<string, string> = {}
  const files: string[] = []
  for (const { flag, row } of flattenRows(table)) {
    const given = flag === null ? undefined : args[flag]
    if (row.isSecret !== true || flag === null || typeof given !== 'string') continue
    values[flag] = await readSecret(`--${flag}`, given)
    files.push(given)
  }
  return { values, files }
}

/**
 * Reads `--join-token` like `readSecret`. Returns null if the file is gone and the node already belongs to a cluster: founding
 * tokens should be deleted after use, and the same command line must still start the node.
 */
export async function readJoinToken(given: string, dataDir: string): Promise<string | null> {
  if (given.startsWith('@') && !existsSync(given.slice(1))) {
    // Loaded on demand, because gateways use this module too.
    const { readMemberCard } = await import('#control-plane/cluster/member-card.ts')
    if ((await readMemberCard(dataDir)) !== null) return null
  }
  const token = (await readSecret('--join-token', given)).trim()
  if (parseToken(token) !== null) return token
  throw new UsageError(
    '--join-token does not contain a token: create one with "raftway token create"',
  )
}
