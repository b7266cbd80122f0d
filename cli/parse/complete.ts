import { setTimeout as pause } from 'node:timers/promises'
import type { Command, Completes, Terminal } from '#shared/registry/command.ts'
import { parseKind, kindSpecs } from '#shared/definitions/kinds.ts'
import { withClient, type ClientArguments } from '../client/client-options.ts'
import { allContexts, readContexts } from '../contexts/context-file.ts'
import { withoutOverruled } from '../contexts/precedence.ts'
import { listSubcommands } from './command-tree.ts'
import { writableKinds } from './kind-argument.ts'

/** The shell is blocked while a node is asked for names. */
const NAMES_MS_MAX = 2_000

/** What options and arguments with these names contain, unless they say otherwise. */
const BY_NAME: Readonly<Record<string, string>> = {
  context: 'context',
  consumer: 'Consumer',
  plan: 'Plan',
  api: 'Api',
}

/** The words after a command, without the one that is being typed. */
type Line = {
  readonly positionals: readonly string[]
  readonly options: ReadonlyMap<string, string>
  /** The option whose value is being typed. */
  readonly open: string | null
}

/**
 * Completes the last of `words`, which follow `raftway` on the command line: commands, options, their values, and the names of kinds,
 * fields, contexts and definitions. Without repeats. Empty if the shell should complete file names, or if no node responds.
 */
export async function completeWords(
  words: readonly string[],
  commands: readonly Command[],
  env: Terminal['env'] = {},
): Promise<readonly string[]> {
  const current = words.at(-1) ?? ''
  const before = words.slice(0, -1)
  const command = commands
    .filter(({ path }) => isPrefix(path.split(' '), before))
    .toSorted((a, b) => b.path.length - a.path.length)[0]
  const own =
    command === undefined
      ? []
      : await afterCommand(command, words, withoutOverruled(before, env)).catch(() => [])
  // The shell inserts these without quotes.
  const isSafe = (word: string): boolean => /^[\w@%+=:,./-]+$/.test(word)
  return [...new Set([...nextWords(before, commands), ...own])].filter(
    (word) => word.startsWith(current) && isSafe(word),
  )
}

function nextWords(before: readonly string[], commands: readonly Command[]): readonly string[] {
  const next = listSubcommands({ commands }, before.join(' '))
  return before.length === 0 ? [...next, '--help', '--version'] : next
}

async function afterCommand(
  command: Command,
  words: readonly string[],
  env: Terminal['env'],
): Promise<readonly string[]> {
  const current = words.at(-1) ?? ''
  const line = readLine(command, words.slice(command.path.split(' ').length, -1))
  const { open, positionals } = line
  if (open === null && current.startsWith('-'))
    return [...Object.keys(command.options), 'help'].map((name) => `--${name}`)
  const names = Object.keys(command.positionals)
  const list = names.find((each) => command.positionals[each]?.isList)
  const name = open ?? names[positionals.length] ?? list ?? ''
  const choices = open === null ? undefined : command.options[open]?.choices
  if (choices !== undefined) return choices
  const spec = open === null ? command.positionals[name] : command.options[open]
  const completes = spec?.completes ?? usualCompletion(command, name, positionals)
  const namesOf = (kind: string): Promise<readonly string[]> => definitionNames(kind, line, env)
  if (typeof completes === 'function') return completes({ current, positionals, namesOf })
  if (completes === 'context')
    return allContexts(await readContexts(env)).map((context) => context.name)
  return completes === undefined ? [] : namesOf(completes)
}

function usualCompletion(
  command: Command,
  name: string,
  positionals: readonly string[],
): Completes | undefined {
  if (name === 'kind') return completeKind
  if (name === 'kinds')
    return async ({ current }) => writableKinds().map((kind) => current.replace(/[^,]*$/, kind))
  // `server start --api` is an address.
  if (!('context' in command.options)) return undefined
  if (name !== 'name' && name !== 'names') return BY_NAME[name]
  // `get api NAME`, or `consumer get NAME`.
  const [first] = command.path.split(' ')
  if ('kind' in command.positionals) return positionals[0]
  return command.path.endsWith(' create') ? undefined : first
}

/** Completes `KIND` or `KIND/NAME`. Plurals are offered only once the singular is typed, so that the list stays short. */
export async function completeKind({
  current,
  namesOf,
}: Parameters<Exclude<Completes, string>>[0]): Promise<readonly string[]> {
  const [word = '', name] = current.split('/')
  if (name !== undefined) return (await namesOf(word)).map((each) => `${word}/${each}`)
  return writableKinds().map((kind) =>
    kind.toLowerCase().startsWith(current) ? kind.toLowerCase() : kindSpecs()[kind].plural,
  )
}

function readLine({ options: specs }: Command, words: readonly string[]): Line {
  const positionals: string[] = []
  const options = new Map<string, string>()
  let open: string | null = null
  for (const word of words) {
    const [flag, value] = word.split(/=(.*)/s)
    const [name, spec] =
      Object.entries(specs).find(
        ([long, { alias = null }]) => flag === `--${long}` || flag === `-${alias}`,
      ) ?? []
    if (open !== null) options.set(open, word)
    else if (name !== undefined && value !== undefined) options.set(name, value)
    else if (!word.startsWith('-')) positionals.push(word)
    open = open === null && value === undefined && spec?.type !== 'boolean' ? (name ?? null) : null
  }
  return { positionals, options, open }
}

/** Asks the cluster that the finished command would use. */
async function definitionNames(
  word: string,
  { options }: Line,
  env: Terminal['env'],
): Promise<readonly string[]> {
  const kind = parseKind(word)
  if (kind === null) return []
  const valueOf = (name: keyof ClientArguments): string | undefined =>
    options.get(name) ?? (env[`RAFTWAY_${name.replace('-', '_').toUpperCase()}`] || undefined)
  const args = {
    context: valueOf('context'),
    control: valueOf('control'),
    ca: valueOf('ca'),
    token: valueOf('token'),
    'token-file': valueOf('token-file'),
  }
  const { listAll } = await import('../definitions.ts')
  const { items } = await withClient(args, { env, log: () => {} }, (client) =>
    Promise.race([
      listAll(client, kind, { consistency: 'stale' }),
      pause(NAMES_MS_MAX, { items: [] }, { ref: false }),
    ]),
  )
  return items.map(({ name }) => name)
}

function isPrefix(prefix: readonly string[], words: readonly string[]): boolean {
  return prefix.every((word, at) => word === words[at])
}
