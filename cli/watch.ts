import type { DefinitionResponse } from '#shared/api/common.ts'
import { watch } from './client/watch.ts'
import type { WatchEventOf } from './client/watch-events.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { colours } from './command/colour.ts'
import { printable } from './command/output.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import type { ControlClient } from './client/control-client.ts'
import { printDefinitions, type Format } from './definitions.ts'
import { parseSelection, type SelectionArguments } from './selection.ts'

type WatchEvent = WatchEventOf<DefinitionResponse>

type Watched = SelectionArguments & {
  /** Null: all kinds. */
  readonly kind: Kind | null
  readonly name: string | undefined
  /** Begin after this revision. Default: with the current definitions. */
  readonly revision: number | undefined
  readonly output: Format | undefined
}

/** `raftway get --watch`: prints the selected definitions, and then their changes, until the process is stopped. */
export async function watchDefinitions(
  context: { readonly client: ControlClient; readonly terminal: Terminal },
  watched: Watched,
): Promise<void> {
  const { client, terminal } = context
  const { output = 'table' } = watched
  const select = createFilter(watched)
  const events = watch<DefinitionResponse>(client.transport, {
    from: watched.revision,
    signal: terminal.captureStop(),
    onInterrupt: ({ message }: Error) => terminal.log(`${message}; reconnecting`),
  })
  for await (const whole of events) {
    const event = select(whole)
    if (event === null) continue
    if (output === 'json') {
      printLines(event, terminal)
      continue
    }
    const isTable = output === 'table' || output === 'wide'
    if (isTable || event.type !== 'change') printText(event, terminal)
    const definitions =
      event.type === 'snapshot' ? event.definitions : isTable ? [] : listWritten(event, terminal)
    if (definitions.length > 0) await printDefinitions(context, definitions, output)
    if (definitions.length > 0 && output === 'yaml') terminal.out('---\n')
  }
}

/** Returns a function that reduces an event to the selected definitions. Null: none of them has changed. */
function createFilter({
  kind,
  name,
  ...selection
}: Watched): (event: WatchEvent) => WatchEvent | null {
  const isSelected = parseSelection(selection)
  const isNamed = (each: { readonly kind: string; readonly name: string }): boolean =>
    each.kind === (kind ?? each.kind) && each.name === (name ?? each.name)
  // A deletion has no labels.
  const shown = new Set<string>()
  const show = (each: DefinitionResponse): boolean =>
    isNamed(each) && isSelected(each) && Boolean(shown.add(`${each.kind}/${each.name}`))
  return (event) => {
    if (event.type === 'snapshot') return { ...event, definitions: event.definitions.filter(show) }
    if (event.type !== 'change') return event
    const changes = event.changes.filter((change) =>
      change.op === 'put'
        ? show(change.definition)
        : shown.delete(`${change.kind}/${change.name}`) ||
          (isNamed(change) && isSelected({ ...change, spec: {} })),
    )
    return changes.length === 0 && event.changes.length > 0 ? null : { ...event, changes }
  }
}

/** Returns the definitions that an event writes, and reports those that it deletes. */
function listWritten(event: WatchEvent, terminal: Terminal): readonly DefinitionResponse[] {
  return (event.type === 'change' ? event.changes : []).flatMap((change) => {
    if (change.op === 'put') return change.definition
    terminal.log(`${printable(`${change.kind}/${change.name}`)} deleted`)
    return []
  })
}

/** Prints an event in the format of `GET /v1/watch`. */
function printLines(event: WatchEvent, terminal: Terminal): void {
  const print = (line: object): void => terminal.out(`${JSON.stringify(line)}\n`)
  if (event.type !== 'snapshot') return print(event)
  const { revision, hash, definitions } = event
  print({ type: 'snapshot', revision, count: definitions.length })
  for (const definition of definitions) print({ type: 'definition', definition })
  print({ type: 'snapshot-end', revision, hash })
}

function printText(event: WatchEvent, terminal: Terminal): void {
  const { revision } = event
  if (event.type === 'snapshot')
    terminal.log(`at revision ${revision} with ${event.definitions.length} definitions`)
  if (event.type === 'compacted')
    terminal.log(`changes up to revision ${revision} are no longer kept`)
  if (event.type !== 'change') return
  const { bold, dim, green, yellow, red } = colours(terminal)
  const changes = event.changes.map((change) => {
    if (change.op === 'delete') return red(`- ${printable(`${change.kind}/${change.name}`)}`)
    const { kind, name, createdRevision } = change.definition
    const key = printable(`${kind}/${name}`)
    return createdRevision === revision ? green(`+ ${key}`) : yellow(`~ ${key}`)
  })
  const time = dim(new Date().toISOString())
  terminal.out(`${time} ${bold(String(revision))} ${changes.join(', ')}\n`)
}
