// Goal: the command runs on the pinned Node whatever the machine has, and ends with its launcher. Method: start it with
// a Node that is too old for the project.
// @module-tag processes
import { chmod, readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { freePort } from '../free-port.ts'
import { pathOf, programOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { Command, isGone, SOURCE_LAUNCHER, pasteWell, ROOT } from './command.ts'

let folder = ''

beforeEach(() => {
  folder = temporaryFolder()
})

/**
 * Arguments for a node with reserved ports. The system could assign port 0 to a port of another test's stopped cluster.
 */
async function serverStart(): Promise<readonly string[]> {
  const [api, peer] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
  return ['server', 'start', '--name', 'n1', '--api', api, '--peer', peer, '--data-dir', folder]
}

describe('started by a Node that is too old', needs('old-node'), () => {
  const launch = (...args: readonly string[]): Command =>
    new Command(pathOf('old-node'), [SOURCE_LAUNCHER, ...args], folder)

  test('the command runs on the pinned Node, and returns its exit code', async () => {
    const version = launch('version', '-o', 'json', '--control', 'http://127.0.0.1:1')
    expect((await version.ended).code).toBe(0)
    expect(JSON.parse(version.out)).toMatchObject({ client: { node: process.version } })
    expect((await launch('aply').ended).code).toBe(2)
  })

  test('a signal to the launcher stops a server cleanly', async () => {
    const server = launch(...(await serverStart()))
    const [, pid] = await server.says(/"pid":(\d+).*part of a cluster/)
    expect(Number(pid)).not.toBe(server.pid)
    const environment = await readFile(`/proc/${pid}/environ`, 'utf8')
    expect(environment.split('\0')).toContain('MALLOC_ARENA_MAX=2')
    server.process.kill('SIGTERM')
    expect(await server.ended).toEqual({ code: 0, signal: null })
    expect(server.said).toContain('"stopped"')
    expect(isGone(Number(pid))).toBe(true)
  })

  test('killing the launcher ends the server', async () => {
    const server = launch(...(await serverStart()))
    const [, pid] = await server.says(/"pid":(\d+).*listening/)
    server.process.kill('SIGKILL')
    await server.ended
    await until(
      () => `process ${pid} to end`,
      () => isGone(Number(pid)),
    )
    expect(server.said).not.toContain('"stopped"')
  })
})

// Node runs cached code without checking the program again. Write access to the cache would let another user run code
// as this one.
describe.each([
  ['the pinned Node', process.execPath, needs()],
  ['an old Node', programOf('old-node') ?? '', needs('old-node')],
])('the compile cache, started by %s', (_name, node, options) => {
  const kept = async (): Promise<readonly string[]> => {
    const { NODE_COMPILE_CACHE: _given, ...env } = process.env
    const args = [SOURCE_LAUNCHER, '--version']
    const command = new Command(node, args, folder, { ...env, TMPDIR: folder })
    expect((await command.ended).code).toBe(0)
    return readdir(folder)
  }

  test('is in a directory where no other user can write', options, async () => {
    const [cache = ''] = await kept()
    expect((await stat(join(folder, cache))).mode & 0o777).toBe(0o700)
    const files = await readdir(join(folder, cache), { recursive: true })
    expect(files.length).toBeGreaterThan(10)
  })

  test('is not read from a directory that was open to others', options, async () => {
    const [name = ''] = await kept()
    const cache = join(folder, name)
    for (const entry of await readdir(cache)) await rm(join(cache, entry), { recursive: true })
    await chmod(cache, 0o777)
    await kept()
    expect(await readdir(cache)).toEqual([])
  })
})

describe('under npx', () => {
  test('the command is found in the checkout', async () => {
    expect(await pasteWell('npx raftway --version', ROOT)).toMatch(/^\d+\.\d+\.\d+\n$/)
  })

  // npm starts a shell that runs the command, and neither passes signals on.
  test.for([
    ['Ctrl-C', (server: Command) => server.signalGroup('SIGINT'), /"stopped"/],
    ['SIGTERM to npx alone', (server: Command) => server.process.kill('SIGTERM'), /"stopped"/],
    ['SIGKILL to npx alone', (server: Command) => server.process.kill('SIGKILL'), /"listening"/],
  ] as const)('%s leaves no process', async ([, stop, lastWords]) => {
    const server = new Command('npx', ['raftway', ...(await serverStart())], ROOT)
    const [, pid] = await server.says(/"pid":(\d+).*part of a cluster/)
    stop(server)
    await until(
      () => `process ${pid} to end`,
      () => isGone(Number(pid)),
    )
    await server.ended
    expect(server.said).toMatch(lastWords)
  })
})
