import type { OptionSpecs, Terminal } from '#shared/registry/command.ts'

/** Lets a command read its options from a file. */
export const CONFIG_OPTION = {
  config: {
    type: 'string',
    isFlagOnly: true,
    describe: 'YAML file whose keys are the names of these flags; flags and variables override it',
  },
} as const satisfies OptionSpecs

/** Returns the variable of an option: RAFTWAY_DATA_DIR for `data-dir`. */
export function variableOf(option: string): string {
  return `RAFTWAY_${option.replaceAll('-', '_').toUpperCase()}`
}

/** Returns the value of a flag without parsing the command line. The words after `--` belong to another program. */
export function findFlag(argv: readonly string[], name: string): string | undefined {
  for (const [at, word] of argv.entries()) {
    if (word === '--') break
    if (word === `--${name}`) return argv[at + 1]
    if (word.startsWith(`--${name}=`)) return word.slice(`--${name}=`.length)
  }
  return undefined
}

/** Reads an option that is needed before the commands load. Mistakes in the file are reported later, when the command is known. */
export async function peekOption(
  argv: readonly string[],
  env: Terminal['env'],
  name: string,
): Promise<string | undefined> {
  const given = findFlag(argv, name) || env[variableOf(name)] || undefined
  const file = findFlag(argv, 'config')
  if (given !== undefined || file === undefined) return given
  const { readConfigFile } = await import('./config-file.ts')
  const entries = await readConfigFile(file).catch(() => [])
  const value = entries.find((entry) => entry.name === name)?.value
  return value?.type === 'text' ? value.texts[0] : undefined
}
