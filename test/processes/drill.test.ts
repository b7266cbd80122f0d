// Goal: a newcomer can operate a cluster with only the pages in docs/operate/. Method: run their commands unchanged, in order, each on
// the machine that its block names. Every machine has its own address and disk. This test does what the text around the commands says:
// it copies files between machines, and waits for servers.
// @module-tag machines
import { copyFile, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { needs } from '../skips/needs.ts'
import { until } from '../kit/until.ts'
import { Boxes, type Box } from './boxes.ts'
import { blocksOf, PAGES, type Block } from '../pages.ts'
import { type Command } from './command.ts'

const NAMES = ['n1', 'n2', 'n3', 'n4', 'gw', 'spare', 'admin']
/** In the order in which their commands are run. */
const TYPED = [
  'docs/operate/high-availability.md',
  'docs/operate/upgrade.md',
  'docs/operate/backup-and-restore.md',
  'docs/operate/disk-failure.md',
  'docs/operate/quorum-loss.md',
  'docs/operate/access-control.md',
]
/** Matches commands that run until they are stopped. */
const FOREGROUND = /^raftway (?:server|gateway) start /m

describe('operating a cluster as the documentation describes', needs('root', 'ip'), () => {
  let boxes: Boxes
  let blocks: Block[]
  /** The newest node or gateway of each box. */
  const running = new Map<string, Command>()
  const done: Block[] = []

  beforeAll(async () => {
    blocks = TYPED.flatMap(blocksOnBoxes)
    boxes = await Boxes.open(NAMES)
  })

  afterAll(async () => {
    await boxes.close()
  })

  /** Runs the next block, which must be for this box and contain these words. Returns its output if it ends. */
  async function type(name: string, words: string, env: Readonly<Record<string, string>> = {}) {
    const block = blocks.shift()
    expect(block).toMatchObject({ mark: name, text: expect.stringContaining(words) as string })
    if (block === undefined) throw new Error('the pages have no further block')
    done.push(block)
    const box = boxes.box(name)
    const lines = Object.entries(env).reduce(
      (text, [from, to]) => text.replace(from, to),
      block.text,
    )
    if (!FOREGROUND.test(lines)) {
      const printed = await box.run(lines)
      await shareTokens(box)
      return printed
    }
    running.set(name, box.start(lines))
    return ''
  }

  /** Copies tokens, keys and backups from the admin's machine to every other, as the pages say. */
  async function shareTokens(from: Box): Promise<void> {
    for (const file of await readdir(from.dir)) {
      if (!/\.(token|key|backup)$/.test(file)) continue
      for (const name of NAMES) {
        const to = boxes.box(name)
        if (to !== from) await copyFile(join(from.dir, file), join(to.dir, file))
      }
    }
  }

  async function onAdmin(line: string): Promise<string> {
    return boxes.box('admin').run(line)
  }

  type Status = {
    readonly clusterId: string
    readonly members: readonly {
      readonly name: string
      readonly role: string
      readonly healthy: boolean
    }[]
  }

  async function status(more = ''): Promise<Status> {
    return JSON.parse(await onAdmin(`raftway cluster status -o json ${more}`)) as Status
  }

  async function votersUp(names: readonly string[], more = ''): Promise<Status> {
    return until(
      () =>
        `${names.join()} voting; ${[...running.values()].map(({ text }) => text.slice(-2_000)).join('\n---\n')}`,
      async () => {
        const seen = await status(more).catch(() => null)
        if (seen === null) return null
        const up = seen.members.filter(({ role, healthy }) => role === 'voter' && healthy)
        const found = up.map(({ name }) => name).toSorted()
        return found.join() === [...names].toSorted().join() ? seen : null
      },
    )
  }

  function node(name: string): Command {
    const command = running.get(name)
    if (command === undefined) throw new Error(`nothing runs on ${name}`)
    return command
  }

  test('three machines form a cluster with TLS, and tokens admit callers', async () => {
    await type('admin', 'token create --role node --founding')
    for (const name of ['n1', 'n2', 'n3']) await type(name, 'server start')
    await until(
      () => ['n1', 'n2', 'n3'].map((name) => node(name).text).join('\n---\n'),
      () =>
        ['n1', 'n2', 'n3'].some((name) => /bootstrap admin token/.test(node(name).out))
          ? true
          : null,
    )
    const printed = ['n1', 'n2', 'n3'].map((name) => node(name).out).join('\n')
    const tokens = [...printed.matchAll(/^bootstrap admin token: (rwt_bootstrap\.\S+)$/gm)]
    expect(tokens).toHaveLength(1)
    const shown = await type('admin', 'RAFTWAY_TOKEN', {
      'rwt_bootstrap.…': tokens[0]?.[1] ?? '',
    })
    expect(shown).toContain('https://10.0.0.1:7400')
    await votersUp(['n1', 'n2', 'n3'])
    const list = await type('admin', 'token list')
    for (const name of ['bootstrap', 'alice', 'ci']) expect(list).toContain(name)
    // Without a token, every call is refused.
    const stranger = boxes.box('gw').start('raftway get apis --control https://10.0.0.1:7400')
    expect((await stranger.ended).code).not.toBe(0)
    expect(stranger.out).toBe('')
  })

  test('a gateway serves an applied definition', async () => {
    await type('admin', '--role gateway')
    await type('gw', 'gateway start')
    // The target runs on the gateway's box, like a sidecar.
    const target =
      "require('http').createServer((q, a) => a.end('from the target')).listen(9000, '127.0.0.1')"
    boxes.box('gw').start(`'${process.execPath}' -e "${target}"`)
    const api =
      '{"kind":"Api","name":"hello","spec":{"routes":[{"path":"/hello"}],"upstream":{"targets":[{"url":"http://127.0.0.1:9000"}]}}}'
    await until(
      () => `a connected gateway: ${node('gw').text.slice(-3_000)}`,
      async () =>
        (await onAdmin('raftway get gateways -o json')).includes('"connected": true') ? true : null,
    )
    await onAdmin(`echo '${api}' | raftway apply -f - --wait`)
    expect(await boxes.box('gw').run('curl -sf http://10.0.0.5:8080/hello')).toBe('from the target')
    expect(await type('admin', "--names 'edge-*'")).toContain('token edge would be revoked')
  })

  test('a machine joins, votes, and is removed again', async () => {
    await type('admin', '--role node --ttl 1h > n4.token')
    await type('n4', 'server start')
    await votersUp(['n1', 'n2', 'n3', 'n4'])
    await type('admin', 'cluster remove n4')
    const { code } = await node('n4').ended
    expect(code).toBe(7)
    expect(node('n4').text).toMatch(/n4 was removed/)
    await votersUp(['n1', 'n2', 'n3'])
  })

  test('a machine is upgraded while the others serve', async () => {
    await type('n1', 'pkill')
    expect((await node('n1').ended).code).toBe(0)
    await type('n1', 'server start')
    await votersUp(['n1', 'n2', 'n3'])
    expect(await type('admin', 'cluster status')).toMatch(/3 of 3 up/)
  })

  test('a backup is restored into another cluster, and its tokens still work', async () => {
    const inspected = await type('admin', 'backup save')
    expect(inspected).toMatch(/Api/)
    const before = await status()
    await type('spare', 'backup restore')
    const control = '--control https://10.0.0.6:7400'
    const after = await votersUp(['r1'], control)
    expect(after.clusterId).not.toBe(before.clusterId)
    expect(await type('admin', 'get apis')).toContain('hello')
    await boxes.box('spare').end()
  })

  test('a lost disk is replaced', async () => {
    await boxes.box('n3').run('pkill -KILL -o -f "server start"')
    await node('n3').ended
    expect(await type('admin', 'cluster remove n3')).toContain('n3')
    await votersUp(['n1', 'n2'])
    await type('n3', 'rm -rf /var/lib/raftway')
    await votersUp(['n1', 'n2', 'n3'])
  })

  test('after a lost majority, a new cluster grows from the survivor', async () => {
    // Boxes 2 and 3 are permanently lost.
    for (const name of ['n2', 'n3']) {
      await boxes.box(name).run('pkill -KILL -o -f "server start"')
      await node(name).ended
    }
    await type('n1', 'pkill')
    await node('n1').ended
    await type('n1', 'server recover')
    await votersUp(['n1'])
    expect(await onAdmin('raftway get apis')).toContain('hello')
    await type('admin', '--role node --ttl 1h > again.token')
    await type('n2', 'rm -r /var/lib/raftway')
    await votersUp(['n1', 'n2'])
    // The gateway finds the new cluster automatically, and keeps serving.
    await until(
      () => `the gateway again: ${node('gw').text.slice(-3_000)}`,
      async () =>
        (await onAdmin('raftway get gateways -o json')).includes('"connected": true') ? true : null,
    )
    expect(await boxes.box('gw').run('curl -sf http://10.0.0.5:8080/hello')).toBe('from the target')
  })

  test('root regains access if every admin token is lost', async () => {
    await type('n2', 'pkill')
    await node('n2').ended
    await type('n2', '--auth off')
    await node('n2').says(/part of a cluster/)
    await votersUp(['n1', 'n2'])
    const token = (await type('n2', 'token create')).trim()
    expect(token).toMatch(/^rwt_rescue\./)
    expect(await onAdmin(`raftway get apis --token ${token}`)).toContain('hello')
  })

  test('every block of every page was run', () => {
    expect(blocks).toEqual([])
    expect(PAGES.filter((page) => blocksOnBoxes(page).length > 0)).toEqual(TYPED.toSorted())
    expect(done.length).toBeGreaterThan(15)
  })
})

/** The blocks of a page that are for one of the boxes. */
function blocksOnBoxes(page: string): Block[] {
  return blocksOf(page).filter(({ mark }) => NAMES.includes(mark))
}
