// Runs the blocks of a page against a local cluster from `npm start`, from top to bottom in one folder:
// - ```yaml pets.yaml: saved as a file with this name.
// - ```sh dev: executed. A server that it starts runs until `stopServers`.
// - ```text right after it: lines that must appear in the output, in this order. `…` matches any text.
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { DevPlan } from '#cli/dev/plan.ts'
import { freePort } from '../free-port.ts'
import { countryDatabase } from '../kit/country-database.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { eventually } from '../kit/until.ts'
import { blocksOf, shown } from '../pages.ts'
import { Command, LAUNCHER, paste, ROOT } from './command.ts'

/** Ports of further gateways, of Streams, and of targets that the pages start. */
const FURTHER_PORTS = [
  8090, 8091, 8100, 8101, 8102, 8110, 8111, 8120, 8121, 8130, 8131, 8140, 8141, 7443, 9101, 9102,
  9103, 9104, 9105, 9443, 7080, 4140,
]

/** Matches blocks that run until Ctrl-C. */
const FOREGROUND = /(gateway|server) start|sidecar \S+ --app|s_server|^node \S+-server\.mjs/m
/** Matches blocks that show state which follows a change after a moment. They are repeated until their output matches. */
const SETTLING = /cluster status|raftway get services|\.raftway\/n\d\/definitions/

/** A local cluster, and the folder in which a reader types. */
export class PageRunner {
  readonly #folder = temporaryFolder()
  readonly #data = join(this.#folder, '.raftway')
  readonly #cluster: Command
  /** Port in the pages → port in this run. */
  readonly #ports = new Map<number, number | undefined>()
  readonly #servers: Command[] = []

  constructor(flags: readonly string[] = []) {
    const args = ['dev', '--ports', 'auto', '--data-dir', this.#data, ...flags]
    this.#cluster = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
  }

  async ready(): Promise<void> {
    // The command ends by itself if it is stuck.
    await this.#cluster.says(/in the README\.\n$/, Infinity)
    await mkdir(join(this.#folder, 'node_modules/.bin'), { recursive: true })
    await symlink(LAUNCHER, join(this.#folder, 'node_modules/.bin/raftway'))
    await symlink(ROOT, join(this.#folder, 'node_modules/raftway'))
    await symlink(join(this.#data, 'examples'), join(this.#folder, 'examples'))
    await writeFile(
      join(this.#folder, 'countries.mmdb'),
      countryDatabase({ '53.0.0.0/8': 'DE', '8.0.0.0/8': 'US' }),
    )
    const plan = JSON.parse(await readFile(join(this.#data, 'raftway-dev.json'), 'utf8')) as DevPlan
    for (const [at, { api, peer }] of plan.nodes.entries())
      this.#ports.set(7400 + 10 * at, api).set(7401 + 10 * at, peer)
    const [gateway] = plan.gateways
    this.#ports.set(8080, gateway?.http).set(8443, gateway?.https).set(8081, gateway?.status)
    this.#ports.set(9000, plan.target)
    for (const port of FURTHER_PORTS) this.#ports.set(port, await freePort())
  }

  /** Throws if a command fails, or does not print what the page shows. `typed` is the mark of the blocks to run. */
  async follow(page: string, typed = 'dev'): Promise<void> {
    const blocks = blocksOf(page)
    for (const [at, { mark, text }] of blocks.entries()) {
      if (/^[\w/-]+(?:\.test)?\.\w+$/.test(mark)) {
        const file = join(this.#folder, mark)
        await mkdir(dirname(file), { recursive: true })
        await writeFile(file, this.withPorts(text))
      }
      if (mark !== typed) continue
      const next = blocks[at + 1]
      const expected = next?.language === 'text' ? this.withPorts(next.text) : ''
      const check = async (): Promise<true> => {
        const printed = await this.#type(text)
        if (shown(expected).test(printed)) return true
        throw new Error(`${page} shows:\n${expected}\nbut the output is:\n${printed}`)
      }
      await (SETTLING.test(text) ? eventually(text, check) : check())
    }
  }

  /** Reads a file that the commands have written. */
  read(path: string): Promise<string> {
    return readFile(join(this.#folder, path), 'utf8')
  }

  withPorts(text: string): string {
    return text.replaceAll(/\b\d{4}\b/g, (port) => String(this.#ports.get(Number(port)) ?? port))
  }

  async stopServers(): Promise<void> {
    const servers = this.#servers.splice(0)
    for (const server of servers) server.signalGroup('SIGTERM')
    await Promise.all(servers.map((server) => server.ended))
  }

  async close(): Promise<void> {
    this.#cluster.process.kill('SIGTERM')
    await Promise.all([this.#cluster.ended, this.stopServers()])
  }

  /** Runs commands, and returns all of their output. */
  async #type(commands: string): Promise<string> {
    // A gateway that serves files must have no control plane.
    const control = commands.includes('--definitions')
      ? ''
      : 'RAFTWAY_CONTROL=http://127.0.0.1:7400'
    const setup = `export PATH=$PWD/node_modules/.bin:$PATH ${control}\nnpx() { "$@"; }\n`
    const lines = this.withPorts(`${setup}${commands}`)
    if (!FOREGROUND.test(lines)) {
      const { code, text } = await paste(`exec 2>&1; set -eo pipefail; ${lines}`, this.#folder)
      if (code !== 0) throw new Error(`exit ${code} from:\n${commands}\n${text}`)
      return text
    }
    const server = new Command('bash', ['-c', lines], this.#folder)
    this.#servers.push(server)
    await server.says(/gateway is up|part of a cluster|^ACCEPT|^listening/m)
    return server.text
  }
}
