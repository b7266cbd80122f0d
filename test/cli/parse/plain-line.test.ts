// @module-tag slow
/**
 * Goal: the simple parser and the full parser agree on every command line. Method: random command lines with
 * environment variables, most of them valid. Whatever the simple parser accepts, the full parser must read in the same
 * way.
 */
import { expect, test } from 'vitest'
import { describeGroups, loadCommands, type CommandTree } from '#cli/parse/command-tree.ts'
import type { Command, OptionSpec } from '#shared/registry/command.ts'
import { parseArguments } from '#cli/parse/parser.ts'
import { readPlainLine } from '#cli/parse/plain-line.ts'
import { Random } from '#shared/base/random.ts'

const commands = await loadCommands(undefined)
const tree: CommandTree = { commands, groups: describeGroups(commands), version: '9.9.9' }
const SEED = Number(process.env['TEST_LINES_SEED'] ?? 1)
const LINES = Number(process.env['TEST_LINES'] ?? 300)

const VALUES = ['a', 'x y', '7', '007', '1e3', '0x10', 'true', 'a=b', '.', 'é', '10.0.0.1:80,b']
const ODD = ['', '-', '-1', '--', '--help', '-h', '"q"', "'q'", '`', '--no-such', '1.5', '--x=1']

function pick<Value>(random: Random, values: readonly Value[]): Value {
  return values[random.below(values.length)] as Value // The list is never empty.
}

function valueOf(random: Random, { type, choices }: OptionSpec): string {
  if (random.below(40) === 0) return pick(random, ODD)
  if (choices !== undefined && random.below(20) > 0) return pick(random, choices)
  if (type === 'share' && random.below(20) > 0) return String(random.below(5) / 4)
  return type === 'number' && random.below(20) > 0
    ? String(random.below(100_000))
    : pick(random, VALUES)
}

function lineOf(random: Random, command: Command): string[] {
  const words = command.path.split(' ')
  const rest: string[][] = Object.keys(command.positionals)
    .filter(() => random.below(8) > 0)
    .map(() => [pick(random, random.below(30) === 0 ? ODD : VALUES)])
  for (const [name, spec] of Object.entries(command.options)) {
    const isNeeded = spec.required === true
    if (random.below(isNeeded ? 20 : 4) !== (isNeeded ? 1 : 0) && !isNeeded) continue
    const said = spec.alias !== undefined && random.below(2) === 0 ? `-${spec.alias}` : `--${name}`
    const times = spec.type === 'list' ? 1 + random.below(3) : random.below(50) === 0 ? 2 : 1
    for (let time = 0; time < times; time++) {
      const value = valueOf(random, spec)
      if (spec.type === 'boolean') rest.push([random.below(30) === 0 ? `${said}=${value}` : said])
      else rest.push(random.below(2) === 0 ? [`${said}=${value}`] : [said, value])
    }
  }
  for (let at = rest.length - 1; at > 0; at--) {
    const other = random.below(at + 1)
    ;[rest[at], rest[other]] = [rest[other] ?? [], rest[at] ?? []]
  }
  return [...words, ...rest.flat()]
}

function envOf(random: Random, { options }: Command): Record<string, string> {
  const env: Record<string, string> = {}
  if (random.below(3) > 0) return env
  for (const [name, spec] of Object.entries(options)) {
    if (random.below(6) === 0) {
      env[`RAFTWAY_${name.replaceAll('-', '_').toUpperCase()}`] = valueOf(random, spec)
    }
  }
  return env
}

test('the full parser agrees with the simple parser', { timeout: 600_000 }, async () => {
  const random = new Random(SEED)
  let plainLines = 0
  for (let at = 0; at < LINES; at++) {
    const command = pick(random, commands)
    const [argv, env] = [lineOf(random, command), envOf(random, command)]
    const plain = readPlainLine(argv, env, commands)
    if (plain === null) continue
    plainLines++
    const asked = await parseArguments({ argv, env }, tree).catch((error: unknown) => error)
    expect(asked, `seed ${SEED}: ${JSON.stringify({ argv, env })}`).toEqual({
      type: 'run',
      command: plain.command,
      args: plain.args,
    })
  }
  // Most valid lines must be simple, or this test proves nothing.
  expect(plainLines).toBeGreaterThan(LINES / 4)
})

// The shell removes quotes, and the full parser handles `-` alone.
const PLAIN_EXAMPLES = commands
  .flatMap(({ examples }) =>
    examples.map(([line]) => /\braftway ([^|<>&()]+)/.exec(line)?.[1] ?? ''),
  )
  .filter((words) => !/['"]| -( |$)/.test(words))

test.for(PLAIN_EXAMPLES)('the simple parser reads the example "raftway %s"', (words) => {
  // `runCommandLine` removes the words of another program first.
  const [own = ''] = words.split(' -- ')
  expect(readPlainLine(own.trim().split(' '), {}, commands)).not.toBeNull()
})
