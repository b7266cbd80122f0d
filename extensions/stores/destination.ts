import type { ApplyDestination } from '#cli/commands/apply.ts'
import { SEAL_KEY_OPTION } from '#cli/start/secret-files.ts'
import { UsageError } from '#cli/command/failures.ts'
import type { PublishArguments } from './command.ts'

/** The options of `apply` that only nodes support. */
const FOR_NODES = 'kinds label access message wait rollout bake expect if-unknown detach'.split(' ')

const OPTIONS = {
  to: {
    type: 'string',
    describe:
      'with --prune: replace all definitions in a store, for gateways without nodes: etcd://HOST:PORT/PREFIX or redis://HOST:PORT/PREFIX (etcds:// or rediss:// for TLS); with a password, prefer RAFTWAY_TO, which does not show in process lists',
  },
  ...SEAL_KEY_OPTION,
  'replace-seal-key': {
    type: 'boolean',
    describe: 'with --to: write although --seal-key lacks the key that signed the set in the store',
  },
  'allow-empty': {
    type: 'boolean',
    describe: 'with --to: write although the files contain no definition, which removes all routes',
  },
  force: {
    type: 'boolean',
    describe:
      'with --to: write although the store has this set, so that gateways accept it after a restore',
  },
} as const

/** `raftway apply --to URL`. */
export const STORE_DESTINATION: ApplyDestination = {
  options: OPTIONS,
  tuning: ['seal-key', 'replace-seal-key', 'allow-empty', 'force'],
  examples: [
    [
      'raftway apply -f definitions/ --prune --to etcd://10.0.0.1:2379,10.0.0.2:2379/raftway',
      'For gateways that have this URL as --definitions',
    ],
  ],
  prepare(given) {
    const args = given as typeof given & PublishArguments // The parser has checked them.
    const { to } = args
    if (to === undefined) {
      const stray = (['replace-seal-key', 'allow-empty', 'force'] as const).find(
        (name) => args[name],
      )
      if (stray !== undefined) throw new UsageError(`--${stray} needs --to`)
      return null
    }
    if (args.prune !== true)
      throw new UsageError(
        '--to replaces all definitions in the store: add --prune to confirm that',
      )
    const forNodes = FOR_NODES.find((name) => Reflect.get(args, name) !== undefined)
    if (forNodes !== undefined)
      throw new UsageError(`--${forNodes} needs a cluster, and does not apply to a store`)
    // Loaded only here, so that other uses of `apply` start faster.
    return async (terminal) => (await import('./command.ts')).applyToStore(to, args, terminal)
  },
}
