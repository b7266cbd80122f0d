import { statSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import {
  compileLoaded,
  FILE_OPTION,
  loadDefinitions,
  loadVariables,
  requireFiles,
} from '#cli/documents/load-definitions.ts'
import { colours } from '#cli/command/colour.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure, offline, UsageError } from '#cli/command/failures.ts'
import { OUTPUT_OPTION, printable, printJson } from '#cli/command/output.ts'
import { listMissingSecrets } from './offline-config.ts'
import { findTestFiles, readSuites, type LoadedSuite } from './read-suites.ts'
import { createReport, formatJunit, formatText, type SuiteRun } from './report.ts'
import type { RunOptions } from './test-gateway.ts'
import { checkPaths } from '#cli/command/local-paths.ts'

/** `raftway test`: checks how definitions treat requests, without a cluster. */
export const TEST_COMMANDS = [
  defineCommand({
    usage: 'test [tests..]',
    section: 'Files',
    summary:
      'Send test requests through a gateway with these definitions, without a cluster or a network; exit 1 if a case fails',
    examples: [
      ['raftway test -f definitions/ tests/', 'Run every *.test.yaml in a folder'],
      ['raftway test -f definitions/', 'Run the test files that are next to the definitions'],
      ['raftway test -f shop.yaml shop.test.yaml --junit report.xml', 'Also write a report for CI'],
    ],
    positionals: {
      tests: {
        describe: 'test files, or folders with *.test.yaml; default: the folders of -f',
        isList: true,
      },
    },
    options: {
      ...FILE_OPTION,
      junit: { type: 'string', describe: 'write a report as JUnit XML to this file' },
      'trusted-proxies': {
        type: 'list',
        describe: 'a network whose proxies may report the address of a client, as for a gateway',
      },
      files: {
        type: 'list',
        describe: 'NAME=DIR: a folder that routes may serve, as for a gateway',
      },
      'country-database': {
        type: 'string',
        describe: 'the database of countries, as for a gateway',
      },
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const paths = requireFiles(args.file)
      checkPaths([args.junit ?? ''])
      const loaded = await loadDefinitions(paths, terminal, args)
      const table = compileLoaded(loaded)
      const definitions = loaded.map(({ definition }) => definition)
      const folders = paths.filter((path) =>
        statSync(path, { throwIfNoEntry: false })?.isDirectory(),
      )
      const suites = await readSuites(
        await findTestFiles(args.tests.length > 0 ? args.tests : folders, args['allow-files']),
        definitions,
        await loadVariables(args, terminal.env),
      )
      const flags = {
        trustedProxies: args['trusted-proxies']?.flatMap((each) => each.split(',')),
        pluginOptions: {
          files: parseFolders(args.files),
          'country-database': args['country-database'] ?? null,
        },
      }
      const result = createReport(await runSuites(suites, flags, terminal), { table, loaded })
      const missing = new Set(suites.flatMap((each) => listMissingSecrets(each.definitions)))
      if (missing.size > 0)
        terminal.log(
          `warning: these Secrets are not in the files, so make sure that the cluster has them: ${[...missing].join(', ')}`,
        )
      for (const { warnings } of result.suites.flatMap(({ cases }) => cases))
        for (const warning of warnings) terminal.log(`warning: ${printable(warning)}`)
      if (args.output === 'json') printJson(terminal, result)
      else terminal.out(formatText(result, colours(terminal)))
      if (args.junit !== undefined) await writeReport(args.junit, formatJunit(result))
      return result.failed === 0 ? EXIT.ok : EXIT.error
    },
  }),
]

async function runSuites(
  suites: readonly LoadedSuite[],
  options: RunOptions,
  terminal: Terminal,
): Promise<readonly SuiteRun[]> {
  // `--help` loads every command, and does not need a gateway.
  const { runSuite } = await import('./test-gateway.ts')
  // The temporary files are deleted before the process ends.
  const signal = terminal.captureStop()
  const runs: SuiteRun[] = []
  try {
    for (const each of suites) {
      const observations = await offline(() =>
        runSuite(each.definitions, each.suite, { ...options, signal }),
      )
      runs.push({ ...each, observations })
    }
  } catch (error) {
    throw signal.aborted ? new CommandFailure(EXIT.error, 'the tests were interrupted') : error
  }
  return runs
}

function parseFolders(pairs: readonly string[] = []): Readonly<Record<string, string>> {
  const entries = pairs.map((pair) => {
    const [, name, folder] = /^([^=]+)=(.+)$/.exec(pair) ?? []
    if (name === undefined || folder === undefined)
      throw new UsageError(`--files ${pair}: must be NAME=DIR`)
    return [name, resolve(folder)]
  })
  return Object.fromEntries(entries)
}

function writeReport(path: string, text: string): Promise<void> {
  return offline(async () => {
    await mkdir(dirname(path), { recursive: true })
    await writeFile(path, text)
  })
}
