// Goal: every command in the guides works as written, and prints what the guide shows. Method: one local cluster from `npm start`. The
// blocks of a page run from top to bottom in one folder:
// - ```yaml pets.yaml: saved as a file with this name.
// - ```sh dev: executed. A server that it starts runs until the end of the page.
// - ```text right after it: lines that must appear in the output, in this order. `…` matches any text.
// @module-tag smoke
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { freePort } from '../free-port.ts'
import { blocksOf, PAGES, shown, type Block } from '../pages.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { Command, LAUNCHER, paste, ROOT } from './command.ts'

/** Ports of the second gateway, of Streams, and of targets that the guides start. */
const FURTHER_PORTS = [
  8090, 8091, 8100, 8101, 8102, 8110, 8111, 8120, 8121, 8130, 8131, 8140, 8141, 7443, 9101, 9102,
  9443, 7080,
]

/** Matches blocks that run until Ctrl-C. */
const FOREGROUND = /(gateway|server) start|s_server|^node \S+-server\.mjs/m

type DevPlan = {
  readonly nodes: readonly { readonly api: number }[]
  readonly gateways: readonly {
    readonly http: number
    readonly https: number
    readonly status: number
  }[]
  readonly target: number
}

describe('the commands of', () => {
  let folder = ''
  let cluster: Command
  /** Port in the pages → port in this run. */
  const ports = new Map<string, string>()
  const running: Command[] = []

  beforeAll(async () => {
    folder = temporaryFolder()
    const data = join(folder, '.raftway')
    const args = ['dev', '--ports', 'auto', '--data-dir', data]
    cluster = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
    await cluster.says(/cluster status --control \S+\n$/)
    await mkdir(join(folder, 'node_modules/.bin'), { recursive: true })
    await symlink(LAUNCHER, join(folder, 'node_modules/.bin/raftway'))
    await symlink(join(data, 'examples'), join(folder, 'examples'))
    const plan = JSON.parse(await readFile(join(data, 'dev.json'), 'utf8')) as DevPlan
    plan.nodes.forEach(({ api }, at) => ports.set(String(7400 + 10 * at), String(api)))
    ports.set('8080', String(plan.gateways[0]?.http))
    ports.set('8443', String(plan.gateways[0]?.https))
    ports.set('8081', String(plan.gateways[0]?.status))
    ports.set('9000', String(plan.target))
    for (const port of FURTHER_PORTS) ports.set(String(port), String(await freePort()))
  })

  afterEach(async () => {
    const servers = running.splice(0)
    for (const server of servers) server.signalGroup('SIGTERM')
    await Promise.all(servers.map((server) => server.ended))
  })

  afterAll(async () => {
    cluster.signalGroup('SIGTERM')
    await cluster.ended
  })

  function withPorts(text: string): string {
    return text.replaceAll(/\b\d{4}\b/g, (port) => ports.get(port) ?? port)
  }

  /** Runs commands, and returns all of their output. */
  async function type(block: Block): Promise<string> {
    // A gateway that serves files must have no control plane.
    const control = block.text.includes('--definitions')
      ? ''
      : 'RAFTWAY_CONTROL=http://127.0.0.1:7400'
    const setup = `export PATH=$PWD/node_modules/.bin:$PATH ${control}\nnpx() { "$@"; }\n`
    const lines = withPorts(`${setup}${block.text}`)
    if (!FOREGROUND.test(lines)) {
      const { code, text } = await paste(`exec 2>&1; set -eo pipefail; ${lines}`, folder)
      if (code !== 0) throw new Error(`exit ${code} from:\n${block.text}\n${text}`)
      return text
    }
    const server = new Command('bash', ['-c', lines], folder)
    running.push(server)
    await server.says(/gateway is up|part of a cluster|^ACCEPT|^listening/m)
    return server.text
  }

  const typed = PAGES.filter(
    (page) => page !== 'README.md' && blocksOf(page).some(({ mark }) => mark === 'dev'),
  )

  test.each(typed)('%s', async (page) => {
    let printed: string | null = null
    const differing: object[] = []
    for (const block of blocksOf(page)) {
      const isOutput = block.language === 'text' && printed !== null
      if (isOutput && !shown(withPorts(block.text)).test(printed ?? '')) {
        differing.push({ page: block.text, printed })
      }
      printed = null
      if (/^[\w/-]+\.\w+$/.test(block.mark)) {
        const file = join(folder, block.mark)
        await mkdir(dirname(file), { recursive: true })
        await writeFile(file, withPorts(block.text))
      }
      if (block.mark === 'dev') printed = await type(block)
    }
    expect(differing).toEqual([])
  })
})
