// Goal: the packages install, run, upgrade and uninstall as the page "Install" describes. Method: build them, and use them on fresh
// Debian machines that are made of namespaces and run the real systemd. To save minutes: TEST_DISK=FILE is a tar file from an earlier
// `installDebian`, and TEST_PACKAGES=DIR has prebuilt packages.
// @module-tag packages
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import { blocksOf, readPage, shown } from '../../pages.ts'
import { pasteWell, ROOT } from '../../processes/command.ts'
import { isInstalled } from '../../install/recipe.ts'
import { OAUTH2_PROXY } from '../../servers/catalog/oauth2-proxy.ts'
import { PEBBLE } from '../../servers/catalog/pebble.ts'
import { has, needs, skipWithout } from '../../skips/needs.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { installDebian, Machine, MACHINE_NEEDS, makeUpgrade, unpackDisk } from './machine.ts'
import { startOutsideWorld } from './outside-world.ts'

const UNITS = ['raftway-server.service', 'raftway-gateway.service']
const FORMATS = has('buildah') ? 'deb rpm image' : 'deb rpm'
const WITH_TOKEN = 'export RAFTWAY_TOKEN_FILE=/var/lib/raftway/admin.token;'

describe('packages', needs(...MACHINE_NEEDS), () => {
  let folder = ''
  let disk = process.env['TEST_DISK'] ?? ''
  const packages = process.env['TEST_PACKAGES'] ?? join(ROOT, 'dist/packages')
  const machines: Machine[] = []
  /** What `npm run package` printed. Null if the packages were given. */
  let steps: string | null = null

  beforeAll(async () => {
    folder = temporaryFolder()
    const install = disk === '' ? installDebian(join(folder, 'disk.tar')) : null
    if (disk === '') disk = join(folder, 'disk.tar')
    if (process.env['TEST_PACKAGES'] === undefined) {
      steps = await pasteWell(`rm -rf dist/packages; npm run package -- ${FORMATS} 2>&1`, ROOT)
    }
    await install
  })

  afterEach(async () => {
    await Promise.all(machines.splice(0).map((machine) => machine.close()))
  })

  test('building shows its steps', ({ skip }) => {
    if (steps === null) skip('TEST_PACKAGES is set')
    expect(steps).toMatch(/Bundling the program[^]*Building the deb[^]*Finished the deb/)
  })

  function packageFile(pattern: string): string {
    const files = globSync(join(packages, pattern))
    expect(files).toHaveLength(1)
    return files[0] ?? ''
  }

  /** A fresh machine. `prepare` may change its disk before it boots. */
  async function boot(name: string, prepare = async (_root: string) => {}): Promise<Machine> {
    const root = join(folder, name)
    unpackDisk(disk, root)
    await prepare(root)
    const machine = await Machine.boot(root)
    machines.push(machine)
    return machine
  }

  /** Copies the Debian package into root's home directory. */
  async function bringDeb(root: string): Promise<void> {
    await copyFile(packageFile('*.deb'), join(root, 'root/raftway_1.deb'))
  }

  test('the deb has its installed size', () => {
    const fields = execFileSync('dpkg-deb', ['--field', packageFile('*.deb')], { encoding: 'utf8' })
    expect(fields).toMatch(/^Installed-Size: [1-9]\d+$/m)
  })

  test('a newcomer gets from a Debian machine to a protected API behind TLS by following the page "Install"', async () => {
    const machine = await boot('newcomer', bringDeb)
    const context: string[] = []
    let printed = ''
    const differing: object[] = []
    for (const { mark, language, text } of blocksOf('docs/operate/install.md')) {
      if (language === 'text' && !shown(text).test(printed)) differing.push({ page: text, printed })
      if (mark.endsWith('.yaml')) await writeFile(join(machine.root, 'root', mark), text)
      if (mark !== 'machine') continue
      if (text.includes('consumer create')) await startService(machine)
      // One shell runs the whole page, so variables and functions persist.
      printed = await machine.type(`${context.join('\n')}\n${text}`)
      context.push(...(text.match(/^(export|call\(\)) .*$/gm) ?? []))
    }
    expect(differing).toEqual([])
    expect(printed).toMatch(/API_KEY_MISSING[^]*hello alice/)
    expect(await machine.type('curl -sSL http://127.0.0.1:7400/console/docs/')).toContain('<h1 id=')
  })

  test('a newcomer gets from the deb to an API with an automatic certificate, behind oauth2-proxy, by following three pages', async (context) => {
    for (const server of [PEBBLE, OAUTH2_PROXY])
      if (!isInstalled(server)) skipWithout(server.name, context)
    const machine = await boot('first-week', bringDeb)
    const block = (page: string, part: string): string =>
      (
        blocksOf(`docs/${page}.md`).find(({ text }) => text.includes(part))?.text ?? 'false'
      ).replaceAll('shop.example.com', 'wiki.example.com')
    const type = (page: string, part: string) => machine.type(`${WITH_TOKEN} ${block(page, part)}`)
    const save = (name: string, text: string) => writeFile(join(machine.root, 'root', name), text)

    await type('operate/install', 'apt-get install')
    await type('operate/install', 'enable --now raftway-gateway')
    const outside = await startOutsideWorld(machine, 'wiki.example.com')
    await startService(machine, 'x-auth-request-email')

    const certificates = 'guides/automatic-certificates'
    // This block is indented, because it belongs to a list.
    const [ports = 'false'] = /cat >>[^`]+/.exec(readPage(`docs/${certificates}.md`)) ?? []
    await machine.type(ports.replaceAll(/^ +/gm, ''))
    await machine.type(`cp ${outside.trust} authority.crt`)
    await save(
      'shop-tls.yaml',
      `${block(certificates, 'name: shop')}    directory: ${outside.directory}\n    trust: { file: authority.crt }\n`,
    )
    await type(certificates, 'apply -f')
    await expect
      .poll(() => type(certificates, 'get certificates'), { interval: 200 })
      .toContain('valid, renews')

    const login = 'guides/single-sign-on'
    await save(
      'proxy.sh',
      block(login, 'COOKIE_SECRET').replace('https://id.example.com', outside.issuer),
    )
    await machine.type('systemd-run --quiet bash /root/proxy.sh')
    await save('wiki.yaml', block(login, 'name: wiki').replace(':9000', ':3000'))
    await type(login, 'apply -f wiki.yaml')
    const visit = `curl -sS --cacert ${outside.root} -L -b '' 'https://wiki.example.com/page'`
    await expect
      .poll(async () => (await machine.try(visit)).text, { interval: 200 })
      .toBe('hello user@example.com')
    expect(
      await machine.type(`${visit} -H 'Accept: application/json' -o /dev/null -w '%{http_code}'`),
    ).toBe('401')
  })

  /** The service on port 3000 that the page protects. It greets the value of `header`. */
  async function startService(machine: Machine, header = 'x-consumer-name'): Promise<void> {
    const code = `require('http').createServer((q, a) => a.end('hello ' + q.headers['${header}'])).listen(3000)`
    await writeFile(join(machine.root, 'root/service.cjs'), code)
    await machine.type('systemd-run --quiet /usr/lib/raftway/bin/node /root/service.cjs')
  }

  test('the services are hardened, and options and data survive an upgrade and a removal', async () => {
    const machine = await boot('deb', bringDeb)
    const installed = await machine.type('apt-get install -y ./raftway_1.deb')
    expect(installed).toContain('/var/lib/raftway/admin.token')

    // systemd's own assessment of the services.
    expect(await machine.type(`systemd-analyze verify ${UNITS.join(' ')}`)).toBe('')
    const security = 'systemd-analyze security --offline=true --threshold=29 --no-pager'
    for (const unit of UNITS) await machine.type(`${security} /usr/lib/systemd/system/${unit}`)
    expect(await stateOf(machine)).toEqual(['enabled active', 'disabled inactive'])

    // Other users of the machine are not admins, and cannot become admins.
    const asNobody = 'runuser -u nobody -- '
    expect((await machine.try(`${asNobody} raftway get apis`)).code).toBe(7)
    expect((await machine.try(`${asNobody} cat /var/lib/raftway/admin.token`)).code).not.toBe(0)
    expect((await machine.try(`${asNobody} cat /etc/raftway/seal.key`)).code).not.toBe(0)
    expect((await machine.try(`${asNobody} cat /etc/raftway/gateway.yaml`)).code).not.toBe(0)

    // A compromised gateway cannot read the node's data or its seal key.
    const gatewayUser = (await machine.type('systemctl show -P User raftway-gateway')).trim()
    const asGateway = `runuser -u ${gatewayUser} -- `
    expect((await machine.try(`${asGateway} ls /var/lib/raftway`)).code).not.toBe(0)
    expect((await machine.try(`${asGateway} cat /etc/raftway/seal.key`)).code).not.toBe(0)
    expect(
      (await machine.type('systemctl show -P SupplementaryGroups raftway-gateway')).trim(),
    ).toBe('')

    // All parts work in the sandbox of the service, the store for access records too.
    await machine.type('echo analytics-keep: 7d >> /etc/raftway/server.yaml')
    await machine.type('systemctl restart raftway-server; raftway server health --ready')
    await machine.type(`${WITH_TOKEN} raftway traffic stats; raftway consumer create alice`)

    const next = makeUpgrade(packageFile('*.deb'), join(folder, 'next'))
    await copyFile(next, join(machine.root, 'root/raftway_2.deb'))
    const before = await machine.type('systemctl show -P MainPID raftway-server')
    await machine.type('apt-get install -y ./raftway_2.deb')
    expect(await machine.type('systemctl show -P MainPID raftway-server')).not.toBe(before)
    expect(await stateOf(machine)).toEqual(['enabled active', 'disabled inactive'])
    await expectAlice(machine)

    await machine.type('apt-get remove -y raftway')
    const running = 'cat /proc/[0-9]*/cmdline | tr -d "\\0"'
    expect(await machine.type(running)).not.toContain('/usr/bin/raftway')
    expect(await machine.type('cat /etc/raftway/server.yaml')).toContain('analytics-keep: 7d')
    expect(await machine.type('ls /var/lib/raftway/admin.token')).toContain('admin.token')
  })

  test.for(['deb', 'rpm'] as const)(
    'an upgrade of the %s reloads the gateway, and keeps the files of the old process',
    async (format) => {
      const machine = await boot(`reload-${format}`, async (root) => {
        if (format === 'deb') return bringDeb(root)
        await copyFile(packageFile('*.rpm'), join(root, 'root/raftway.rpm'))
      })
      const upgrade =
        format === 'deb'
          ? 'apt-get install -y --reinstall ./raftway_1.deb'
          : 'rpm --nodeps --upgrade --force raftway.rpm'
      await machine.type(upgrade)
      const service = `require('http').createServer((q, a) => q.url === '/events' ? a.write('first') && require('fs').watch('/root/end', () => a.end(' last')) : a.end()).listen(3000)`
      await writeFile(join(machine.root, 'root/service.cjs'), service)
      await machine.type(`
      mkdir end; cp /usr/lib/raftway/bin/node .; systemd-run --quiet /root/node /root/service.cjs
      echo '{"kind":"Api","name":"a","spec":{"routes":[{"path":"/"}],"upstream":{"targets":[{"url":"http://127.0.0.1:3000"}],"timeouts":{"idle":"10m"}}}}' > /srv/api.yaml
      printf '%s\\n' 'definitions: /srv/api.yaml' 'http: 0.0.0.0:80' 'drain: 10m' >> /etc/raftway/gateway.yaml
      systemctl start raftway-gateway
      curl -sf --retry 30 http://127.0.0.1/`)
      const mainPid = async () =>
        (await machine.type('systemctl show -P MainPID raftway-gateway')).trim()
      const current = () => machine.type('readlink -f /usr/lib/raftway-versions/current')
      const [firstPid, firstFiles] = [await mainPid(), await current()]
      const events = machine.type('curl -sSN http://127.0.0.1/events -o events; cat events')
      const load = machine.try('until [ -e end/now ]; do curl -sSf http://127.0.0.1/; done')
      await expect.poll(async () => (await machine.try('cat events')).text).toBe('first')

      await machine.type(`${upgrade}; ${upgrade}`)
      expect(await mainPid()).not.toBe(firstPid)
      expect(await current()).not.toBe(firstFiles)
      await machine.type(`kill -0 ${firstPid}; ls ${firstFiles.trim()}/dist/raftway/chunks`)
      await machine.type('touch end/now')
      expect(await events).toBe('first last')
      expect(await load).toEqual({ code: 0, text: '' })
      await expect.poll(async () => (await machine.try(`kill -0 ${firstPid}`)).code).not.toBe(0)

      // A new version that cannot start leaves the old process serving.
      const lastPid = await mainPid()
      await machine.type('mv /srv/api.yaml /srv/away')
      expect(await machine.type(upgrade)).toContain('still runs the previous version')
      expect(await mainPid()).toBe(lastPid)
      expect((await machine.try(`ls ${firstFiles}`)).code).not.toBe(0)
      await machine.type('mv /srv/away /srv/api.yaml; systemctl reload raftway-gateway')

      // systemd restarts a new process that fails, also while the old one is draining.
      await machine.type('systemd-run --quiet curl -sN http://127.0.0.1/events -o /root/second')
      await expect.poll(async () => (await machine.try('cat second')).text).toBe('first')
      await machine.type('systemctl reload raftway-gateway')
      await machine.type(`kill -KILL ${await mainPid()}`)
      await expect
        .poll(() => machine.type('systemctl show -P NRestarts raftway-gateway'))
        .toBe('1\n')
      await machine.type('curl -sf --retry 30 --retry-connrefused http://127.0.0.1/')
    },
  )

  test('data survives a purge, unless the operator opts out', async () => {
    const machine = await boot('purge', bringDeb)
    await machine.type('apt-get install -y ./raftway_1.deb')
    await machine.type('echo analytics-keep: 7d >> /etc/raftway/server.yaml')
    await machine.type(`${WITH_TOKEN} raftway consumer create alice`)
    await machine.type('apt-get remove -y raftway; apt-get install -y ./raftway_1.deb')
    await expectAlice(machine)

    await machine.type('apt-get purge -y raftway')
    expect(await machine.type('ls /etc/raftway /var/lib/raftway/admin.token')).toMatch(/seal\.key/)
    const again = await machine.type('apt-get install -y ./raftway_1.deb')
    expect(again).not.toContain('first admin token')
    expect(await machine.type(`${WITH_TOKEN} raftway get consumers`)).toContain('alice')

    await machine.type(
      'echo raftway raftway/delete-data boolean true | debconf-set-selections; apt-get purge -y raftway',
    )
    const left = await machine.try(
      'ls -d /etc/raftway /var/lib/raftway* /usr/lib/raftway*; id raftway; id raftway-gateway',
    )
    expect(left.text).not.toMatch(/^\/|uid=/m)
  })

  /** Whether each service starts at boot, and runs. */
  async function stateOf(machine: Machine): Promise<readonly string[]> {
    const states = UNITS.map(
      (unit) => `echo $(systemctl is-enabled ${unit}) $(systemctl is-active ${unit})`,
    )
    return (await machine.type(states.join('\n'))).trim().split('\n')
  }

  async function expectAlice(machine: Machine): Promise<void> {
    expect(await machine.type(`${WITH_TOKEN} raftway get consumers`)).toContain('alice')
    expect(await machine.type('cat /etc/raftway/server.yaml')).toContain('analytics-keep: 7d')
  }

  test('the rpm has the same services, and starts them on request', async () => {
    const machine = await boot('rpm', async (root) => {
      execFileSync('rpm', ['--root', root, '--nodeps', '--install', packageFile('*.rpm')], {
        stdio: 'pipe',
      })
    })
    expect(await stateOf(machine)).toEqual(['disabled inactive', 'disabled inactive'])
    await machine.type('systemctl enable --now raftway-server')
    await machine.type(
      'for i in $(seq 50); do [ -e /var/lib/raftway/admin.token ] && break; sleep 0.2; done',
    )
    expect(await machine.type(`${WITH_TOKEN} raftway cluster status`)).toContain('1 of 1 up')
    const licences = await readFile(
      join(machine.root, 'usr/share/doc/raftway/THIRD-PARTY-LICENSES'),
      'utf8',
    )
    for (const name of ['Node ', 'zod ', '@platformatic/kafka ']) expect(licences).toContain(name)
  })

  test(
    'the image runs a node without root and without a shell, on a read-only disk',
    needs('buildah'),
    () => {
      const archive = packageFile('*.oci.tar')
      expect(statSync(archive).size).toBeLessThan(200e6)
      const { root, config } = unpackImage(archive, join(folder, 'image'))
      expect(existsSync(join(root, 'bin/sh'))).toBe(false)
      const spaces = ['--mount', '--pid', '--net', '--fork', '--kill-child']
      const script = join(import.meta.dirname, 'container.sh')
      const args = [...spaces, 'bash', script, root, config.User, ...config.Env]
      const input = `
        raftway server start --name n1 --advertise-api https://n1:7400 --advertise-peer n1:7401 >"$root.log" 2>&1 &
        for i in $(seq 100); do
          raftway server health --ready https://127.0.0.1:7400 2>"$root.health" && exit
          sleep 0.2
        done
        cat "$root.log" "$root.health"`
      expect(execFileSync('unshare', args, { input, encoding: 'utf8' })).toBe('ready\n')
    },
  )

  type Image = { readonly config: { readonly User: string; readonly Env: readonly string[] } }

  /** Unpacks an archive of one image with one layer. */
  function unpackImage(archive: string, into: string): Image & { readonly root: string } {
    const root = join(into, 'root')
    mkdirSync(root, { recursive: true })
    execFileSync('tar', ['-xf', archive, '-C', into])
    const blob = (digest: string): string => join(into, 'blobs', digest.replace(':', '/'))
    const read = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'))
    type Entry = { readonly digest: string }
    const index = read(join(into, 'index.json')) as { readonly manifests: readonly [Entry] }
    const manifest = read(blob(index.manifests[0].digest)) as {
      readonly config: Entry
      readonly layers: readonly [Entry]
    }
    execFileSync('tar', ['-xzf', blob(manifest.layers[0].digest), '-C', root])
    return { root, ...(read(blob(manifest.config.digest)) as Image) }
  }
})
