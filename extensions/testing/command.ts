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
import { colours } from '#shared/command/colour.ts'
import { defineCommand } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { offline, UsageError } from '#shared/command/failures.ts'
import { OUTPUT_OPTION, printJson } from '#shared/command/output.ts'
import { findTestFiles, readSuites } from './read-suites.ts'
import { createReport, formatJunit, formatText, type SuiteRun } from './report.ts'

/** `raftway test`: checks how definitions treat requests, without a cluster. */
export const TEST_COMMANDS = [
  defineCommand({
    usage: 'test [tests..]',
    section: 'Definitions',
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
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const paths = requireFiles(args.file)
      const loaded = await loadDefinitions(paths, terminal, args)
      // `--help` loads every command, and does not need a gateway.
      const { runSuite } = await import('./test-gateway.ts')
      const table = compileLoaded(loaded)
      const definitions = loaded.map(({ definition }) => definition)
      const folders = paths.filter((path) =>
        statSync(path, { throwIfNoEntry: false })?.isDirectory(),
      )
      const suites = await readSuites(
        await findTestFiles(args.tests.length > 0 ? args.tests : folders),
        definitions,
        await loadVariables(args, terminal.env),
      )
      const flags = {
        trustedProxies: args['trusted-proxies']?.flatMap((each) => each.split(',')),
        files: parseFolders(args.files),
      }
      const runs: SuiteRun[] = []
      for (const each of suites)
        runs.push({
          ...each,
          observations: await offline(() => runSuite(each.definitions, each.suite, flags)),
        })
      const result = createReport(runs, { table, loaded })
      if (args.output === 'json') printJson(terminal, result)
      else terminal.out(formatText(result, colours(terminal)))
      if (args.junit !== undefined) await writeReport(args.junit, formatJunit(result))
      return result.failed === 0 ? EXIT.ok : EXIT.error
    },
  }),
]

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
