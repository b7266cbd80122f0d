import type { DefinitionResponse } from '#shared/api/common.ts'
import { watch } from '#shared/client/watch.ts'
import type { WatchEventOf } from '#shared/client/watch-events.ts'
import { CONTROL_OPTION, withClient } from '../client-options.ts'
import { defineCommand, type Terminal } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { colours } from '#shared/command/colour.ts'
import { OUTPUT_OPTION, printable } from '#shared/command/output.ts'

type WatchEvent = WatchEventOf<DefinitionResponse>

/** `raftway watch`: prints committed changes as they happen. */
export const WATCH_COMMANDS = [
  defineCommand({
    usage: 'watch',
    summary: 'Print changes as they are committed, until Ctrl-C',
    examples: [
      ['raftway watch', 'From now on'],
      ['raftway watch --from 12 -o json', 'The raw stream since revision 12, as JSON'],
    ],
    positionals: {},
    options: {
      from: {
        type: 'number',
        describe: 'begin after this revision; default: now (text), or a snapshot first (json)',
      },
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const options = {
        from: args.from,
        learnMembers: false,
        signal: terminal.captureStop(),
        onInterrupt: ({ message }: Error) => terminal.log(`${message}; reconnecting`),
      }
      const print = args.output === 'json' ? printLines : printText
      await withClient(args, terminal, async ({ transport }) => {
        for await (const event of watch<DefinitionResponse>(transport, options))
          print(event, terminal)
      })
      return EXIT.ok
    },
  }),
]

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
