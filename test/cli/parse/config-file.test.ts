// The sources of options besides flags: the file of --config, and variables.
// @module-tag slow
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loadCommands } from '#cli/parse/command-tree.ts'
import { withConfigFile } from '#cli/parse/config-file.ts'
import { readPlainLine } from '#cli/parse/plain-line.ts'
import { withoutServiceVariables } from '#cli/parse/variables.ts'
import { hasOneWorker } from '#cli/start/one-worker.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { raftway } from '../terminal.ts'

const dir = temporaryFolder()
const file = join(dir, 'options.yaml')

/** Returns the arguments of `PROCESS start`, which must not need the full parser. */
async function read(process: string, path: string, flags: string[] = [], env = {}) {
  const [command] = await loadCommands(process)
  if (command === undefined) throw new Error(`no command ${process}`)
  const argv = [process, 'start', '--config', path, ...flags]
  const configured = await withConfigFile(path, command, { argv, env })
  return readPlainLine(configured.argv, env, [command])?.args
}

test('flags override variables, and variables override the file', async () => {
  const lines = ['name: file', 'group: file', 'workers: 1', 'token: file', 'share-port: yes']
  const lists = ['control: [http://a, http://b]', 'label: { version: 1.10 }', 'variables: [a, b]']
  await writeFile(file, [...lines, ...lists].join('\n'))
  const env = { RAFTWAY_NAME: 'variable', RAFTWAY_GROUP: 'variable', RAFTWAY_WORKERS: '' }
  const args = await read('gateway', file, ['--name=flag', '--token-file', 'flag'], env)
  expect(args).not.toHaveProperty('token')
  expect(args).toMatchObject({
    name: 'flag',
    group: 'variable',
    workers: 1,
    'share-port': true,
    control: 'http://a,http://b',
    label: ['version=1.10'],
    variables: ['a', 'b'],
  })
  const argv = ['gateway', 'start', '--config', file]
  expect(await hasOneWorker(argv, {})).toBe(true)
  expect(await hasOneWorker(argv, { RAFTWAY_WORKERS: '2' })).toBe(false)
})

test.each(['server', 'gateway'])(
  'the %s.yaml of the packages is valid, with its examples too',
  async (process) => {
    const shipped = join(import.meta.dirname, `../../../deploy/systemd/${process}.yaml`)
    expect(await read(process, shipped)).toBeDefined()
    await writeFile(file, (await readFile(shipped, 'utf8')).replaceAll(/^#(?=\w)/gm, ''))
    expect(await read(process, file)).toHaveProperty('name')
  },
)

test.each([
  ['gateway', 'wokers: 2', 'unknown option "wokers", did you mean "workers"?'],
  ['server', 'dataDir: x', 'unknown option "dataDir", did you mean "data-dir"?'],
  ['server', 'config: other.yaml', 'unknown option "config"'],
  [
    'server',
    'log-level: wran',
    'log-level must be one of debug, info, warn, error, silent, not "wran", did you mean "warn"?',
  ],
  ['server', 'data-dir: [a, b]', 'data-dir must have one value'],
  ['server', 'join:', 'join must have a value or a list of values'],
  ['server', 'name: again', 'is a duplicate key'],
  ['server', 'join-token: @file', 'must be in quotation marks'],
  ['server', 'api: nowhere', 'api must be HOST:PORT'],
  ['gateway', 'share-port: maybe', 'share-port must be true or false'],
  ['gateway', 'workers: many', 'workers must be a whole number'],
  ['gateway', 'workers: 0', 'workers: must be at least 1'],
])('%s start rejects "%s" with its line', async (process, line, message) => {
  await writeFile(file, `name: first\n${line}\n`)
  const { exit, said } = await raftway([process, 'start', '--config', file])
  expect([exit, said]).toEqual([2, expect.stringContaining(`${file}:2: ${message}`)])
})

test.each([join(dir, 'missing'), '/dev/null'])('--config %s is rejected', async (path) => {
  const { exit, said } = await raftway(['server', 'start', '--config', path])
  expect([exit, said]).toEqual([2, expect.stringContaining(`${path} cannot be read`)])
})

test('a variable that no command reads is a usage error, but not for --help', async () => {
  const env = { RAFTWAY_CONTORL: 'x', RAFTWAY_FOO: 'x' }
  const { exit, said } = await raftway(['server', 'start'], { env })
  expect([exit, ...said.split('\n').slice(0, 2)]).toEqual([
    2,
    'unknown variable RAFTWAY_CONTORL, did you mean "RAFTWAY_CONTROL"?',
    'unknown variable RAFTWAY_FOO: unset or rename it',
  ])
  expect((await raftway(['server', 'start', '--help'], { env })).exit).toBe(0)
})

test('the variables of other commands, of --env and of Kubernetes are accepted', async () => {
  const ofServices = {
    RAFTWAY_SERVICE_HOST: '10.0.0.1',
    RAFTWAY_SERVICE_PORT_API: '7400',
    RAFTWAY_PORT: 'tcp://10.0.0.1:7400',
    RAFTWAY_PORT_7400_TCP_ADDR: '10.0.0.1',
    RAFTWAY_EDGE_1_PORT_53_UDP: 'udp://10.0.0.2:53',
    RAFTWAY_SHARE_PORT: 'tcp://10.0.0.3:80',
  }
  expect(withoutServiceVariables(ofServices)).toEqual({})
  const env = { ...ofServices, RAFTWAY_JOIN: 'n1:7401', RAFTWAY_DEBUG: '1', RAFTWAY_TEAM: 'a' }
  const stdin = 'kind: Consumer\nname: ${RAFTWAY_TEAM}\nspec: {}'
  const ran = await raftway(['validate', '-f', '-', '--env', 'RAFTWAY_TEAM'], { env, stdin })
  expect(ran).toMatchObject({ exit: 0 })
})
