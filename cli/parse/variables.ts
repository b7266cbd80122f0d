import type { Command, Terminal } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'
import { suggest } from '#shared/text/suggest.ts'
import { loadCommands } from './command-tree.ts'
import { variableOf } from './config-option.ts'

/** Variables that are not options of a command. */
const OTHERS = ['config-dir', 'debug', 'parent', 'plugins', 'reload', 'seal-key-file']

/** Options that shells and the container image set for all processes. They are listed so that no further command must be loaded. */
const COMMON =
  'control context token token-file ca seal-key api peer status data-dir analytics'.split(' ')

/** What Kubernetes adds for a Service named `raftway` or `raftway-…`, besides `…_PORT=tcp://…`. */
const OF_SERVICE =
  /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$/

/** Removes the variables that Kubernetes adds. For a Service named `raftway-share`, one of them has the name of an option. */
export function withoutServiceVariables(env: Terminal['env']): Terminal['env'] {
  const isOfService = ([name, value = '']: [string, string | undefined]): boolean =>
    OF_SERVICE.test(name) || (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value))
  return Object.fromEntries(Object.entries(env).filter((entry) => !isOfService(entry)))
}

/** Throws UsageError if a RAFTWAY_* variable has a value that no command reads. `args` are the arguments of `command`. */
export async function refuseUnknownVariables(
  env: Terminal['env'],
  command: Command,
  args: Readonly<Record<string, unknown>>,
): Promise<void> {
  const forDefinitions = [args['env'] ?? []]
    .flat()
    .flatMap((names) => (typeof names === 'string' ? names.split(/[\s,]+/) : []))
  const usual = [...listVariables(command), ...[...OTHERS, ...COMMON].map(variableOf)]
  const unusual = Object.keys(env).filter(
    (name) =>
      name.startsWith('RAFTWAY_') && env[name] && ![...usual, ...forDefinitions].includes(name),
  )
  if (unusual.length === 0) return
  const known = new Set([...usual, ...(await loadCommands(undefined)).flatMap(listVariables)])
  const mistakes = unusual.filter((name) => !known.has(name)).map((name) => explain(name, known))
  if (mistakes.length > 0) throw new UsageError(mistakes.join('\n'))
}

function listVariables({ options }: Command): readonly string[] {
  return Object.entries(options).flatMap(([name, spec]) =>
    spec.isFlagOnly ? [] : variableOf(name),
  )
}

function explain(name: string, known: ReadonlySet<string>): string {
  // With their common prefix, all short names would be similar.
  const strip = (each: string): string => each.slice('RAFTWAY_'.length)
  const meant = suggest(strip(name).replace(/_(MS|SECONDS)$/, ''), [...known].map(strip))
  const hint = meant === null ? ': unset or rename it' : `, did you mean "RAFTWAY_${meant}"?`
  return `unknown variable ${name}${hint}`
}
