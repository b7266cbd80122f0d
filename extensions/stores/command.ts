import { loadDefinitions, loadVariables, requireFiles } from '#cli/documents/load-definitions.ts'
import { readSealKeyOption, SEAL_KEY_OPTION } from '#cli/start/secret-files.ts'
import type { ApplyDestination } from '#cli/commands/apply.ts'
import type { ArgumentsOf, Terminal } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { CommandFailure, UsageError } from '#shared/command/failures.ts'
import { countWords, printJson } from '#shared/command/output.ts'
import { Invalid } from '#shared/process/options.ts'
import type { Head } from './generation.ts'
import type { PublishResult } from './publish.ts'
import { StoreRefusal } from './store.ts'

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
    const args = given as typeof given & ArgumentsOf<typeof OPTIONS> // The parser has checked them.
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
    const forNodes = (
      [
        'kinds',
        'label',
        'access',
        'message',
        'wait',
        'rollout',
        'bake',
        'expect',
        'if-unknown',
        'detach',
      ] as const
    ).find((name) => args[name] !== undefined)
    if (forNodes !== undefined)
      throw new UsageError(`--${forNodes} needs a cluster, and does not apply to a store`)
    return async (terminal) => {
      // Loaded only here, so that other uses of `apply` start faster.
      const [{ prepareSet }, { openStore }, { publish }] = await Promise.all([
        import('./definition-set.ts'),
        import('./open-store.ts'),
        import('./publish.ts'),
      ])
      const keys = await readSealKeyOption(args['seal-key'], terminal.env)
      const store = await openStore(to)
      if (store instanceof Invalid) throw new UsageError(`--to: ${store.reason}`)
      try {
        const own = (await loadVariables(args, terminal.env)).get('RAFTWAY_TO')
        if (own === undefined && args.environment !== undefined)
          throw new UsageError(
            `the environment "${args.environment}" has no store: add the line RAFTWAY_TO=${store.url} to its file`,
          )
        const expected = own === undefined ? store : await openStore(own)
        if (expected instanceof Invalid)
          throw new UsageError(`RAFTWAY_TO in the variables: ${expected.reason}`)
        if (expected.url !== store.url)
          throw new CommandFailure(
            EXIT.conflict,
            `these variables are for ${expected.url}, not for ${store.url}; nothing was sent`,
          )
        const loaded = await loadDefinitions(requireFiles(args.file), terminal, args)
        if (loaded.length === 0 && args['allow-empty'] !== true)
          throw new UsageError(
            `no definition in ${args.file?.join(', ')}: add --allow-empty to remove all routes`,
          )
        const lines = prepareSet(loaded, keys)
        const isDryRun = args['dry-run'] === true
        const check = (current: Head | null): void => {
          checkRevision(current, args['if-revision'])
          if (args['replace-seal-key'] !== true) checkSealKey(current, keys)
        }
        const report = (message: string): void => terminal.log(message)
        const published = await publish(store, {
          lines,
          keys,
          isForced: args.force === true,
          isDryRun,
          check,
          log: report,
        })
        const { revision, results } = published
        if (args.output === 'json') printJson(terminal, { revision, dryRun: isDryRun, results })
        else printReport(terminal, published, { isDryRun })
        return EXIT.ok
      } catch (error) {
        if (!(error instanceof StoreRefusal)) throw error
        const message = `${store.url}: ${error.message}`
        throw new CommandFailure(error.isDenied ? EXIT.denied : EXIT.error, message, error)
      } finally {
        await store.close()
      }
    }
  },
}

function checkRevision(current: Head | null, wanted: number | undefined): void {
  const revision = current?.revision ?? 0
  if (wanted === undefined || wanted === revision) return
  const message = `the store is at revision ${revision}, not ${wanted}; nothing was changed`
  throw new CommandFailure(EXIT.conflict, message)
}

/** Gateways have the key of the current generation. With the wrong key file, they would refuse the new one. */
function checkSealKey(current: Head | null, keys: readonly { readonly id: string }[]): void {
  const keyId = current?.sealKeyId ?? null
  if (keyId === null || keys.some(({ id }) => id === keyId)) return
  throw new CommandFailure(
    EXIT.conflict,
    `the set in the store is signed with key ${keyId}, which --seal-key does not have; nothing was changed. ` +
      'Use the key file of the gateways, or add --replace-seal-key if they already have the new key',
  )
}

function printReport(
  terminal: Terminal,
  { revision, isChanged, results }: PublishResult,
  { isDryRun }: { readonly isDryRun: boolean },
): void {
  for (const { kind, name, change } of results) {
    if (change !== 'unchanged')
      terminal.out(`${kind}/${name} ${change}${isDryRun ? ' (dry run)' : ''}\n`)
  }
  const counts = countWords(results.map(({ change }) => change)) || 'no definitions'
  if (!isChanged) terminal.log(`nothing to do: ${counts}, revision ${revision}`)
  else if (isDryRun) terminal.log(`dry run: ${counts}; nothing was changed`)
  else terminal.log(`${counts}, revision ${revision}`)
}
