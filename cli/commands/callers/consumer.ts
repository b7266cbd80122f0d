import { CONSUMERS } from '#shared/api/consumers.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { CONTROL_OPTION, withClient } from '../../client/client-options.ts'
import { defineCommand, type Command } from '#shared/registry/command.ts'
import { consumerSpec, createDefinition, editConsumer, readConsumer } from '../../consumers/edit.ts'
import {
  GROUPS_OPTION,
  readEnd,
  readGroups,
  readPairs,
  printSecret,
  TEAM_OPTION,
} from '../../consumers/options.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { printJson, printYaml } from '../../command/output.ts'
import { definitionTable } from '../../render/definition-table.ts'
import { reportPropagation, writeAndWait, WRITE_OPTIONS, reportWrite } from '../../propagation.ts'
import { deleteByName, listAll, SHOW_OPTIONS } from '../../definitions.ts'
import { loadImportCommand } from './consumer-import.ts'
import { findKeyUses } from '../../past-requests.ts'
import { HMAC_COMMANDS } from './hmac.ts'
import { keyTable } from './key.ts'
import { PASSWORD_COMMANDS } from './password.ts'
import { CREATE_PLAN } from './plan.ts'
import { USAGE_COMMANDS } from './usage.ts'

const NAME = { name: { describe: 'the consumer', required: true } } as const
const CREATE = defineCommand({
  usage: 'consumer create <name>',
  summary: 'Create a consumer: a person, program or partner that calls APIs',
  examples: [
    ['raftway consumer create alice --with-key', 'With a first key, printed once'],
    ['raftway consumer create ci --role deploy --expires 90d', 'With an expiry'],
  ],
  positionals: NAME,
  options: {
    plan: { type: 'list', describe: 'a plan for the consumer; may be repeated' },
    role: { type: 'list', describe: 'a role of the consumer; may be repeated' },
    ...TEAM_OPTION,
    ...GROUPS_OPTION,
    label: { type: 'list', describe: 'KEY=VALUE; may be repeated' },
    metadata: { type: 'list', describe: 'KEY=VALUE, for headers and templates; may be repeated' },
    'email-verified': { type: 'boolean', describe: 'mark its email address as verified' },
    expires: { type: 'string', describe: 'when it expires: 2030-01-31T12:00:00Z, or 90d from now' },
    description: { type: 'string', describe: 'a description of the consumer' },
    'with-key': { type: 'boolean', describe: 'create its first API key, and print it once' },
    ...WRITE_OPTIONS,
  },
  run: async (args, terminal) => {
    const { name, description, expires } = args
    const spec = {
      plans: args.plan,
      groups: readGroups(args.groups),
      roles: args.role,
      metadata: readPairs('--metadata', args.metadata),
      emailVerified: args['email-verified'] || undefined,
      expiresAt: expires === undefined ? undefined : readEnd('--expires', expires, Date.now()),
      description,
    }
    const labels = readPairs('--label', args.label)
    return withClient(args, terminal, async (client) => {
      const context = { client, terminal }
      const hasKey = args['with-key'] === true
      // Waiting for the key includes waiting for its consumer.
      const wait = { ...args, wait: args.wait === true && !hasKey }
      const consumer = await createDefinition(
        context,
        { kind: 'Consumer', name, team: args.team, labels, spec },
        wait,
      )
      const created = `Consumer/${name} created`
      if (!hasKey) {
        return reportWrite(args, terminal, consumer, created)
      }
      terminal.log(created)
      const made = await writeAndWait(context, CONSUMERS.createKey, { params: { name } }, args)
      if (args.output === 'json') printJson(terminal, { consumer, ...made })
      else printSecret(terminal, made.secret ?? '', `key ${made.key?.name} of ${name}`)
      return reportPropagation(made.rollout, terminal)
    })
  },
})

const GET = defineCommand({
  usage: 'consumer get <name>',
  summary: 'Show a consumer and its keys',
  examples: [['raftway consumer get alice -o yaml', 'In a form that can be edited and applied']],
  positionals: NAME,
  options: { ...CONTROL_OPTION, ...SHOW_OPTIONS },
  run: async (args, terminal) => {
    const found = await withClient(args, terminal, (client) => readConsumer(client, args.name))
    if (args.output === 'json') printJson(terminal, found)
    else if (args.output === 'yaml') await printYaml(terminal, [found])
    else {
      terminal.out(definitionTable('Consumer', [found]))
      const keys = consumerSpec(found).credentials?.keys ?? []
      if (keys.length === 0) return EXIT.ok
      const uses = await withClient(args, terminal, (client) => findKeyUses(client, args.name))
      terminal.out(`\n${keyTable(keys, Date.now(), uses)}`)
    }
    return EXIT.ok
  },
})

const LIST = defineCommand({
  usage: 'consumer list',
  summary: 'List consumers',
  examples: [
    ['raftway consumer list --plan gold', 'Consumers with a plan'],
    ['raftway consumer list --label team=core --enabled false', 'Disabled consumers of a team'],
  ],
  positionals: {},
  options: {
    plan: { type: 'string', describe: 'only consumers with this plan' },
    label: { type: 'list', describe: 'only with this label: KEY=VALUE, or KEY; may be repeated' },
    enabled: {
      type: 'string',
      choices: ['true', 'false'],
      describe: 'true: only enabled consumers; false: only disabled ones',
    },
    ...CONTROL_OPTION,
    ...SHOW_OPTIONS,
  },
  run: async (args, terminal) => {
    const { plan, label, enabled } = args
    const found = await withClient(args, terminal, (client) =>
      listAll(client, 'Consumer', { plan, label, enabled }),
    )
    if (args.output === 'json') printJson(terminal, found)
    else if (args.output === 'yaml') await printYaml(terminal, found.items)
    else if (found.items.length > 0) terminal.out(definitionTable('Consumer', found.items))
    else terminal.log('there is no such consumer')
    return EXIT.ok
  },
})

const DISABLE = switching(
  'disable',
  'Reject all requests from a consumer until it is enabled again',
)
const ENABLE = switching('enable', 'Accept requests from a consumer again')

const DELETE = defineCommand({
  usage: 'consumer delete <name>',
  summary: 'Delete a consumer, with all its keys',
  examples: [['raftway consumer delete alice --wait', 'Wait until every gateway rejects its keys']],
  positionals: NAME,
  options: WRITE_OPTIONS,
  run: (args, terminal) => deleteByName('Consumer', args, terminal),
})

/** `raftway consumer …`: manages who may call APIs. */
export async function loadConsumerCommands(): Promise<readonly Command[]> {
  return [
    CREATE,
    GET,
    LIST,
    DISABLE,
    ENABLE,
    DELETE,
    await loadImportCommand(),
    ...USAGE_COMMANDS,
    CREATE_PLAN,
    ...PASSWORD_COMMANDS,
    ...HMAC_COMMANDS,
  ]
}

function switching(word: 'enable' | 'disable', summary: string): Command {
  return defineCommand({
    usage: `consumer ${word} <name>`,
    summary,
    examples: [
      [`raftway consumer ${word} alice --wait`, 'Wait until every gateway has applied it'],
    ],
    positionals: NAME,
    options: WRITE_OPTIONS,
    run: async (args, terminal) => {
      const change = (spec: ConsumerSpec): ConsumerSpec => ({ ...spec, enabled: word === 'enable' })
      const written = await withClient(args, terminal, (client) =>
        editConsumer({ client, terminal }, args.name, { change, args }),
      )
      return reportWrite(args, terminal, written, `Consumer/${args.name} ${word}d`)
    },
  })
}
