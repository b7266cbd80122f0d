import type { ArgumentsOf, OptionSpecs } from '../command.ts'
import { readDuration } from './option-values.ts'
import { access, readFile } from 'node:fs/promises'
import { describeError } from '../../shared/errors.ts'
import { parseToken } from '../../shared/callers/token-text.ts'
import { UsageError } from '../failures.ts'

/** Options for TLS, and for joining a cluster. */
export const TLS_OPTIONS = {
  tls: {
    type: 'string',
    choices: ['on', 'off'],
    describe:
      'mutual TLS between nodes, and https for the API; default on, but off if only this machine can connect. With --auth on, nodes always use TLS between each other',
  },
  'join-token': {
    type: 'string',
    describe: 'token to join the cluster, or @FILE: a founding token, or a token of role node',
  },
  'api-cert': {
    type: 'string',
    describe:
      'PEM file with a certificate for the API; default: one of the cluster authority, and a self-signed one for browsers',
  },
  'api-key': {
    type: 'string',
    describe:
      'PEM file with the key of that certificate; both are read again when they change, and on SIGHUP',
  },
  'cert-lifetime': {
    type: 'string',
    describe:
      'lifetime of certificates that this node issues, default 30d; they are renewed after two thirds of it',
  },
} as const satisfies OptionSpecs

/** The arguments from `TLS_OPTIONS`. */
type TlsArguments = ArgumentsOf<typeof TLS_OPTIONS> & { readonly 'data-dir': string }

/** Converts the arguments to options of a node. Throws UsageError, which never quotes a token. */
export async function readTlsOptions(args: TlsArguments): Promise<{
  readonly tls: 'on' | 'off' | null
  readonly joinToken: string | null
  readonly apiCert: string | null
  readonly apiKey: string | null
  readonly certLifetimeMs?: number
}> {
  const lifetime = args['cert-lifetime']
  return {
    tls: args.tls ?? null,
    joinToken: await readJoinToken(args['join-token'], args['data-dir']),
    apiCert: args['api-cert'] ?? null,
    apiKey: args['api-key'] ?? null,
    ...(lifetime === undefined
      ? {}
      : { certLifetimeMs: readDuration('--cert-lifetime', lifetime) }),
  }
}

/**
 * Reads `--join-token`, which is a token or `@FILE`. Returns null if it is missing.
 *
 * Also returns null if the file is gone and the node already belongs to a cluster. Founding tokens should be deleted
 * after use, and the same command line must still start the node. Throws UsageError, which never quotes the token.
 */
async function readJoinToken(given: string | undefined, dataDir: string): Promise<string | null> {
  if (given === undefined) return null
  const file = given.startsWith('@') ? given.slice(1) : null
  if (file !== null && !(await exists(file)) && (await isMember(dataDir))) return null
  const text = file === null ? given : await textOf(file)
  if (parseToken(text.trim()) !== null) return text.trim()
  throw new UsageError('--join-token holds no token: one comes from "raftway token create"')
}

async function textOf(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8')
  } catch (error) {
    throw new UsageError(`the file of --join-token cannot be read: ${describeError(error)}`)
  }
}

async function isMember(dataDir: string): Promise<boolean> {
  // Loaded on demand, because few commands need it.
  const { readMemberCard } = await import('../../control-plane/cluster/member-card.ts')
  return (await readMemberCard(dataDir)) !== null
}

function exists(file: string): Promise<boolean> {
  return access(file).then(
    () => true,
    () => false,
  )
}
