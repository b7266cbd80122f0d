import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { withClient } from '#cli/client/client-options.ts'
import { raftway } from '../../cli/terminal.ts'
import { freePort } from '../../free-port.ts'
import { pathOf } from '../../programs.ts'
import { Fleet, type Process } from '../processes.ts'
import { eventually } from '../../kit/until.ts'
import { FakeClock } from './fake-clock.ts'
import { SmallDisk } from './small-disk.ts'

/** A node or gateway with a clock and a disk of its own. */
export type Machine = {
  readonly process: Process
  readonly clock: FakeClock
  readonly disk: SmallDisk
}

export const BACKUP_EVERY_MS = 5_000
export const BACKUPS_KEPT = 3
/** The body of every response of the target. The cache keeps one of this size in a file. */
export const BODY = '0123456789'.repeat(10_000)

/** Three nodes with TLS, backups and analytics, two gateways and a target. Needs root and libfaketime. */
export class Site {
  readonly nodes: Machine[] = []
  readonly gateways: (Machine & { readonly traffic: string })[] = []
  readonly #fleet: Fleet
  readonly #disks: SmallDisk[] = []
  readonly #target: Server = createServer((_request, response) => {
    response.writeHead(200, { 'Cache-Control': 'public, max-age=3600' }).end(BODY)
  })
  readonly #onExit = (): void => {
    for (const { process: child } of this.machines) child.killNow()
  }
  #token = ''

  private constructor(fleet: Fleet) {
    this.#fleet = fleet
    process.once('exit', this.#onExit)
  }

  /** Resolves when all processes serve. */
  static async start(): Promise<Site> {
    const site = new Site(new Fleet())
    try {
      await once(site.#target.listen(0, '127.0.0.1'), 'listening')
      await site.#startNodes()
      for (const name of ['gw1', 'gw2']) await site.#startGateway(name)
      return site
    } catch (cause) {
      await site.close()
      throw new Error(`${String(cause)}\n${site.tails}`, { cause })
    }
  }

  get machines(): readonly Machine[] {
    return [...this.nodes, ...this.gateways]
  }

  get targetUrl(): string {
    return `http://127.0.0.1:${(this.#target.address() as AddressInfo).port}`
  }

  /** The last warnings and errors of every process. */
  get tails(): string {
    const tails = this.machines.map(({ process: { name, output } }) => {
      const lines = output.split('\n').filter((line) => !line.startsWith('{"level":"info"'))
      return `── ${name}\n${lines.join('\n').slice(-1_500)}`
    })
    return tails.join('\n')
  }

  /** The folder with a node's backups. It is on the node's disk. */
  backupsOf({ disk }: Machine): string {
    return join(disk.path, 'backups')
  }

  /** Runs a command as the admin, and returns its JSON output. Throws if it fails. */
  async run<T>(line: string, { stdin = '', nodes = this.nodes } = {}): Promise<T> {
    const control = nodes.map(({ process: { url } }) => url).join(',')
    const env = { RAFTWAY_CONTROL: control, RAFTWAY_TOKEN: this.#token }
    const { exit, out, said } = await raftway([...line.split(' '), '-o', 'json'], { env, stdin })
    if (exit !== 0) throw new Error(`raftway ${line}: exit ${exit}: ${said}`)
    return JSON.parse(out) as T
  }

  /** Sends a POST without a body as the admin. Throws if it fails. */
  async post(path: `/${string}`): Promise<void> {
    const control = this.nodes.map(({ process: { url } }) => url).join(',')
    const args = {
      control,
      token: this.#token,
      context: undefined,
      'token-file': undefined,
      ca: undefined,
    }
    await withClient(args, { env: {}, log() {} }, (client) =>
      client.call({ route: `POST ${path}`, response: null }),
    )
  }

  async close(): Promise<void> {
    process.off('exit', this.#onExit)
    await Promise.all(this.machines.map(({ process: child }) => child.kill('SIGKILL')))
    this.#target.close().closeAllConnections()
    // The analytics process of a node ends a moment after the node.
    for (const disk of this.#disks)
      await eventually('an unused disk', () => disk.unmount().then(() => true))
    await this.#fleet.close()
  }

  async #hardware(name: string, megabytes: number): Promise<Omit<Machine, 'process'>> {
    const clock = new FakeClock(join(this.#fleet.dir, `${name}.clock`), pathOf('libfaketime'))
    await clock.set(0)
    const disk = await SmallDisk.mount(join(this.#fleet.dir, name), megabytes)
    this.#disks.push(disk)
    return { clock, disk }
  }

  async #startNodes(): Promise<void> {
    const founding = join(this.#fleet.dir, 'founding.token')
    const { out } = await raftway(['token', 'create', '--role', 'node', '--founding'])
    await writeFile(founding, out, { mode: 0o600 })
    const peers = await Promise.all([1, 2, 3].map(async () => `127.0.0.1:${await freePort()}`))
    for (const [at, peer] of peers.entries()) {
      const { clock, disk } = await this.#hardware(`n${at + 1}`, 128)
      const options = ['--join', peers.join(','), '--expect', '3', '--join-token', `@${founding}`]
      options.push('--disk-reserve', '8MiB', '--analytics', 'on')
      options.push('--backup-to', join(disk.path, 'backups'), '--backup-keep', `${BACKUPS_KEPT}`)
      options.push('--backup-every', `${BACKUP_EVERY_MS / 1_000}s`)
      const plan = { apiPort: await freePort(), peer, options, dataDir: join(disk.path, 'data') }
      const node = this.#fleet.addNode({ ...plan, scheme: 'https', env: clock.env })
      this.nodes.push({ process: node, clock, disk })
      node.start()
    }
    this.#token = await eventually('the first admin token', () =>
      this.nodes.flatMap(({ process: { output } }) => /rwt_bootstrap\S+/.exec(output) ?? []).at(0),
    )
  }

  async #startGateway(name: string): Promise<void> {
    const { clock, disk } = await this.#hardware(name, 32)
    const create = `token create --role gateway --name ${name}`
    const { token } = await this.run<{ token: string }>(create)
    const gateway = await this.#fleet.gateway(['--token', token], this.#fleet.nodes, clock.env)
    this.gateways.push({ process: gateway, traffic: gateway.traffic, clock, disk })
    await gateway.ready()
  }
}
