import { catalog } from '#shared/registry/catalog.ts'
import { listCustomExtensions, registered } from '#shared/registry/registry.ts'
import type { Command } from '#shared/registry/command.ts'
import { RaftwayError } from '#shared/base/errors.ts'

type Family = () => Promise<readonly Command[]>

/** The commands of the core, by their first words. Each family loads on demand, so a gateway does not carry the code of `raftway diff`. */
const FAMILIES: Readonly<Record<string, Family>> = {
  dev: async () => (await import('../commands/dev.ts')).DEV_COMMANDS,
  proxy: async () => (await import('../commands/proxy.ts')).PROXY_COMMANDS,
  server: async () => (await import('../commands/server.ts')).loadServerCommands(),
  'server health': async () => [(await import('../commands/health.ts')).SERVER_HEALTH],
  gateway: async () => (await import('../commands/gateway.ts')).loadGatewayCommands(),
  'gateway health': async () => [(await import('../commands/health.ts')).GATEWAY_HEALTH],
  'gateway confirm': async () => [(await import('../commands/gateway-confirm.ts')).CONFIRM],
  'gateway forget': async () => [(await import('../commands/gateway-forget.ts')).FORGET],
  init: async () => (await import('../commands/init.ts')).INIT_COMMANDS,
  apply: async () => (await import('../commands/apply.ts')).loadApplyCommands(),
  get: async () => (await import('../commands/get.ts')).GET_COMMANDS,
  describe: async () => (await import('../commands/describe.ts')).DESCRIBE_COMMANDS,
  edit: async () => (await import('../commands/edit.ts')).EDIT_COMMANDS,
  delete: async () => (await import('../commands/delete.ts')).DELETE_COMMANDS,
  validate: async () => (await import('../commands/validate.ts')).VALIDATE_COMMANDS,
  schema: async () => (await import('../commands/schema.ts')).SCHEMA_COMMANDS,
  diff: async () => (await import('../commands/diff.ts')).loadDiffCommands(),
  history: async () => (await import('../commands/history.ts')).HISTORY_COMMANDS,
  rollout: async () => (await import('../commands/rollout.ts')).ROLLOUT_COMMANDS,
  revert: async () => (await import('../commands/history.ts')).REVERT_COMMANDS,
  explain: async () => (await import('../commands/explain.ts')).EXPLAIN_COMMANDS,
  consumer: async () => (await import('../commands/callers/consumer.ts')).loadConsumerCommands(),
  key: async () => (await import('../commands/callers/key.ts')).KEY_COMMANDS,
  cluster: async () => (await import('../commands/cluster.ts')).CLUSTER_COMMANDS,
  'cluster rotate': async () => [(await import('../commands/seal-key.ts')).ROTATE_SEAL_KEY],
  backup: async () => (await import('../commands/backup.ts')).BACKUP_COMMANDS,
  token: async () => (await import('../commands/token.ts')).TOKEN_COMMANDS,
  doctor: async () => (await import('../commands/doctor.ts')).DOCTOR_COMMANDS,
  login: async () => (await import('../commands/context.ts')).LOGIN_COMMANDS,
  context: async () => (await import('../commands/context.ts')).CONTEXT_COMMANDS,
  version: async () => (await import('../commands/version.ts')).VERSION_COMMANDS,
  completion: async () => (await import('../commands/completion.ts')).COMPLETION_COMMANDS,
}

/** The first words of commands, by their heading in `raftway --help`. */
export const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  Run: ['dev', 'server', 'gateway', 'proxy'],
  Definitions: ['apply', 'get', 'describe', 'edit', 'delete'],
  Files: ['init', 'validate', 'schema', 'diff'],
  Changes: ['history', 'revert', 'rollout'],
  Consumers: ['consumer', 'key'],
  Troubleshooting: ['doctor', 'explain'],
  Cluster: ['cluster', 'backup', 'token', 'login', 'context'],
}

