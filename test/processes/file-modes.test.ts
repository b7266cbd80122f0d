// Goal: files of nodes and gateways are private, whatever the umask of the shell.
// @module-tag isolated
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { chmod, mkdir, readdir, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePort } from '../free-port.ts'
import { eventually } from '../kit/until.ts'
import { Command, LAUNCHER } from './command.ts'
import { Fleet, Process } from './processes.ts'

const DIRECTORY = 0o700
const FILE = 0o600

let fleet: Fleet
let node: Process
let env: NodeJS.ProcessEnv = {}

/** Modes of a directory and of everything in it, by path. */
async function modesIn(dir: string): Promise<ReadonlyMap<string, number>> {
  const entries = await readdir(dir, { recursive: true, withFileTypes: true })
  const paths = entries.map((entry) => join(entry.parentPath, entry.name).slice(dir.length + 1))
  const modes = new Map<string, number>()
  for (const path of ['', ...paths]) {
    // The database may have deleted the file meanwhile.
    const found = await stat(join(dir, path)).catch(() => null)
    if (found !== null) modes.set(path, found.mode & 0o777)
  }
  return modes
}

/** Paths that other users can access, or that the process's own user cannot. */
async function wrongIn(dir: string): Promise<readonly string[]> {
  const modes = await modesIn(dir)
  return [...modes].flatMap(([path, mode]) =>
    mode === DIRECTORY || mode === FILE ? [] : [`${path} ${mode.toString(8)}`],
  )
}

async function raftway(...args: readonly string[]): Promise<string> {
  const command = new Command(process.execPath, [LAUNCHER, ...args], fleet.dir, env)
  const { code } = await command.ended
  expect(`${code} ${command.said}`).toMatch(/^0 /)
  return command.out
}

async function file(name: string, text: string): Promise<string> {
  const path = join(fleet.dir, name)
  await writeFile(path, text)
  return path
}

beforeAll(async () => {
  fleet = new Fleet()
  const dataDir = join(fleet.dir, 'n1')
  // A directory that was created with wider permissions.
  await mkdir(join(dataDir, 'definitions/api'), { recursive: true })
  await writeFile(join(dataDir, 'definitions/api/old.json'), '{}')
  for (const dir of ['', 'definitions', 'definitions/api']) await chmod(join(dataDir, dir), 0o755)
  const sealKey = await file('seal.key', `${randomBytes(32).toString('base64')}\n`)
  const [api, peer] = [await freePort(), await freePort()]
  const args = ['server', 'start', '--name', 'n1', '--data-dir', dataDir, '--tls', 'on']
  args.push('--api', `127.0.0.1:${api}`, '--peer', `127.0.0.1:${peer}`, '--seal-key', sealKey)
  node = new Process('n1', `https://127.0.0.1:${api}`, dataDir, [...args, '--auth', 'on'])
  node.start()
  const token = await eventually(
    'the first token',
    () => /^bootstrap admin token: (\S+)$/m.exec(node.output)?.[1],
  )
  env = { ...process.env, RAFTWAY_CONTROL: node.url, RAFTWAY_TOKEN: token }
})

afterAll(async () => {
  await node.kill('SIGKILL')
  await fleet.close()
})

test('a node makes its data directory private, including existing files', async () => {
  const secret = { kind: 'Secret', name: 's', spec: { value: 'x'.repeat(20) } }
  await raftway('apply', '-f', await file('secret.json', JSON.stringify(secret)))
  await eventually('it is written', async () =>
    (await modesIn(node.dataDir)).has('definitions/secret/s.json') ? true : null,
  )
  const names = [...(await modesIn(node.dataDir)).keys()]
  expect(names).toEqual(expect.arrayContaining(['db/CURRENT', 'member.json', 'tls/node.pem']))
  expect(await wrongIn(node.dataDir)).toEqual([])
  expect(node.output).toContain('other users could access this directory')
})

test('a gateway makes its data directory private, but log shippers may read its access log', async () => {
  const token = await raftway('token', 'create', '--role', 'gateway', '--ttl', '1h')
  const log = join(fleet.dir, 'access.log')
  const options = ['--control', node.url, '--token', token.trim(), '--access-log', log]
  const gateway = await fleet.gateway(options)
  await gateway.ready()
  await eventually('the config is kept', async () =>
    (await modesIn(gateway.dataDir)).has('last-good.changes') ? true : null,
  )
  const names = [...(await modesIn(gateway.dataDir)).keys()]
  expect(names).toEqual(expect.arrayContaining(['gateway.pem', 'last-good.json']))
  expect(await wrongIn(gateway.dataDir)).toEqual([])
  expect((await stat(log)).mode & 0o777).toBe(0o640)
})

test('a backup and its restored data are private too', async () => {
  const backup = join(fleet.dir, 'raftway.backup')
  await raftway('backup', 'save', backup)
  expect((await stat(backup)).mode & 0o777).toBe(FILE)
  const dataDir = join(fleet.dir, 'restored')
  await mkdir(dataDir, { mode: 0o755 })
  const at = `127.0.0.1:${await freePort()}`
  await raftway(
    'backup',
    'restore',
    backup,
    '--data-dir',
    dataDir,
    '--name',
    'r1',
    '--advertise-peer',
    at,
  )
  expect([...(await modesIn(dataDir)).keys()]).toContain('db/CURRENT')
  expect(await wrongIn(dataDir)).toEqual([])
})
