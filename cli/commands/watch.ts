import { setTimeout as pause } from 'node:timers/promises'
import type { z } from 'zod'
import type { CONFIG } from '#shared/api/config.ts'
import type { Frozen } from '#shared/api/contract.ts'
import { CLIENT_RETRY_MS, WATCH_LINE_BYTES_MAX } from '#shared/limits.ts'
import { CONTROL_OPTION, withClient } from '../client-options.ts'
import type { ControlClient } from '../client.ts'
import { defineCommand, type Terminal } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { ApiProblem, CommandFailure } from '#shared/command/failures.ts'
import { splitLines } from '../render/split-lines.ts'
import { colours, type Colours } from '#shared/command/colour.ts'
import { OUTPUT_OPTION, printable } from '#shared/command/output.ts'

type WatchLine = Frozen<z.output<typeof CONFIG.watch.response.schema>>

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
      const stop = terminal.captureStop()
      const follower = new Follower(args.from ?? null, args.output === 'json', terminal)
      await withClient(args, terminal, (client) => follower.run(client, stop))
      return EXIT.ok
    },
  }),
]

/** Follows the stream across broken connections, without gaps or repeats. */
class Follower {
  readonly #isRaw: boolean
  readonly #terminal: Terminal
  readonly #colours: Colours
  /** The last revision shown. Null until the stream has reported its position. */
  #revision: number | null
  /** Whether the user already knows that the watch is interrupted. */
  #isAway = false

  constructor(from: number | null, isRaw: boolean, terminal: Terminal) {
    this.#revision = from
    this.#isRaw = isRaw
    this.#terminal = terminal
    this.#colours = colours(terminal)
  }

  /** Returns when `stop` is aborted. Throws errors that a retry would not fix. */
  async run(client: ControlClient, stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      try {
        const stream = await client.openWatch(this.#revision, stop)
        for await (const line of splitLines(stream, WATCH_LINE_BYTES_MAX)) this.#show(line)
        if (!stop.aborted) this.#reportDisconnect(`${client.url} ended the watch; reconnecting`)
      } catch (error) {
        if (stop.aborted) return
        if (error instanceof CommandFailure) throw error
        if (error instanceof ApiProblem && error.status >= 400 && error.status < 500) throw error
        this.#reportDisconnect(`the watch failed: ${(error as Error).message}; reconnecting`)
      }
      client.moveOn()
      await pause(CLIENT_RETRY_MS, undefined, { signal: stop }).catch(() => {})
    }
  }

  #reportDisconnect(message: string): void {
    if (!this.#isAway) this.#terminal.log(message)
    this.#isAway = true
  }

  #show(text: string): void {
    this.#isAway = false
    if (this.#isRaw) this.#terminal.out(`${text}\n`)
    // A newer node may send lines of other types, which are ignored.
    const line: WatchLine = JSON.parse(text)
    if (!this.#isRaw) this.#explain(line)
    if (line.type === 'change' || line.type === 'snapshot-end' || line.type === 'bookmark') {
      this.#revision = line.revision
    }
  }

  #explain(line: WatchLine): void {
    const { bold, dim, green, yellow, red } = this.#colours
    switch (line.type) {
      case 'snapshot':
        this.#terminal.log(`at revision ${line.revision} with ${line.count} definitions`)
        return
      case 'compacted':
        this.#terminal.log(`changes up to revision ${line.revision} are no longer kept`)
        return
      case 'closed':
        this.#terminal.log(`the node closed the watch: ${line.reason}`)
        return
      case 'change': {
        const changes = line.changes.map((change) => {
          if (change.op === 'delete') return red(`- ${printable(`${change.kind}/${change.name}`)}`)
          const { kind, name, createdRevision } = change.definition
          const key = printable(`${kind}/${name}`)
          return createdRevision === line.revision ? green(`+ ${key}`) : yellow(`~ ${key}`)
        })
        const time = dim(new Date().toISOString())
        this.#terminal.out(`${time} ${bold(String(line.revision))} ${changes.join(', ')}\n`)
        return
      }
      default:
    }
  }
}
