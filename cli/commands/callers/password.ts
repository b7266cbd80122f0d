import { PASSWORD_CHARS_MAX, CONSUMERS } from '#shared/api/consumers.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { printSecret } from '../../consumers/options.ts'
import { UsageError } from '../../command/failures.ts'
import { printJson } from '../../command/output.ts'
import { reportPropagation, writeOnce, WRITE_OPTIONS, reportWrite } from '../../propagation.ts'

const CONSUMER = { consumer: { describe: 'whose password', required: true } } as const

const SET = defineCommand({
  usage: 'consumer password set <consumer>',
  summary: 'Set a password for basic-auth: typed, from standard input, or generated',
  examples: [
    [
      'raftway consumer password set alice --wait',
      'Prompts for it; the cluster stores an argon2id hash',
    ],
    ['raftway consumer password set alice < password.txt', 'The first and only line of a file'],
    [
      'raftway consumer password set ci --generate > ci.password',
      'Generates one, and prints it once',
    ],
  ],
  positionals: CONSUMER,
  options: {
    username: { type: 'string', describe: 'user name; default: the name of the consumer' },
    generate: { type: 'boolean', describe: 'generate a password, and print it' },
    ...WRITE_OPTIONS,
  },
  run: async (args, terminal) => {
    const { consumer, username = consumer } = args
    const given = args.generate === true ? {} : { password: await readPassword(terminal) }
    const input = { params: { name: consumer }, body: { username, ...given } }
    const made = await writeOnce(args, terminal, CONSUMERS.setPassword, input)
    if (args.output === 'json') printJson(terminal, made)
    else if (made.password === undefined) terminal.log(`password of ${username} set`)
    else printSecret(terminal, made.password, `password of ${username}`)
    return reportPropagation(made.rollout, terminal)
  },
})

const REVOKE = defineCommand({
  usage: 'consumer password revoke <consumer> <username>',
  summary: 'Revoke a user name and its password',
  examples: [
    ['raftway consumer password revoke alice alice --wait', 'Wait until every gateway rejects it'],
  ],
  positionals: { ...CONSUMER, username: { describe: 'of basic-auth', required: true } },
  options: WRITE_OPTIONS,
  run: async (args, terminal) => {
    const params = { name: args.consumer, username: args.username }
    const response = await writeOnce(args, terminal, CONSUMERS.revokePassword, { params })
    return reportWrite(args, terminal, response, `password of ${args.username} revoked`)
  },
})

/**
 * `raftway consumer password …`: manages passwords. They are never arguments, because other users of the machine can read those.
 */
export const PASSWORD_COMMANDS = [SET, REVOKE]

async function readPassword(terminal: Terminal): Promise<string> {
  const typed = await terminal.promptSecret('Password: ')
  if (typed !== null) {
    if ((await terminal.promptSecret('Again: ')) === typed) return typed
    throw new UsageError('the two passwords differ; nothing was changed')
  }
  let text = ''
  for await (const piece of terminal.stdin) {
    text += piece.toString()
    if (text.length > PASSWORD_CHARS_MAX + 2) break
  }
  const password = text.replace(/\r?\n$/, '')
  if (password === '') throw new UsageError('standard input contains no password')
  if (/[\r\n]/.test(password)) throw new UsageError('a password must be a single line')
  return password
}
