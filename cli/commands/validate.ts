import { defineCommand } from '#shared/registry/command.ts'
import {
  compileLoaded,
  loadDefinitions,
  FILE_OPTION,
  requireFiles,
} from '../documents/load-definitions.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { InvalidInput, UsageError } from '../command/failures.ts'
import { counted, printJson, OUTPUT_OPTION } from '../command/output.ts'

/** `raftway validate`: checks files as a node would, without a node. */
export const VALIDATE_COMMANDS = [
  defineCommand({
    usage: 'validate',
    summary: 'Check files without a cluster: fields, references, and that they compile',
    examples: [
      ['raftway validate -f definitions/', 'Every issue with file, line and column; exit 8 if any'],
      ['raftway validate -f - < petstore.yaml', 'From standard input'],
    ],
    positionals: {},
    options: { ...FILE_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      try {
        const loaded = await loadDefinitions(requireFiles(args.file), terminal, args)
        if (loaded.length === 0) throw new UsageError(`no definition in ${args.file?.join(', ')}`)
        const { routeCount } = compileLoaded(loaded)
        const summary = { valid: true, definitions: loaded.length, routes: routeCount, issues: [] }
        if (args.output === 'json') printJson(terminal, summary)
        else {
          const what = `${counted(loaded.length, 'definition')} with ${counted(routeCount, 'route')}`
          terminal.out(`${what} ${loaded.length === 1 ? 'is' : 'are'} valid\n`)
        }
        return EXIT.ok
      } catch (error) {
        if (!(error instanceof InvalidInput) || args.output !== 'json') throw error
        printJson(terminal, { valid: false, issues: error.issues })
        return EXIT.invalid
      }
    },
  }),
]
