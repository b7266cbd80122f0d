// Goal: `npm start` runs a whole cluster, every command that it prints works, and no process is left behind. Method:
// run the real command, paste its output into shells, and check the process ids that it names.
// @module-tag processes
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { RELOAD_SOCKET } from '#shared/net/allowed-sockets.ts'
import { raftway } from '../cli/terminal.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { readPage } from '../pages.ts'
import { Command, isGone, LAUNCHER, paste, pasteWell, ROOT } from './command.ts'

const started: Command[] = []

function dev(...args: readonly string[]): Command {
  const command = new Command(process.execPath, [LAUNCHER, 'dev', ...args], ROOT)
  started.push(command)
  return command
}

afterAll(() => {
  for (const command of started) if (!isGone(command.pid)) command.process.kill('SIGKILL')
})

type Row = { readonly name: string; readonly what: string; readonly pid: number }

/** The rows of the summary's table: what runs, and its process. */
function rowsOf(text: string): readonly Row[] {
  return [...text.matchAll(/^(n\d|gw\d) {2,}(.+?) {2,}(\d+) {2}http/gm)].map((found) => ({
    name: found[1] ?? '',
    what: found[2] ?? '',
    pid: Number(found[3]),
  }))
}

/** The command lines to paste: indented lines without comments. */
function linesOf(text: string): readonly string[] {
  return [...text.matchAll(/^ {2}([^# ].*)$/gm)].map((found) => found[1] ?? '')
}

/** URL of the first node. */
function controlOf(text: string): string {
  return /^n1 .* (http:\/\/127\.0\.0\.1:\d+), peers/m.exec(text)?.[1] ?? ''
}

const READY = /in the README\.\n$/

describe('a cluster of three with a gateway', () => {
  let folder = ''
  let summary = ''
  let first: Command

  beforeAll(async () => {
    folder = temporaryFolder()
    first = dev('--ports', 'auto', '--data-dir', folder)
    await first.says(READY)
    summary = first.out
  })

  test('runs four processes with one leader', () => {
    const rows = rowsOf(summary)
    expect(rows.map(({ name }) => name)).toEqual(['n1', 'n2', 'n3', 'gw1'])
    expect(rows.filter(({ what }) => what === 'node, leader')).toHaveLength(1)
    expect(rows.filter(({ pid }) => isGone(pid))).toEqual([])
  })

  test('reports each process that is ready', () => {
    expect(first.said.match(/^\w+(?= is ready \(\d+ s\)$)/gm)).toEqual(['n1', 'n2', 'n3', 'gw1'])
  })

  test.each([[[]], [['--reset', '--ports', 'auto']]])(
    'refuses a second start in its folder, and keeps its files: %j',
    async (args) => {
      const key = await readFile(join(folder, 'seal.key'), 'utf8')
      const second = dev('--data-dir', folder, ...args)
      expect((await second.ended).code).toBe(4)
      expect(second.said).toContain('another "raftway dev" is running')
      expect(second.said).not.toContain('--reset')
      expect(await readFile(join(folder, 'seal.key'), 'utf8')).toBe(key)
    },
  )

  test('accepts secrets, and its gateway can decrypt them', async () => {
    const raftway = (line: string): string =>
      `node ${LAUNCHER} ${line} --control ${controlOf(summary)}`
    const lines = [raftway('consumer create signer'), raftway('consumer hmac create signer --wait')]
    expect(await pasteWell(lines.join(' && '), ROOT)).toMatch(/^[A-Za-z0-9_-]{43}$/m)
    expect(await pasteWell(raftway('get gateways -o json'), ROOT)).toContain('"quarantined": []')
  })

  test('suggests three steps of the README, which work', async () => {
    const lines = linesOf(summary)
    const outputs: string[] = []
    for (const line of lines) outputs.push(await pasteWell(line, ROOT))
    expect(outputs).toEqual([
      expect.stringContaining('voters: 3 of 3 up'),
      expect.stringContaining('Api/hello created'),
      expect.stringContaining('"path": "/world"'),
    ])
    // The README has the default ports, and the examples of the checkout.
    const general = (text: string): string =>
      text.replaceAll(/ --control \S+,\S+|(?<=127\.0\.0\.1):\d+|\S+\/(?=examples\/)/g, '')
    for (const line of lines) expect(general(readPage('README.md'))).toContain(general(line))
  })

  test('serves the sample API with the local certificate', async () => {
    const [url] = /https:\/\/127\.0\.0\.1:\d+/.exec(summary) ?? []
    const curl = `curl -i --cacert ${folder}/localhost.pem ${url}/pets/7 -H 'Host: api.example.com'`
    expect(await pasteWell(curl, ROOT)).toMatch(/^HTTP\/2 200 [^]*"path": "\/v2\/7"/)
  })

  test('reports a killed leader, with a command that restarts it', async () => {
    const killed = rowsOf(summary).find(({ what }) => what === 'node, leader')
    process.kill(killed!.pid, 'SIGKILL')
    const [, restart = ''] = await first.says(
      /was killed by SIGKILL\. To start it again:\n {2}(.+)\n/,
    )
    expect(restart).toContain(`server start --name ${killed?.name}`)
    const again = new Command('bash', ['-c', `exec ${restart}`], ROOT)
    try {
      const status = linesOf(summary)[0] ?? ''
      await until(
        () => `the restarted node to catch up:\n${again.text}`,
        async () =>
          new RegExp(`^${killed?.name} +voter +\\w+ +up +0 `, 'm').test(
            (await paste(status, ROOT)).out,
          ),
      )
    } finally {
      again.process.kill('SIGTERM')
      await again.ended
    }
  })

  test('stops everything after Ctrl-C', async () => {
    const pids = rowsOf(summary).map(({ pid }) => pid)
    first.process.kill('SIGINT')
    expect(await first.ended).toEqual({ code: 0, signal: null })
    expect(pids.filter((pid) => !isGone(pid))).toEqual([])
  })

  test('restarts with its data and addresses, and SIGTERM stops it too', async () => {
    const second = dev('--data-dir', folder)
    await second.says(READY)
    const urls = (text: string): unknown[] => [
      ...text.matchAll(/http:\/\/127\.0\.0\.1:\d+(?=, peers)/g),
    ]
    expect(urls(second.out).map(String)).toEqual(urls(summary).map(String))
    const line = `npx raftway get apis --control ${controlOf(second.out)}`
    expect((await paste(line, ROOT)).out).toMatch(/hello[^]*petstore/)
    const pids = rowsOf(second.out).map(({ pid }) => pid)
    second.process.kill('SIGTERM')
    expect((await second.ended).code).toBe(0)
    expect(pids.filter((pid) => !isGone(pid))).toEqual([])
  })

  test('ends its child processes when it is killed', async () => {
    const third = dev('--data-dir', folder)
    await third.says(READY)
    const pids = rowsOf(third.out).map(({ pid }) => pid)
    expect(pids).toHaveLength(4)
    third.process.kill('SIGKILL')
    await third.ended
    await until(
      () => `the children to end: ${pids.filter((pid) => !isGone(pid)).join(', ')}`,
      () => pids.every(isGone),
    )
  })

  test('names a port in use, with its purpose and a suggested fix', async () => {
    const plan = JSON.parse(await readFile(join(folder, 'raftway-dev.json'), 'utf8')) as {
      gateways: { http: number }[]
    }
    const port = plan.gateways[0]?.http ?? 0
    const thief = createServer()
    await new Promise<void>((resolve) => {
      thief.listen(port, '127.0.0.1', () => resolve())
    })
    try {
      const refused = dev('--data-dir', folder)
      expect((await refused.ended).code).toBe(1)
      expect(refused.said).toContain(`port ${port}, needed for --http of gw1`)
      expect(refused.said).toContain('--data-dir DIR --ports auto')
    } finally {
      thief.close()
    }
  })

  test('--reset deletes nothing if the new cluster cannot start', async () => {
    const refused = dev('--data-dir', folder, '--reset', '--gateways', '99')
    expect((await refused.ended).code).toBe(2)
    expect(await readFile(join(folder, 'seal.key'), 'utf8')).not.toBe('')
  })

  test('refuses other ports than the nodes remember', async () => {
    const refused = dev('--data-dir', folder, '--ports', 'default')
    expect((await refused.ended).code).toBe(2)
    expect(refused.said).toContain('created with --ports auto')
  })

  test('--reset refuses while a node that was started by hand uses the folder', async () => {
    const addresses = ['--api', '127.0.0.1:0', '--peer', '127.0.0.1:0']
    const args = [LAUNCHER, 'server', 'start', '--data-dir', join(folder, 'n4'), ...addresses]
    const node = new Command(process.execPath, args, ROOT)
    started.push(node)
    await node.says(/leader/)
    const refused = dev('--data-dir', folder, '--reset', '--ports', 'auto')
    expect((await refused.ended).code).toBe(4)
    expect(refused.said).toContain(`a node is running in ${join(folder, 'n4')}`)
    expect(await readFile(join(folder, 'seal.key'), 'utf8')).not.toBe('')
    node.process.kill('SIGTERM')
    await node.ended
  })

  test('--reset refuses while a gateway that was started by hand uses the folder', async () => {
    const addresses = ['--http', '127.0.0.1:0', '--status', '127.0.0.1:0', '--workers', '1']
    const own = ['--data-dir', join(folder, 'stock-1'), '--definitions', 'examples/hello.yaml']
    const args = [LAUNCHER, 'gateway', 'start', ...own, ...addresses]
    const gateway = new Command(process.execPath, args, ROOT)
    started.push(gateway)
    await expect.poll(() => existsSync(join(folder, 'stock-1', RELOAD_SOCKET))).toBe(true)
    const refused = dev('--data-dir', folder, '--reset', '--ports', 'auto')
    expect((await refused.ended).code).toBe(4)
    expect(refused.said).toContain(`a gateway is running in ${join(folder, 'stock-1')}`)
    gateway.process.kill('SIGTERM')
    await gateway.ended
  })

  test('refuses fewer nodes than the data has', async () => {
    const refused = dev('--data-dir', folder, '--nodes', '1')
    expect((await refused.ended).code).toBe(2)
    expect(refused.said).toContain('holds a cluster of 3 nodes')
  })
})

describe('in a separate folder', () => {
  let folder = ''

  beforeEach(() => {
    folder = temporaryFolder()
  })

  test('names its other ports, reloads an edited plugin, and survives a broken edit', async () => {
    const plugins = temporaryFolder()
    const save = (body: string): Promise<void> =>
      writeFile(
        join(plugins, 'greet.mjs'),
        `import { reply } from 'raftway/plugin'
        export default { name: 'greet', setup: () => ({ request: () => reply({ status: 200, body: ${body} }) }) }`,
      )
    await save("'one'")
    const flags = '--nodes 1 --ports auto -o json'.split(' ')
    const one = dev(...flags, '--data-dir', folder, '--plugins', plugins)
    await one.says(/^\}\n$/m)
    const { nodes, gateways } = JSON.parse(one.out)
    const [{ api, peer }, { http, status }] = [nodes[0], gateways[0]]
    for (const [name, port] of Object.entries({ peer, traffic: http, status })) {
      const { said } = await raftway(['get', 'apis', '--control', `127.0.0.1:${port}`])
      expect(said).toMatch(new RegExp(`is the ${name} port .* Specify the API port`))
    }
    const spec = { routes: [{ path: '/' }], upstream: 'http://a', plugins: { greet: {} } }
    await fetch(`http://127.0.0.1:${api}/v1/apis/greet?wait=applied`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ spec }),
    })
    const greeting = async (): Promise<string> => (await fetch(`http://127.0.0.1:${http}/`)).text()
    await save("'two")
    await one.says(/greet\.mjs cannot be loaded.*\nThe plugins were not reloaded/)
    expect(await greeting()).toBe('one')
    await save("'three'")
    await one.says(/plugins reloaded/)
    expect(await greeting()).toBe('three')
    one.process.kill('SIGTERM')
    expect((await one.ended).code).toBe(0)
  })

  test('one node prints only JSON for programs, and --reset starts over', async () => {
    const one = dev(
      '--nodes',
      '1',
      '--gateways',
      '0',
      '--ports',
      'auto',
      '--data-dir',
      folder,
      '-o',
      'json',
    )
    await one.says(/^\}\n$/m)
    const { nodes, pids, commands } = JSON.parse(one.out) as {
      nodes: { api: number }[]
      pids: { pid: number }[]
      commands: { line: string }[]
    }
    expect(commands.every(({ line }) => line.includes(`:${nodes[0]?.api}`))).toBe(true)
    one.process.kill('SIGINT')
    expect((await one.ended).code).toBe(0)
    expect(pids.every(({ pid }) => isGone(pid))).toBe(true)

    await writeFile(join(folder, 'marker'), 'of the first run')
    const anew = dev(
      '--nodes',
      '1',
      '--gateways',
      '0',
      '--ports',
      'auto',
      '--data-dir',
      folder,
      '--reset',
    )
    await anew.says(/Raftway is running/)
    anew.process.kill('SIGINT')
    expect((await anew.ended).code).toBe(0)
    await expect(readFile(join(folder, 'marker'))).rejects.toThrow(/ENOENT/)
  })

  test('npm start does the same, and Ctrl-C reaches it through npm', async () => {
    const args = ['start', '--', '--nodes', '1', '--gateways', '0', '--ports', 'auto']
    const npm = new Command('npm', [...args, '--data-dir', folder], ROOT)
    started.push(npm)
    await npm.says(/Raftway is running[^]*in the README/)
    const pids = rowsOf(npm.out).map(({ pid }) => pid)
    expect(pids).toHaveLength(1)
    npm.signalGroup('SIGINT')
    await npm.ended
    expect(npm.said).toContain('stopping')
    expect(pids.filter((pid) => !isGone(pid))).toEqual([])
  })

  test('--reset refuses a folder that it did not create', async () => {
    await writeFile(join(folder, 'precious'), 'thesis')
    await writeFile(join(folder, 'dev.json'), '{}')
    const refused = dev('--reset', '--data-dir', folder)
    expect((await refused.ended).code).toBe(1)
    expect(refused.said).toContain('delete it yourself')
    expect(await readFile(join(folder, 'precious'), 'utf8')).toBe('thesis')
  })

  test('it can be stopped while it starts, and leaves no process', async () => {
    const early = dev('--ports', 'auto', '--data-dir', folder)
    await early.says(/starting 3 nodes/)
    early.process.kill('SIGINT')
    expect((await early.ended).code).toBe(0)
    const logs = await Promise.all(
      ['n1', 'n2', 'n3', 'gw1'].map((name) =>
        readFile(join(folder, 'logs', `${name}.log`), 'utf8').catch(() => ''),
      ),
    )
    const pids = logs.flatMap((log) =>
      [...log.matchAll(/"pid":(\d+)/g)].map((found) => Number(found[1])),
    )
    expect(pids.filter((pid) => !isGone(pid))).toEqual([])
  })
})
