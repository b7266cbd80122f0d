import { CONSUMERS } from '#shared/api/consumers.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { printSecret } from '../../consumers/options.ts'
import { printJson } from '../../command/output.ts'
import { reportPropagation, writeOnce, WRITE_OPTIONS, reportWrite } from '../../propagation.ts'

const CONSUMER = { consumer: { describe: 'the consumer that signs', required: true } } as const

const CREATE = defineCommand({
  usage: 'consumer hmac create <consumer>',
  summary: 'Create a secret for signing requests, and print it once',
  examples: [
    [
      'raftway consumer hmac create alice --wait > alice.secret',
      'Prints only the secret on stdout',
    ],
    ['raftway consumer hmac create ci --key-id ci-1', 'Signatures use keyId="ci-1"'],
  ],
  positionals: CONSUMER,
  options: {
    'key-id': {
      type: 'string',
      describe: 'id that identifies the secret in signatures; default: generated',
    },
    ...WRITE_OPTIONS,
  },
  run: async (args, terminal) => {
    const input = { params: { name: args.consumer }, body: { keyId: args['key-id'] } }
    const made = await writeOnce(args, terminal, CONSUMERS.createHmacSecret, input)
    if (args.output === 'json') printJson(terminal, made)
    else printSecret(terminal, made.secret ?? '', `secret for keyId ${made.hmac.keyId}`)
    return reportPropagation(made.rollout, terminal)
  },
})

const REVOKE = defineCommand({
  usage: 'consumer hmac revoke <consumer> <key-id>',
  summary: 'Revoke a secret for signing requests',
  examples: [
    ['raftway consumer hmac revoke ci ci-1 --wait', 'Wait until every gateway rejects it'],
  ],
  positionals: { ...CONSUMER, 'key-id': { describe: 'id of the secret', required: true } },
  options: WRITE_OPTIONS,
  run: async (args, terminal) => {
    const params = { name: args.consumer, keyId: args['key-id'] }
    const response = await writeOnce(args, terminal, CONSUMERS.revokeHmacSecret, { params })
    return reportWrite(
      args,
      terminal,
      response,
      `secret ${args['key-id']} of ${args.consumer} revoked`,
    )
  },
})

/** `raftway consumer hmac …`: manages secrets for signing requests. */
export const HMAC_COMMANDS = [CREATE, REVOKE]
