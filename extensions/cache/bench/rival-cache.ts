// Another HTTP cache on the first core, started by test/servers.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { printFigure } from '#test/bench/figures.ts'
import { cpuUsOf } from '#test/bench/gateway/observed.ts'

const START = join(import.meta.dirname, '../../../test/servers/main.ts')
/** The exit code for a server that cannot be installed on this machine. */
const UNAVAILABLE = 3

/** A running cache with the processor time of all its processes. */
export class RivalCache {
  readonly name: string
  readonly port: number
  readonly prefix = ''
  readonly #child: ChildProcess

  private constructor(name: string, port: number, child: ChildProcess) {
    this.name = name
    this.port = port
    this.#child = child
  }

  /** Returns null and prints a notice if the server is not installed. */
  static async start(name: string, target: string): Promise<RivalCache | null> {
    const args = ['-c', '0', process.execPath, START, name, '--with-stdin', '--target', target]
    const child = spawn('taskset', args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const ended = once(child, 'exit').then(([code]) => code as number)
    const [first] = await Promise.race([
      once(createInterface(child.stdout), 'line') as Promise<[string]>,
      ended.then((code): [number] => [code]),
    ])
    if (typeof first === 'number') {
      return missing(
        name,
        first === UNAVAILABLE ? 'it cannot be installed here' : `exit code ${first}`,
      )
    }
    const { port } = JSON.parse(first) as { readonly port: number }
    return new RivalCache(name, port, child)
  }

  readonly cpuUs = (): number => {
    return familyOf(this.#child.pid ?? 0).reduce((sum, pid) => sum + cpuUsOf(pid), 0)
  }

  async close(): Promise<void> {
    const ended = once(this.#child, 'exit')
    this.#child.stdin?.end()
    await ended
  }
}

function missing(server: string, reason: string): null {
  printFigure({ bench: 'cache', server, missing: reason })
  return null
}

/** A process and all its descendants. */
function familyOf(pid: number): readonly number[] {
  const family = [pid]
  const parents = new Map<number, number>()
  for (const entry of readdirSync('/proc').map(Number)) {
    if (Number.isNaN(entry)) continue
    try {
      // The name in brackets may contain anything.
      const [, parent] = /\) \S (\d+)/.exec(readFileSync(`/proc/${entry}/stat`, 'utf8')) ?? []
      parents.set(entry, Number(parent))
    } catch {
      // It has just ended.
    }
  }
  for (const member of family) {
    for (const [child, parent] of parents) if (parent === member) family.push(child)
  }
  return family
}
