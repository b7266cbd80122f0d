// Simulates machines with namespaces for network, processes and mounts, on a private bridge. Each has its own address, /var/lib and
// `raftway` command. So tests can run the commands of docs/operate/ for three machines unchanged. When the holder process of a box
// ends, everything in the box ends with it.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { Command, LAUNCHER } from './command.ts'

/** Longer than any test. Boxes of a killed test end automatically. */
const HOLD_SECONDS = 900

/** A process that keeps namespaces alive. */
class Holder {
  readonly #unshare: ChildProcess
  /** The first process in the namespaces. */
  readonly pid: number

  private constructor(unshare: ChildProcess, pid: number) {
    this.#unshare = unshare
    this.pid = pid
  }

  static async start(seconds = HOLD_SECONDS): Promise<Holder> {
    const spaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
    const child = spawn('unshare', [...spaces, 'sleep', String(seconds)], { stdio: 'ignore' })
    await once(child, 'spawn')
    const at = `/proc/${child.pid}/task/${child.pid}/children`
    const pid = await until('namespaces', () => {
      const first = readFileSync(at, 'utf8').trim()
      // The process creates its namespaces before it becomes `sleep`.
      const isUp = first !== '' && readFileSync(`/proc/${first}/comm`, 'utf8').trim() === 'sleep'
      return isUp ? Number(first) : null
    })
    return new Holder(child, pid)
  }

  /** Returns the command that runs something inside. */
  enter(args: readonly string[]): readonly string[] {
    return ['-t', String(this.pid), '--net', '--mount', '--pid', ...args]
  }

  async end(): Promise<void> {
    if (this.#unshare.exitCode !== null || this.#unshare.signalCode !== null) return
    const ended = once(this.#unshare, 'exit')
    process.kill(this.pid, 'SIGKILL')
    await ended
  }
}

/** One simulated machine. Commands in it see nothing else. */
export class Box {
  readonly name: string
  readonly address: string
  /** Working directory of its commands. */
  readonly dir: string
  readonly #holder: Holder
  /** Exported variables, which apply to all later commands. */
  readonly #env: NodeJS.ProcessEnv

  constructor(name: string, address: string, parts: { dir: string; holder: Holder; path: string }) {
    this.name = name
    this.address = address
    this.dir = parts.dir
    this.#holder = parts.holder
    this.#env = { ...process.env, PATH: parts.path }
    for (const key of Object.keys(this.#env)) if (key.startsWith('RAFTWAY_')) delete this.#env[key]
  }

  /** Starts shell commands in the background. */
  start(lines: string): Command {
    const args = this.#holder.enter([`--wd=${this.dir}`, 'bash', '-ec', lines])
    return new Command('nsenter', args, this.dir, this.#env)
  }

  /** Runs commands that must succeed, and returns their stdout. Keeps exported variables. */
  async run(lines: string): Promise<string> {
    const command = this.start(lines)
    const { code } = await command.ended
    if (code !== 0) throw new Error(`${this.name}: exit ${code} from:\n${lines}\n${command.text}`)
    for (const [, name = '', value = ''] of lines.matchAll(/^export (\w+)=(.*)$/gm)) {
      this.#env[name] = value
    }
    return command.out
  }

  /** Ends the box with everything in it, like a power failure. Its disk stays. */
  async end(): Promise<void> {
    await this.#holder.end()
  }
}

/** Several boxes on one network. */
export class Boxes {
  readonly #dir: string
  readonly #boxes: readonly Box[]
  readonly #bridge: Bridge

  private constructor(dir: string, boxes: readonly Box[], bridge: Bridge) {
    this.#dir = dir
    this.#boxes = boxes
    this.#bridge = bridge
  }

  /** Creates boxes with these names. The first has address 10.0.0.1, the second 10.0.0.2, and so on. */
  static async open(names: readonly string[]): Promise<Boxes> {
    const dir = temporaryFolder()
    const bin = join(dir, 'bin')
    await mkdir(bin)
    const script = `#!/bin/sh\nexec '${process.execPath}' '${LAUNCHER}' "$@"\n`
    await writeFile(join(bin, 'raftway'), script, { mode: 0o755 })
    const path = `${bin}:${process.env['PATH'] ?? ''}`
    const bridge = await Bridge.open()
    const boxes: Box[] = []
    for (const [at, name] of names.entries()) {
      const holder = await Holder.start()
      const address = `10.0.0.${at + 1}`
      bridge.connect(holder.pid, address)
      const own = join(dir, name)
      await mkdir(join(own, 'var-lib'), { recursive: true })
      within(holder, ['mount', '--bind', join(own, 'var-lib'), '/var/lib'])
      boxes.push(new Box(name, address, { dir: own, holder, path }))
    }
    return new Boxes(dir, boxes, bridge)
  }

  /** Returns a box by name. */
  box(name: string): Box {
    const found = this.#boxes.find((one) => one.name === name)
    if (found === undefined) throw new Error(`no box is called ${name}`)
    return found
  }

  /** Ends everything in every box, and removes network and folders. */
  async close(): Promise<void> {
    for (const box of this.#boxes) await box.end()
    await this.#bridge.close()
    await rm(this.#dir, { recursive: true, force: true })
  }
}

/** A private network, 10.0.0.0/24, in a namespace of its own. */
export class Bridge {
  readonly #holder: Holder
  #ports = 0

  private constructor(holder: Holder) {
    this.#holder = holder
  }

  /** `address` is for the programs of `start`. The network ends by itself after `seconds`. */
  static async open(
    options: { readonly address?: string; readonly seconds?: number } = {},
  ): Promise<Bridge> {
    const holder = await Holder.start(options.seconds)
    // Otherwise the bridge takes the hardware address of one of its ports, which may go away.
    within(holder, ['ip', 'link', 'add', 'br0', 'address', '02:00:00:00:00:01', 'type', 'bridge'])
    within(holder, ['ip', 'link', 'set', 'br0', 'up'])
    if (options.address !== undefined)
      within(holder, ['ip', 'address', 'add', `${options.address}/24`, 'dev', 'br0'])
    return new Bridge(holder)
  }

  /** Gives the network namespace of a process an address on this network. */
  connect(pid: number, address: string): void {
    const port = `p${this.#ports++}`
    // The process has no id within the bridge's namespaces, so only the network is entered.
    const ip = (at: number, line: string) =>
      execFileSync('nsenter', ['-t', String(at), '--net', 'ip', ...line.split(' ')])
    ip(this.#holder.pid, `link add ${port} type veth peer name eth0 netns ${pid}`)
    ip(this.#holder.pid, `link set ${port} master br0 up`)
    ip(pid, `address add ${address}/24 dev eth0`)
    ip(pid, 'link set eth0 up')
    ip(pid, 'link set lo up')
  }

  /** Starts a program on this network. The caller must end it. */
  start(command: readonly string[]): Command {
    return new Command('nsenter', ['-t', String(this.#holder.pid), '--net', ...command], '/')
  }

  close(): Promise<void> {
    return this.#holder.end()
  }
}

function within(holder: Holder, command: readonly string[]): void {
  execFileSync('nsenter', [...holder.enter(command)], { stdio: ['ignore', 'ignore', 'pipe'] })
}