/** Descriptions of the words that only group subcommands. */
const GROUPS: Readonly<Record<string, string>> = {
  server: 'Run and check a control-plane node',
  gateway: 'Run, reload and check a gateway',
  rollout: 'Follow, promote and abort rollouts',
  consumer: 'Manage who may call APIs, with their plans and passwords',
  'consumer password': 'Set and revoke passwords of consumers',
  'consumer hmac': 'Create and revoke secrets for signing requests',
  'consumer plan': 'Create plans, which say what consumers may do',
  key: 'Create, rotate and revoke API keys',
  cluster: 'Show and change the control plane',
  'cluster rotate': 'Replace a key or a certificate',
  token: 'Manage who may call the admin API',
  backup: 'Save, inspect and restore backups',
  context: 'Switch between clusters',
}

/** Returns the descriptions of the words that only group some of these commands. */
export function describeGroups(commands: readonly Command[]): Readonly<Record<string, string>> {
  const own = commands.flatMap(({ group, path }) =>
    group === undefined ? [] : [[path.split(' ')[0], group]],
  )
  return { ...GROUPS, ...Object.fromEntries(own) }
}

/** Loads the commands that a line with these first words may need: its own family, those with its first word, or all. */
export async function loadCommands(first?: string, second?: string): Promise<readonly Command[]> {
  const families = listFamilies()
  const load = async (isWanted: (words: string) => boolean): Promise<readonly Command[]> =>
    (
      await Promise.all(families.flatMap(([words, family]) => (isWanted(words) ? family() : [])))
    ).flat()
  const start = `${first} ${second}`
  const near = await load((words) => words === first || words === start)
  if (near.some(({ path }) => `${path} `.startsWith(`${start} `))) return near
  const siblings = await load((words) => words.split(' ')[0] === first)
  return siblings.length > 0 ? siblings : await load(() => true)
}

/** Returns the families of the core, the extensions and the plugins. Throws PLUGIN_UNUSABLE if an operator's extension repeats one. */
function listFamilies(): readonly (readonly [words: string, family: Family])[] {
  const custom = listCustomExtensions()
  const builtIn = registered().extensions.filter(
    ({ name }) => !custom.some((each) => each.name === name),
  )
  const families = [
    ...Object.entries(FAMILIES),
    ...[...builtIn, ...catalog().plugins.values()].flatMap(({ commands = {} }) =>
      Object.entries(commands),
    ),
  ]
  for (const { name, commands = {} } of custom) {
    for (const [word, family] of Object.entries(commands)) {
      if (families.some(([words]) => words === word)) {
        const detail = `--plugins: the extension "${name}" is invalid: commands.${word}: there is already such a command: rename yours`
        throw new RaftwayError('PLUGIN_UNUSABLE', detail)
      }
      families.push([word, family])
    }
  }
  return families
}

/** Every command, and the descriptions of words that only group subcommands (`cluster`). */
export type CommandTree = {
  readonly commands: readonly Command[]
  readonly groups: Readonly<Record<string, string>>
  readonly version: string
}

/** Returns the command at the start of `argv`, if any. */
export function findCommand(argv: readonly string[], tree: CommandTree): Command | undefined {
  const paths = listPaths(argv)
  return paths.flatMap((each) => tree.commands.find(({ path }) => path === each) ?? [])[0]
}

/** Returns the command or the group at the start of `argv`, whichever is longer. Empty if there is neither. */
export function helpPath(argv: readonly string[], tree: CommandTree): string {
  const isKnown = (start: string): boolean =>
    tree.commands.some(({ path }) => `${path} `.startsWith(`${start} `))
  return listPaths(argv).find(isKnown) ?? ''
}

/** Returns the words that may follow a group, or `raftway` if it is empty, without repeats. */
export function listSubcommands(
  { commands }: Pick<CommandTree, 'commands'>,
  group: string,
): readonly string[] {
  const start = group === '' ? '' : `${group} `
  const inside = commands.filter(({ path }) => path.startsWith(start))
  return [...new Set(inside.map(({ path }) => path.slice(start.length).split(' ')[0] ?? ''))]
}

/** Returns the beginnings of a line, longest first. */
function listPaths(argv: readonly string[]): readonly string[] {
  const words = argv.filter((word) => !word.startsWith('-'))
  return words.map((_, at) => words.slice(0, at + 1).join(' ')).toReversed()
}
