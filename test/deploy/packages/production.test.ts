// Goal: no request fails while an operator follows the page "Going to production". Method: type its commands in order, on Debian machines
// that are made of namespaces and run the real systemd and sshd. TEST_DISK and TEST_PACKAGES save minutes, as in packages.test.ts.
// @module-tag packages
import { execFileSync } from 'node:child_process'
import { existsSync, globSync } from 'node:fs'
import { copyFile, link, mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../kit/folders.ts'
import { until } from '../../kit/until.ts'
import { blocksOf, shown } from '../../pages.ts'
import { Bridge } from '../../processes/boxes.ts'
import { pasteWell, ROOT, type Command } from '../../processes/command.ts'
import { needs } from '../../skips/needs.ts'
import { installDebian, Machine, MACHINE_NEEDS, makeUpgrade, unpackDisk } from './machine.ts'

const NODES = ['n1', 'n2', 'n3']
const GATEWAYS = ['gw1', 'gw2']
const NAMES = [...NODES, ...GATEWAYS]
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  all: NAMES,
  nodes: NODES,
  gateways: GATEWAYS,
  // Any machine that is not a node will do.
  workstation: ['gw2'],
}
const addressOf = (name: string): string => `10.0.0.${NAMES.indexOf(name) + 1}`

describe('going to production', needs(...MACHINE_NEEDS, 'ssh-keygen'), () => {
  const blocks = [...blocksOf('docs/operate/production.md')]
  const machines = new Map<string, Machine>()
  const stack = new AsyncDisposableStack()
  let folder = ''
  let disk = process.env['TEST_DISK'] ?? ''
  let debs = { first: '', next: '' }
  let bridge: Bridge
  let traffic: Command
  let boots = 0

  beforeAll(async () => {
    folder = temporaryFolder()
    const packages = process.env['TEST_PACKAGES'] ?? join(ROOT, 'dist/packages')
    const install = disk === '' ? installDebian((disk = join(folder, 'disk.tar'))) : null
    if (process.env['TEST_PACKAGES'] === undefined)
      await pasteWell('rm -rf dist/packages; npm run package -- deb 2>&1', ROOT)
    await install
    const [built = ''] = globSync(join(packages, '*.deb'))
    const first = join(folder, basename(built))
    await copyFile(built, first)
    debs = { first, next: makeUpgrade(first, join(folder, 'raftway_next')) }
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(folder, 'id_ed25519')])
    bridge = await Bridge.open({ address: '10.0.0.9', seconds: 3_600 })
    stack.defer(() => bridge.close())
    stack.defer(
      async () => void (await Promise.all([...machines.values()].map((each) => each.close()))),
    )
    for (const name of NAMES) await boot(name)
    const program = join(import.meta.dirname, 'steady-traffic.ts')
    traffic = bridge.start([process.execPath, program, home('n1')])
    stack.defer(() => void traffic.process.kill('SIGKILL'))
    await traffic.says(/listening/)
  })

  afterAll(() => stack.disposeAsync())

  /** A fresh machine with a name, an address, SSH access, and both packages in root's home directory. */
  async function boot(name: string): Promise<void> {
    const root = join(folder, `machine-${boots++}`)
    unpackDisk(disk, root)
    await Promise.all(
      ['.ssh', 'next'].map((each) => mkdir(join(root, 'root', each), { recursive: true })),
    )
    await link(debs.first, join(root, 'root', basename(debs.first)))
    await link(debs.next, join(root, 'root/next', basename(debs.next)))
    await copyFile(join(folder, 'id_ed25519'), join(root, 'root/.ssh/id_ed25519'))
    await copyFile(join(folder, 'id_ed25519.pub'), join(root, 'root/.ssh/authorized_keys'))
    await writeFile(join(root, 'root/.ssh/config'), 'StrictHostKeyChecking no\nLogLevel ERROR\n')
    await writeFile(join(root, 'etc/hostname'), `${name}\n`)
    const hosts = NAMES.map((each) => `${addressOf(each)} ${each}\n`)
    await writeFile(join(root, 'etc/hosts'), `127.0.0.1 localhost\n${hosts.join('')}`)
    const booted = await Machine.boot(root)
    machines.set(name, booted)
    bridge.connect(booted.pid, addressOf(name))
  }

  function machine(name: string): Machine {
    const found = machines.get(name)
    if (found === undefined) throw new Error(`no machine is called ${name}`)
    return found
  }

  function home(name: string): string {
    return join(machine(name).root, 'root')
  }

  /** Types the next shell block, which must contain these words, on each of its machines in turn. Checks the output that the page shows. */
  async function type(words: string, input = ''): Promise<void> {
    if (blocks[0]?.language === 'yaml') {
      await writeFile(join(home('n1'), blocks[0].mark), blocks[0].text)
      blocks.shift()
    }
    const { mark = '', text = '' } = blocks.shift() ?? {}
    expect(text).toContain(words)
    const where = mark.replace('production ', '')
    let printed = ''
    for (const name of GROUPS[where] ?? [where])
      printed = await machine(name).type(`exec <<<'${input}'\n${text}`)
    const output = blocks[0]?.language === 'text' ? blocks.shift() : undefined
    expect(printed).toMatch(shown(output?.text ?? ''))
    expect(traffic.text).not.toContain('failure')
  }

  /** Waits for what the page says will happen within seconds. */
  async function untilShown(command: string, pattern: RegExp): Promise<void> {
    let text = ''
    await until(
      () => `${pattern} in:\n${text}`,
      async () => pattern.test((text = (await machine('n1').try(command)).text)),
    )
  }

  test('from the package to a protected API on two gateways', async () => {
    await type('apt-get install')
    await type('disable --now raftway-server')
    await type('--founding')
    await type('raftway-secrets')
    await copyFile(
      join(home('gw2'), 'raftway-secrets/founding.token'),
      join(folder, 'founding.token'),
    )
    await type('expect: 3')
    const hasToken = (name: string) =>
      existsSync(join(machine(name).root, 'var/lib/raftway/admin.token'))
    await until('the first token', () => NODES.some(hasToken))
    await type('raftway login')
    await type('rm founding.token')
    await type('--role gateway')
    await type('enable --now raftway-gateway')
    await untilShown('raftway cluster status', /gateways: 2 connected/)
    await type('openssl req')
    await type('raftway apply')
    expect(NODES.filter(hasToken)).toHaveLength(1)
    traffic.process.kill('SIGHUP')
  })

  test('backup and upgrade', async () => {
    await type('backup save')
    const pids = () =>
      Promise.all(
        GATEWAYS.map((name) => machine(name).type('systemctl show -P MainPID raftway-gateway')),
      )
    const before = await pids()
    await type('raftway server health --ready')
    await type('apt-get install')
    for (const [at, pid] of (await pids()).entries()) expect(pid).not.toBe(before[at])
    // The old processes end once they have closed their WebSockets.
    for (const [at, name] of GATEWAYS.entries())
      await until(
        'the drain',
        async () => (await machine(name).try(`test -e /proc/${before[at]}`)).code !== 0,
      )
    await untilShown('raftway doctor', /no problems found/)
  })

  test('the loss of a node', async () => {
    await machine('n1').type('raftway cluster transfer-leader n3')
    await machine('n3').close()
    await boot('n3')
    await untilShown('raftway cluster status', /n3 +voter +- +down/)
    await type('raftway doctor')
    await type('apt-get install')
    await type('cluster remove n3')
    await untilShown('raftway cluster status', /voters: 3 of 3 up[^]*gateways: 2 connected\n/)
    await type('raftway doctor')
    expect(await machine('n3').type('ls /var/lib/raftway')).toContain('standalone-1')
  })

  test('a restore', async () => {
    await type('key revoke')
    traffic.process.kill('SIGUSR2')
    await type('systemctl stop')
    await copyFile(join(folder, 'founding.token'), join(home('n1'), 'founding.token'))
    await type('cluster.id')
    await type('backup restore')
    await untilShown('raftway cluster status', /voters: 3 of 3 up[^]*gateways: 2 connected/)
    await type('--repeat-revocations', 'confirm')
    await untilShown('raftway doctor', /no problems found/)
    await type('raftway doctor')
    expect(blocks).toEqual([])
  })

  test('no request has failed, and the revoked key has never worked again', async () => {
    const call =
      'curl -s --cacert api.crt --resolve api.example.com:443:10.0.0.5 https://api.example.com/'
    expect(await machine('n1').type(`${call} -H "X-Api-Key: $(cat laptop.key)"`)).toContain(
      'API_KEY',
    )
    traffic.process.kill('SIGTERM')
    const [, json = ''] = await traffic.says(/^totals (.*)$/m)
    console.log(`Going to production: ${json}`)
    const { failures, orderlyCloses, ...counts } = JSON.parse(json) as Record<string, number>
    expect({ failures, orderlyCloses }).toEqual({ failures: 0, orderlyCloses: GATEWAYS.length })
    for (const count of Object.values(counts)) expect(count).toBeGreaterThan(10)
  })
})
