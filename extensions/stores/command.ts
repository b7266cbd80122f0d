import {
  loadDefinitions,
  loadVariables,
  requireFiles,
  type FileArguments,
} from '#cli/documents/load-definitions.ts'
import { readSealKeyOption } from '#cli/start/secret-files.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '#cli/command/failures.ts'
import { countWords, printJson } from '#cli/command/output.ts'
import { Invalid } from '#shared/process/options.ts'
import { prepareSet } from './definition-set.ts'
import type { Head } from './generation.ts'
import { openStore } from './open-store.ts'
import { publish, type PublishResult } from './publish.ts'
import { StoreRefusal, type Store } from './store.ts'

/** The arguments of `raftway apply --to`. */
export type PublishArguments = FileArguments & {
  readonly file: readonly string[] | undefined
  readonly output: string
  readonly 'if-revision': number | undefined
} & Readonly<Record<'to' | 'seal-key', string | undefined>> &
  Readonly<Record<'replace-seal-key' | 'allow-empty' | 'force' | 'dry-run', boolean | undefined>>

/** Replaces all definitions in the store at the URL `to` with those in the files. */
export async function applyToStore(
  to: string,
  args: PublishArguments,
  terminal: Terminal,
): Promise<ExitCode> {
  const keys = await readSealKeyOption(args['seal-key'], terminal.env)
  const store = await openStore(to)
  if (store instanceof Invalid) throw new UsageError(`--to: ${store.reason}`)
  try {
    await checkEnvironment(store, args, terminal)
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

/** The values of an environment go only to the store that its file lists. */
async function checkEnvironment(
  store: Store,
  args: FileArguments,
  terminal: Terminal,
): Promise<void> {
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
