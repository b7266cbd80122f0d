import { type ApiKey, CONSUMERS } from '#shared/api/consumers.ts'
import { CONTROL_OPTION, withClient } from '../../client/client-options.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { keyState, keyText } from '../../consumers/keys.ts'
import { readEnd, readSeconds, printSecret } from '../../consumers/options.ts'
import { findKeyUses } from '../../past-requests.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { printJson, OUTPUT_OPTION } from '../../command/output.ts'
import { renderTable } from '../../render/table.ts'
import { reportPropagation, writeOnce, WRITE_OPTIONS, reportWrite } from '../../propagation.ts'

const CONSUMER = { consumer: { describe: 'whose key', required: true } } as const
const KEY = { ...CONSUMER, key: { describe: 'its name', required: true } } as const
const END_OPTIONS = {
  ttl: { type: 'string', describe: 'how long it is valid: 90d, 12h, 30m; default forever' },
  expires: { type: 'string', describe: 'when it expires: 2030-01-31T12:00:00Z' },
} as const

const CREATE = defineCommand({
  usage: 'key create <consumer>',
  summary: 'Create an API key, and print it once',
  examples: [
    [
      'raftway key create alice --wait > alice.key',
      'Prints only the key on stdout, once every gateway accepts it',
    ],
    ['raftway key create alice --apis orders', 'A key that only the API orders accepts'],
    ['raftway key create alice --name ci --ttl 90d', 'With a name and an expiry'],
  ],
  positionals: CONSUMER,
  options: {
    name: { type: 'string', describe: 'unique among the keys of the consumer; default key-1 …' },
    apis: {
      type: 'string',
      describe:
        'the only APIs that accept it, separated by commas; default all that the consumer may call',
    },
    ...END_OPTIONS,
    ...WRITE_OPTIONS,
  },
  run: async (args, terminal) => {
    const apis = args.apis?.split(',').map((name) => name.trim())
    const body = { name: args.name, ...(apis && { apis }), ...parseExpiry(args) }
    const made = await writeOnce(args, terminal, CONSUMERS.createKey, {
      params: { name: args.consumer },
      body,
    })
    if (args.output === 'json') printJson(terminal, made)
    else printSecret(terminal, made.secret ?? '', `key ${made.key?.name} of ${args.consumer}`)
    return reportPropagation(made.rollout, terminal)
  },
})

const ROTATE = defineCommand({
  usage: 'key rotate <consumer> <key>',
  summary: 'Replace a key; the old one stays valid for a grace period',
  examples: [
    ['raftway key rotate alice key-1', 'The old key expires in a day'],
    ['raftway key rotate alice key-1 --overlap 0 --wait', 'The old key expires immediately'],
  ],
  positionals: KEY,
  options: {
    overlap: {
      type: 'string',
      default: '1d',
      describe: 'how long the old key stays valid; 0: not at all',
    },
    name: { type: 'string', describe: 'name of the new key; default: the old name with a number' },
    ...END_OPTIONS,
    ...WRITE_OPTIONS,
  },
  run: async (args, terminal) => {
    const overlapSeconds = readSeconds('--overlap', args.overlap)
    const body = { name: args.name, overlapSeconds, ...parseExpiry(args) }
    const made = await writeOnce(args, terminal, CONSUMERS.rotateKey, {
      params: { name: args.consumer, key: args.key },
      body,
    })
    if (args.output === 'json') printJson(terminal, made)
    else {
      printSecret(terminal, made.secret ?? '', `key ${made.key?.name} of ${args.consumer}`)
      terminal.log(`key ${args.key} ends ${made.previous?.expiresAt ?? 'by itself'}`)
    }
    return reportPropagation(made.rollout, terminal)
  },
})

const REVOKE = defineCommand({
  usage: 'key revoke <consumer> <key>',
  summary: 'Revoke a key',
  examples: [['raftway key revoke alice key-1 --wait', 'Wait until every gateway rejects it']],
  positionals: KEY,
  options: WRITE_OPTIONS,
  run: async (args, terminal) => {
    const response = await writeOnce(args, terminal, CONSUMERS.revokeKey, {
      params: { name: args.consumer, key: args.key },
    })
    return reportWrite(args, terminal, response, `key ${args.key} of ${args.consumer} revoked`)
  },
})

const LIST = defineCommand({
  usage: 'key list <consumer>',
  summary: 'List the keys of a consumer, and whether they still work',
  examples: [
    ['raftway key list alice', 'Shows the first and last characters, never the whole key'],
  ],
  positionals: CONSUMER,
  options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
  run: async (args, terminal) => {
    const [found, uses] = await withClient(
      args,
      terminal,
      async (client) =>
        [
          await client.call(CONSUMERS.listKeys, { params: { name: args.consumer } }),
          await findKeyUses(client, args.consumer),
        ] as const,
    )
    const items = found.items.map((key) => ({
      ...key,
      ...(uses && { lastUsedAt: uses.get(key.name) ?? null }),
    }))
    if (args.output === 'json') printJson(terminal, { ...found, items })
    else if (items.length > 0) terminal.out(keyTable(items, Date.now(), uses))
    else terminal.log(`${args.consumer} has no key`)
    return EXIT.ok
  },
})

/** `raftway key …`: manages API keys. */
export const KEY_COMMANDS = [CREATE, ROTATE, REVOKE, LIST]

/** Prints keys for humans, without hashes. `uses`: when each was last used, if that is known. */
export function keyTable(
  keys: readonly ApiKey[],
  nowMs: number,
  uses: ReadonlyMap<string, string> | null,
): string {
  const hasApis = keys.some(({ apis }) => apis !== undefined)
  return renderTable(
    [
      'NAME',
      'KEY',
      'STATE',
      'CREATED',
      'EXPIRES',
      ...(uses === null ? [] : ['LAST USED']),
      ...(hasApis ? ['APIS'] : []),
    ],
    keys.map((key) => [
      key.name,
      keyText(key),
      keyState(key, nowMs),
      key.createdAt ?? '',
      key.expiresAt ?? 'never',
      ...(uses === null ? [] : [uses.get(key.name) ?? 'no record']),
      ...(hasApis ? [key.apis?.join(',') ?? 'all'] : []),
    ]),
  )
}

function parseExpiry(args: {
  readonly ttl: string | undefined
  readonly expires: string | undefined
}): {
  readonly ttlSeconds?: number
  readonly expiresAt?: string
} {
  return {
    ...(args.ttl === undefined ? {} : { ttlSeconds: readSeconds('--ttl', args.ttl) }),
    ...(args.expires === undefined
      ? {}
      : { expiresAt: readEnd('--expires', args.expires, Date.now()) }),
  }
}
