// npm test -- [NAME …] [--group GROUP]. test/README.md explains it.
import { parseArgs } from 'node:util'
import { parseCLI, startVitest } from 'vitest/node'
import { describeError } from '#shared/base/errors.ts'
import { createConfig } from './config.ts'
import { listTestFiles } from './groups.ts'
import { describeOmitted, selectFiles, USAGE } from './selection.ts'

/** All but the first two go to Vitest. They are listed, because its API ignores a mistyped option. */
const OPTIONS = {
  group: { type: 'string' },
  help: { type: 'boolean', short: 'h' },
  testNamePattern: { type: 'string', short: 't' },
  reporter: { type: 'string', multiple: true },
  outputFile: { type: 'string' },
  bail: { type: 'string' },
  silent: { type: 'string' },
  update: { type: 'boolean', short: 'u' },
  'no-color': { type: 'boolean' },
} as const

const { values, positionals: names } = readArguments()
const { group, help, ...others } = values
if (help === true) {
  console.log(USAGE)
  process.exit(0)
}
const all = listTestFiles()
const selection = selectFiles(all, names, group)
if (!selection.ok) refuse(selection.problem)

const flags = Object.entries(others).flatMap(([name, value]) =>
  [value].flat().map((each) => (each === true ? `--${name}` : `--${name}=${each}`)),
)
if (group === 'smoke') flags.push('--tagsFilter=smoke')
const { options } = parseCLI(['vitest', 'run', ...flags])
const vitest = await startVitest([], { ...options, config: false }, createConfig(selection.files))
if (names.length === 0 && group === undefined) console.log(describeOmitted(all))
await vitest.exit()

function readArguments() {
  try {
    return parseArgs({ options: OPTIONS, allowPositionals: true })
  } catch (error) {
    return refuse(describeError(error).split('. ')[0] ?? '')
  }
}

function refuse(problem: string): never {
  console.error(`${problem}\n\n${USAGE}`)
  process.exit(2)
}
