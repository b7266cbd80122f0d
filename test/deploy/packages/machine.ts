import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from '../../processes/command.ts'
import { until } from '../../kit/until.ts'

const NAMESPACES = ['mount', 'pid', 'net', 'uts', 'ipc', 'cgroup'] as const
/** What a test must declare with `needs` to run machines. */
export const MACHINE_NEEDS = [
  'root',
  'mmdebstrap',
  'dpkg-deb',
  'rpmbuild',
  'unshare',
  'nsenter',
  'ip',
]
/** Packages that a typical Debian server has, and a minimal installation lacks. `rpm` stands in for another distribution. */
const PROGRAMS = ['systemd-sysv', 'curl', 'openssl', 'libatomic1', 'openssh-server', 'rpm']

/** Installs a fresh Debian into a tar file, from the sources of this machine. Takes most of a minute. */
export async function installDebian(file: string): Promise<void> {
  const suite = /^VERSION_CODENAME=(.*)$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? ''
  const omitted = ['man', 'locale', 'doc'].map(
    (name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`,
  )
  const kept = ['raftway*', 'raftway/*'].map(
    (name) => `--dpkgopt=path-include=/usr/share/doc/${name}`,
  )
  const included = `--include=${PROGRAMS.join(',')}`
  const options = [
    '--quiet',
    '--variant=apt',
    included,
    '--dpkgopt=force-unsafe-io',
    ...omitted,
    ...kept,
  ]
  const install = new Command('mmdebstrap', [...options, suite, file], '/')
  const { code } = await install.ended
  if (code !== 0) throw new Error(`mmdebstrap: exit ${code}\n${install.text}`)
}

/** Unpacks the tar file of `installDebian` into a new folder, for a machine or for programs that change its disk. */
export function unpackDisk(file: string, root: string): void {
  mkdirSync(root)
  execFileSync('tar', ['-xf', file, '-C', root])
}

/** Writes a copy of a deb with a later version to `<tree>.deb`, and returns that path. */
export function makeUpgrade(deb: string, tree: string): string {
  execFileSync('dpkg-deb', ['--raw-extract', deb, tree])
  execFileSync('sed', ['-i', 's/^Version: .*/&.1/', join(tree, 'DEBIAN/control')])
  execFileSync('dpkg-deb', ['-Znone', '--build', tree, `${tree}.deb`])
  return `${tree}.deb`
}

/** A Debian machine with a running systemd, made of namespaces. It has its own ports. */
export class Machine {
  /** Its disk. */
  readonly root: string
  readonly #outer: ChildProcess
  /** Its first process, as this machine sees it. */
  readonly pid: number

  private constructor(root: string, outer: ChildProcess, pid: number) {
    this.root = root
    this.#outer = outer
    this.pid = pid
  }

  /** Boots the disk in the folder `root`, which `unpackDisk` wrote. */
  static async boot(root: string): Promise<Machine> {
    const options = NAMESPACES.map((name) => `--${name}`)
    const script = join(import.meta.dirname, 'boot.sh')
    const args = [
      ...options,
      '--propagation',
      'private',
      '--fork',
      '--kill-child',
      'bash',
      script,
      root,
      controlGroupOf(root),
    ]
    const outer = spawn('unshare', args, { stdio: 'ignore' })
    const pid = await until(
      'a first process',
      () => Number(readFileSync(`/proc/${outer.pid}/task/${outer.pid}/children`, 'utf8')) || null,
    )
    const machine = new Machine(root, outer, pid)
    await until(
      () => `the boot: ${readFileSync(`${root}.log`, 'utf8').slice(-2_000)}`,
      async () => (await machine.try('systemctl is-system-running')).text.includes('running'),
    ).catch(async (error: unknown) => {
      await machine.close()
      throw error
    })
    return machine
  }

  /** Runs commands as root, in /root. Returns the exit code and all output. */
  async try(lines: string): Promise<{ readonly code: number | null; readonly text: string }> {
    const enter = ['-t', String(this.pid), ...'-m -p -n -u -i -C -r -w'.split(' ')]
    const env = [
      'env',
      '-i',
      'HOME=/root',
      'PATH=/usr/sbin:/usr/bin:/sbin:/bin',
      'LC_ALL=C.UTF-8',
      'DEBIAN_FRONTEND=noninteractive',
    ]
    const script = `exec 2>&1; cd; ${lines}`
    const command = new Command('nsenter', [...enter, ...env, 'bash', '-ec', script], '/')
    const { code } = await command.ended
    return { code, text: command.out }
  }

  /** Runs commands that must succeed. Returns their output. */
  async type(lines: string): Promise<string> {
    const { code, text } = await this.try(lines)
    if (code === 0) return text
    const journal = await this.try('journalctl --no-pager -n 30')
    throw new Error(`exit ${code} from: ${lines}\n${text}\n--- journal\n${journal.text}`)
  }

  /** Ends every process of the machine. Its disk stays. */
  async close(): Promise<void> {
    const ended = once(this.#outer, 'exit')
    process.kill(this.pid, 'SIGKILL')
    await ended
    const remove = 'mount -t cgroup2 cgroup2 /mnt; find "/mnt/$0" -depth -type d -delete'
    execFileSync('unshare', ['--mount', '--cgroup', 'sh', '-ec', remove, controlGroupOf(this.root)])
  }
}

function controlGroupOf(root: string): string {
  return `machine${root.replaceAll('/', '-')}`
}
