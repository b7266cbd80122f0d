// @module-tag slow
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { importBar } from '#cli/consumers/import/bar.ts'
import { Progress } from '#cli/terminal.ts'
import { raftway } from './terminal.ts'

const CLEAR = '\r\u001b[K'

/** A stream that keeps its output, and reports when enough has arrived. */
class Kept {
  readonly isTTY: boolean
  readonly columns = 20
  text = ''
  readonly #waiting: { readonly part: string; readonly resolve: () => void }[] = []

  constructor(isTTY: boolean) {
    this.isTTY = isTTY
  }

  write(text: string): void {
    this.text += text
    for (const { part, resolve } of this.#waiting) if (this.text.includes(part)) resolve()
  }

  has(part: string): Promise<void> {
    if (this.text.includes(part)) return Promise.resolve()
    return new Promise((resolve) => void this.#waiting.push({ part, resolve }))
  }
}

describe('on a terminal', () => {
  test('one line is updated while work runs, and cleared at the end', async () => {
    const stream = new Kept(true)
    let looks = 0
    const progress = new Progress(stream)
    const result = await progress.during(
      () => `look ${++looks}`,
      async () => {
        await stream.has('look 2')
        return 7
      },
    )
    expect(result).toBe(7)
    expect(stream.text).toBe(`${CLEAR}look 1${CLEAR}look 2${CLEAR}`)
  })

  test('a message goes above the line, and a long line is cut', async () => {
    const stream = new Kept(true)
    const progress = new Progress(stream)
    const long = 'waiting for so many gateways'
    const cut = 'waiting for so man…'
    await progress.during(
      () => long,
      async () => {
        await stream.has(cut)
        progress.log('news')
      },
      'now',
    )
    expect(stream.text).toBe(`${CLEAR}${cut}${CLEAR}news\n${CLEAR}${cut}${CLEAR}`)
  })

  test('failing work leaves no line behind', async () => {
    const stream = new Kept(true)
    const failing = new Progress(stream).during(
      () => 'busy',
      async () => {
        await stream.has('busy')
        throw new Error('no')
      },
      'now',
    )
    await expect(failing).rejects.toThrow('no')
    expect(stream.text).toBe(`${CLEAR}busy${CLEAR}`)
  })

  test('short work shows nothing', async () => {
    const stream = new Kept(true)
    await new Progress(stream).during(
      () => 'busy',
      async () => {},
    )
    expect(stream.text).toBe('')
  })
})

test('other outputs get one plain line', async () => {
  const stream = new Kept(false)
  const progress = new Progress(stream)
  let looks = 0
  const look = (): string => `look ${++looks}`
  await progress.during(look, () => stream.has('look 1'), 'now')
  await progress.during(look, async () => {}, 'now')
  await progress.aside(look, async () => {})
  expect(stream.text).toBe('look 1\n')
})

describe('commands that wait', () => {
  const servers: Server[] = []

  afterEach(() => {
    for (const server of servers.splice(0)) {
      server.close()
      server.closeAllConnections()
    }
  })

  /** The other members of a gateway in the list. */
  const UNREPORTED = {
    installation: null,
    token: null,
    revision: null,
    hash: null,
    otherCluster: null,
    version: null,
    workers: null,
    routes: null,
    source: null,
    status: null,
    http: null,
    lastReportMs: 0,
    quarantined: [],
    failing: [],
    pluginLoads: [],
    alarms: [],
    labels: {},
    group: 'default',
  }

  /** A server that behaves like a failing node. Returns its URL. */
  async function node(answer: (call: string, response: ServerResponse) => void): Promise<string> {
    const server = createServer((request, response) => {
      request.resume().on('end', () => answer(`${request.method} ${request.url}`, response))
    })
    servers.push(server)
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', () => resolve()))
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  test.each(['text', 'json'])(
    '--wait names the gateways that are behind (-o %s)',
    async (output) => {
      let write: ServerResponse | null = null
      const url = await node((call, response) => {
        if (!call.startsWith('GET /v1/gateways')) {
          write = response
          return
        }
        const gateway = { node: 'n1', connected: true, ...UNREPORTED }
        const items = [
          { ...gateway, name: 'gw1', behind: 0 },
          { ...gateway, name: 'gw2', behind: 3 },
        ]
        response.end(JSON.stringify({ items }))
      })
      const rollout = {
        revision: 7,
        gateways: 2,
        applied: 1,
        behind: [{ name: 'gw2', revision: 4, reason: 'slow' }],
      }
      const waiting = 'waiting: 1 of 2 gateways; behind: gw2'
      const onSaid = (text: string): void => {
        if (text.includes(waiting))
          write?.end(JSON.stringify({ revision: 7, results: [], unchanged: false, rollout }))
      }
      const line = `revert --to 3 --wait --control ${url} -o ${output}`
      const { said, out, exit } = await raftway(line.split(' '), {
        onSaid,
        ...(output === 'json' ? {} : { columns: 80 }),
      })
      expect(exit).toBe(6)
      const [first, last] = output === 'json' ? [waiting, '\n'] : [CLEAR + waiting, CLEAR]
      expect(said.startsWith(first + last)).toBe(true)
      expect(said.split(waiting)).toHaveLength(2)
      expect(out).toMatch(output === 'json' ? /^\{\n[^]*"revision": 7[^]*\}\n$/ : /^$/)
    },
  )

  test('a command that waits for a leader says so', async () => {
    const held: (() => void)[] = []
    let calls = 0
    const url = await node((_, response) => {
      const answer = (): void => {
        response.writeHead(503, { 'content-type': 'application/problem+json' })
        response.end(JSON.stringify({ code: 'NO_LEADER', detail: 'the cluster has no leader' }))
      }
      if (++calls === 1) answer()
      else held.push(answer)
    })
    const line = ['cluster', 'transfer-leader', '--control', url]
    const { said } = await raftway(line, {
      columns: 80,
      onSaid: () => held.splice(0).forEach((answer) => answer()),
    })
    expect(said).toContain(`${CLEAR}the cluster has no leader; trying again${CLEAR}`)
    expect(said.endsWith(`${CLEAR}NO_LEADER: the cluster has no leader`)).toBe(true)
  })
})

test.each([
  [0, 200, 0, '[--------------------] 0 % of 200 rows'],
  [50, 200, 4_000, '[#####---------------] 25 % of 200 rows, 12 s left'],
  [1, 1_000, 1_000, '[--------------------] 0 % of 1000 rows, 17 min left'],
  [200, 200, 4_000, '[####################] 100 % of 200 rows, 0 s left'],
])('an import with %d of %d rows after %d ms', (done, total, elapsedMs, bar) => {
  expect(importBar(done, total, elapsedMs)).toBe(bar)
})
