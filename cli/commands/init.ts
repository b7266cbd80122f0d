import { join, resolve } from 'node:path'
import { defineCommand } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'
import { OUTPUT_OPTION, printResult } from '../command/output.ts'
import { catalog, listBuiltInPlugins } from '#shared/registry/catalog.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { PLUGIN_NAME } from '../plugins/custom-plugins.ts'
import { buildPluginFiles } from '../init/plugin-files.ts'
import { buildRepositoryFiles } from '../init/repository-files.ts'
import { writeNewFiles } from '../init/write-files.ts'

/** `raftway init`: creates files to start from. */
export const INIT_COMMANDS = [
  defineCommand({
    usage: 'init [directory]',
    summary: 'Create a repository of definitions, with two environments, tests and a pipeline',
    examples: [
      ['raftway init', 'In the current folder'],
      ['raftway init gateway-config', 'In a new folder'],
    ],
    positionals: { directory: { describe: 'default: the current folder' } },
    options: OUTPUT_OPTION,
    run: async (args, terminal) => {
      const { directory = '.' } = args
      await loadSchemas()
      const files = buildRepositoryFiles()
      await writeNewFiles(resolve(terminal.cwd, directory), files)
      const names = Object.keys(files)
      const text = `${names.map((name) => `created ${join(directory, name)}\n`).join('')}
Next, run the tests${directory === '.' ? '' : ` in ${directory}`}, log in to the cluster for staging, and apply the definitions:
  raftway test -f definitions/ tests/ -e staging
  raftway login URL --name staging
  raftway apply -f definitions/ -e staging
`
      return printResult(args, terminal, { directory, files: names }, text)
    },
  }),
  defineCommand({
    usage: 'init plugin <name>',
    summary: 'Create a custom plugin in TypeScript, with a test',
    examples: [['raftway init plugin tenant', 'Creates plugins/tenant/, for --plugins plugins']],
    positionals: { name: { describe: 'the name of the plugin, in kebab-case', required: true } },
    options: {
      dir: { type: 'string', default: 'plugins', describe: 'the folder of your plugins' },
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      checkPluginName(args.name)
      const directory = join(args.dir, args.name)
      const files = buildPluginFiles(args.name)
      await writeNewFiles(resolve(terminal.cwd, directory), files)
      const names = Object.keys(files)
      const text = `created ${directory}: ${names.join(', ')}
To test it, run "npm install" and "npm test" in that folder.
To use it, add "--plugins ${args.dir}" to nodes, gateways and commands.
`
      return printResult(args, terminal, { directory, files: names }, text)
    },
  }),
]

function checkPluginName(name: string): void {
  if (!PLUGIN_NAME.test(name)) {
    const rule =
      'use up to 64 lowercase letters, digits and single hyphens, and begin with a letter'
    throw new UsageError(`"${name}" is not a valid name for a plugin: ${rule}`)
  }
  // Options are members of plain objects, which all have a `constructor`.
  if (name in {}) throw new UsageError(`the name "${name}" is reserved: choose another one`)
  if (catalog().plugins.has(name) || listBuiltInPlugins().some((each) => each.name === name))
    throw new UsageError(`there is already a plugin named "${name}": choose another name`)
}
