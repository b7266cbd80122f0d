import { FILE_OPTION, loadDefinitions, requireFiles } from '#cli/documents/load-definitions.ts'
import { readSealKeyOption, SEAL_KEY_OPTION } from '#cli/start/secret-files.ts'
import { defineCommand, type Terminal } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { CommandFailure, UsageError } from '#shared/command/failures.ts'
import { countWords, OUTPUT_OPTION, printJson } from '#shared/command/output.ts'
import { Invalid } from '#shared/process/options.ts'
import { prepareSet } from './definition-set.ts'
import type { Head } from './generation.ts'
import { openStore } from './open-store.ts'
import { publish, type PublishResult } from './publish.ts'
import { StoreRefusal } from './store.ts'

/** `raftway publish`. */
export const COMMANDS = [
  defineCommand({
    usage: 'publish',
    section: 'Definitions',
    summary: 'Replace all definitions in etcd or Redis, for gateways without nodes',
    examples: [
      [
        'raftway publish -f definitions/ --to etcd://10.0.0.1:2379,10.0.0.2:2379/raftway',
        'For gateways that have this URL as --definitions',
      ],
      [
        'raftway publish -f definitions/ --to redis://10.0.0.1:6379/raftway --seal-key seal.key --dry-run',
        'Preview the changes, including those of secrets',
      ],
    ],
    positionals: {},
    options: {
      ...FILE_OPTION,
      to: {
        type: 'string',
        describe:
          'etcd://HOST:PORT/PREFIX or redis://HOST:PORT/PREFIX (etcds:// or rediss:// for TLS); with a password, prefer RAFTWAY_TO, which does not show in process lists',
      },
      ...SEAL_KEY_OPTION,
      'replace-seal-key': {
        type: 'boolean',
        describe: 'publish although --seal-key lacks the key that signed the set in the store',
      },
      'allow-empty': {
        type: 'boolean',
        describe: 'publish although the files contain no definition, which removes all routes',
      },
      force: {
        type: 'boolean',
        describe:
          'publish although the store has this set, so that gateways accept it after a restore',
      },
      'dry-run': { type: 'boolean', describe: 'check everything and print what would change' },
      'if-revision': {
        type: 'number',
        describe: 'write only if the store is still at this revision, else exit 4',
      },
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      if (args.to === undefined)
        throw new UsageError('specify a store, such as --to etcd://127.0.0.1:2379/raftway')
      const keys = await readSealKeyOption(args['seal-key'], terminal.env)
      const store = await openStore(args.to)
      if (store instanceof Invalid) throw new UsageError(`--to: ${store.reason}`)
      try {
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
    },
  }),
]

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
