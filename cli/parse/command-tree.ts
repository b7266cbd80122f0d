import { catalog } from '#shared/plugins/catalog.ts'
import { listCustomExtensions, registered } from '#shared/registry.ts'
import type { Command } from '#shared/command/command.ts'
import { RaftwayError } from '#shared/errors.ts'

type Family = () => Promise<readonly Command[]>

/**
 * Groups of commands by first word. Each group loads on demand, so a gateway does not carry
 * the code of `raftway diff`.
 */
const FAMILIES: Readonly<Record<string, Family>> = {
  dev: async () => (await import('../commands/dev.ts')).DEV_COMMANDS,
  proxy: async () => (await import('../commands/proxy.ts')).PROXY_COMMANDS,
  server: async () => (await import('../commands/server.ts')).SERVER_COMMANDS,
  gateway: async () => (await import('../commands/gateway.ts')).GATEWAY_COMMANDS,
  init: async () => (await import('../commands/init.ts')).INIT_COMMANDS,
  apply: async () => (await import('../commands/apply.ts')).APPLY_COMMANDS,
  get: async () => (await import('../commands/definitions.ts')).GET_COMMANDS,
  edit: async () => (await import('../commands/edit.ts')).EDIT_COMMANDS,
  delete: async () => (await import('../commands/definitions.ts')).DELETE_COMMANDS,
  export: async () => (await import('../commands/definitions.ts')).EXPORT_COMMANDS,
  validate: async () => (await import('../commands/validate.ts')).VALIDATE_COMMANDS,
  schema: async () => (await import('../commands/schema.ts')).SCHEMA_COMMANDS,
  diff: async () => (await import('../commands/diff.ts')).DIFF_COMMANDS,
  history: async () => (await import('../commands/history.ts')).HISTORY_COMMANDS,
  rollback: async () => (await import('../commands/history.ts')).ROLLBACK_COMMANDS,
  rollout: async () => (await import('../commands/rollout.ts')).ROLLOUT_COMMANDS,
  revert: async () => (await import('../commands/history.ts')).REVERT_COMMANDS,
  explain: async () => (await import('../commands/explain.ts')).EXPLAIN_COMMANDS,
  consumer: async () => (await import('../commands/callers/consumer.ts')).CONSUMER_COMMANDS,
  key: async () => (await import('../commands/callers/key.ts')).KEY_COMMANDS,
  password: async () => (await import('../commands/callers/password.ts')).PASSWORD_COMMANDS,
  hmac: async () => (await import('../commands/callers/hmac.ts')).HMAC_COMMANDS,
  plan: async () => (await import('../commands/callers/plan.ts')).PLAN_COMMANDS,
  usage: async () => (await import('../commands/callers/usage.ts')).USAGE_COMMANDS,
  cluster: async () => (await import('../commands/cluster.ts')).CLUSTER_COMMANDS,
  snapshot: async () => (await import('../commands/snapshot.ts')).SNAPSHOT_COMMANDS,
  token: async () => (await import('../commands/token.ts')).TOKEN_COMMANDS,
  secret: async () => (await import('../commands/secret.ts')).SECRET_COMMANDS,
  gateways: async () => (await import('../commands/gateways.ts')).GATEWAYS_COMMANDS,
  targets: async () => (await import('../commands/targets.ts')).TARGETS_COMMANDS,
  doctor: async () => (await import('../commands/doctor.ts')).DOCTOR_COMMANDS,
  health: async () => (await import('../commands/health.ts')).HEALTH_COMMANDS,
  watch: async () => (await import('../commands/watch.ts')).WATCH_COMMANDS,
  ...Object.fromEntries(
    registered().extensions.flatMap(({ commands = {} }) => Object.entries(commands)),
  ),
  login: async () => (await import('../commands/context.ts')).LOGIN_COMMANDS,
  context: async () => (await import('../commands/context.ts')).CONTEXT_COMMANDS,
  version: async () => (await import('../commands/version.ts')).VERSION_COMMANDS,
  completion: async () => (await import('../commands/completion.ts')).COMPLETION_COMMANDS,
}

/** The first words of commands, by their heading in `raftway --help`. */
export const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  Run: ['dev', 'proxy', 'server', 'gateway'],
  Connect: ['login', 'context'],
  Definitions: ['apply', 'get', 'edit', 'delete', 'export', 'validate', 'schema', 'init'],
  Changes: ['diff', 'history', 'watch', 'rollout', 'rollback', 'revert'],
  Consumers: ['consumer', 'key', 'password', 'hmac', 'plan', 'usage'],
  Traffic: ['explain', 'targets'],
  Cluster: ['cluster', 'gateways', 'doctor', 'health', 'token', 'secret', 'snapshot'],
}

/** Descriptions of the words that only group subcommands. */
const GROUPS: Readonly<Record<string, string>> = {
  server: 'Run a control-plane node',
  gateway: 'Run a gateway',
  rollout: 'Follow, promote and abort rollouts',
  consumer: 'Manage who may call APIs',
  key: 'Create, rotate and revoke API keys',
  password: 'Set and revoke passwords of consumers',
  hmac: 'Create and revoke secrets for signing requests',
  plan: 'Manage what consumers may do',
  cluster: 'Show and change the control plane',
  token: 'Manage who may call the API',
  secret: 'Manage the encryption of secrets',
  snapshot: 'Back up, check and restore',
  context: 'Switch between clusters',
}

/** Returns the descriptions of the words that only group some of these commands. */
export function describeGroups(commands: readonly Command[]): Readonly<Record<string, string>> {
  const own = commands.flatMap(({ group, path }) =>
    group === undefined ? [] : [[path.split(' ')[0], group]],
  )
  return { ...GROUPS, ...Object.fromEntries(own) }
}

/** Loads the commands that `firstWord` may belong to: one group, or all groups if the word is unknown. */
export async function loadCommands(firstWord: string | undefined): Promise<readonly Command[]> {
  const families = listFamilies()
  const family = families.get(firstWord ?? '')
  if (family !== undefined) return await family()
  const ofPlugin = catalog().plugins.get(firstWord ?? '')?.commands
  if (ofPlugin !== undefined) return await ofPlugin()
  const all = [
    ...families.values(),
    ...[...catalog().plugins.values()].flatMap(({ commands }) => commands ?? []),
  ]
  return (await Promise.all(all.map((load) => load()))).flat()
}

/** Returns the built-in families, and those of the operator's extensions. Throws PLUGIN_UNUSABLE if two have the same word. */
function listFamilies(): ReadonlyMap<string, Family> {
  const families = new Map(Object.entries(FAMILIES))
  for (const { name, commands = {} } of listCustomExtensions()) {
    for (const [word, family] of Object.entries(commands)) {
      if (families.has(word) || catalog().plugins.get(word)?.commands !== undefined) {
        const detail = `--plugins: the extension "${name}" is invalid: commands.${word}: there is already such a command: rename yours`
        throw new RaftwayError('PLUGIN_UNUSABLE', detail)
      }
      families.set(word, family)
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
  const words = argv.filter((word) => !word.startsWith('-'))
  const isAt = (depth: number) => (command: Command) =>
    command.path === words.slice(0, depth).join(' ')
  return tree.commands.find(isAt(2)) ?? tree.commands.find(isAt(1))
}

/** Returns the words to put before `--help` in an error message: a command, a group, or nothing. */
export function helpPath(argv: readonly string[], tree: CommandTree): string {
  const [first = ''] = argv
  return findCommand(argv, tree)?.path ?? (Object.hasOwn(tree.groups, first) ? first : '')
}
