// @module-tag slow
import stringWidth from 'string-width'
import { describe, expect, test } from 'vitest'
import { renderMembers, renderStatus } from '#cli/cluster/render-status.ts'
import type { InspectedCluster } from '#cli/cluster/inspect.ts'
import { colours } from '#cli/command/colour.ts'
import { renderDifference } from '#cli/render/difference.ts'
import { splitLines } from '#cli/client/split-lines.ts'
import { renderTable } from '#cli/render/table.ts'
import { normalizedMs, processorMs } from '../processor-time.ts'
import { printable } from '#cli/command/output.ts'

const PLAIN = colours({ hasColour: false })

describe('tables', () => {
  test('have aligned columns without borders, with numbers to the right and no trailing spaces', () => {
    const text = renderTable(
      ['NAME', 'N', 'WHAT'],
      [
        ['a', 7, 'x'],
        ['longer', 1234, ''],
      ],
    )
    expect(text).toBe('NAME       N  WHAT\na          7  x\nlonger  1234\n')
  })

  test('fit a terminal: the widest columns are cut', () => {
    const rows = [
      ['petstore', 'a very long description of what it is', 'http://127.0.0.1:9000/ and more', 12],
      ['b', 'short', '', 3],
    ]
    const head = ['NAME', 'WHAT', 'WHERE', 'N']
    const lines = renderTable(head, rows, 50).split('\n')
    expect(lines.every((line) => line.length <= 50)).toBe(true)
    expect(lines[1]).toMatch(/^petstore  a very .*…  http:.*…  12$/)
    expect(renderTable(head, rows, Infinity)).toContain('http://127.0.0.1:9000/ and more')
  })

  test('fit a narrow terminal with many columns, and keep colours intact', () => {
    const { red } = colours({ hasColour: true })
    const head = ['NAME', 'NODE', 'CONNECTED', 'REVISION', 'BEHIND', 'QUARANTINED', 'WORKERS']
    const row = ['gateway-1', 'node-1', red('no longer'), 12, 3, 'ありがとう', 'x']
    for (const width of [60, 50, 40]) {
      const lines = renderTable(head, [row], width).trimEnd().split('\n')
      for (const line of lines) expect(stringWidth(line)).toBeLessThanOrEqual(width)
      expect(lines[1]).toMatch(/\[31m\S[^[]*\[39m/)
    }
  })

  test.each(['10000000/month', '600/1m, 5000 tokens/1h', '2027-01-08 (in 11 days)'])(
    'never cut %s',
    (cell) => {
      expect(renderTable(['NAME', 'VALUE'], [['a-rather-long-name', cell]], 16)).toContain(cell)
    },
  )

  test('never cut a time, a code or a number', () => {
    const row = ['2026-01-31T12:00:00.000Z', 'UPSTREAM_UNREACHABLE', 'FORBIDDEN', 1_234_567]
    for (const width of [100, 80, 40]) {
      const text = renderTable(
        ['AT', 'CODE', 'OTHER', 'N', 'WHY'],
        [[...row, 'x'.repeat(90)]],
        width,
      )
      expect(text).toContain(`${row.join('  ')}  xx`)
      expect(text.split('\n')[1]).toHaveLength(Math.max(width, 71))
    }
  })

  test('with 10,000 rows render quickly', async () => {
    const rows = Array.from({ length: 10_000 }, (_, at) => [`api-${at}`, at, 'x'.repeat(40)])
    const ms = await processorMs(() => renderTable(['NAME', 'N', 'WHAT'], rows))
    expect(normalizedMs(ms)).toBeLessThan(1_000)
  })

  test('show control characters of a definition as ?', () => {
    expect(printable('a\u001b[2Jb\u0007\r\n')).toBe('a?[2Jb???')
    expect(renderTable(['N'], [['x\u001b]0;title\u0007']])).toBe('N\nx?]0;title?\n')
  })

  test('keep our own colours', () => {
    const { red } = colours({ hasColour: true })
    expect(printable(red('down'))).toBe('\u001b[31mdown\u001b[39m')
  })
})

test('the diff of a definition is YAML with + and - markers', () => {
  const before = { kind: 'Upstream', name: 'a', spec: { targets: [{ url: 'http://h:1' }] } }
  const after = { ...before, spec: { targets: [{ url: 'http://h:2' }] } }
  const difference = { op: 'changed', kind: 'Upstream', name: 'a', before, after } as const
  expect(renderDifference(difference, PLAIN)).toBe(
    [
      '~ Upstream/a',
      '  name: a',
      '  spec:',
      '    targets:',
      '-     - url: http://h:1',
      '+     - url: http://h:2',
      '',
    ].join('\n'),
  )
})

describe('the status of a cluster', () => {
  const member = (name: string, more: Partial<InspectedCluster['members'][number]> = {}) => ({
    name,
    role: 'voter' as const,
    state: 'follower' as const,
    id: 1,
    lastHeardMs: null,
    auth: null,
    disk: null,
    sameConfig: null,
    backup: null,
    alarms: [],
    version: null,
    featureLevel: 1,
    api: `http://${name}:7400`,
    peer: `${name}:7401`,
    matchIndex: 90,
    healthy: true,
    condition: 'up' as const,
    lag: 0,
    revision: 42,
    clockAheadMs: 0,
    cutOffFrom: [],
    ...more,
  })
  const cluster = (
    members: InspectedCluster['members'],
    leader: string | null,
  ): InspectedCluster => ({
    cluster: {
      time: '2026-12-24T18:00:00.000Z',
      clusterId: 'c',
      node: 'n1',
      leader,
      term: 3,
      commitIndex: 100,
      appliedIndex: 100,
      revision: 42,
      hash: '',
      featureLevel: 1,
      members: [...members],
    },
    members,
    gateways: { connected: 4, behind: 1, lost: 0, alarms: [] },
  })

  test('names the leader, lagging members and members that are down', () => {
    const members = [
      member('n1', { state: 'leader' }),
      member('n2', { lag: 7, revision: 40 }),
      member('n3', { condition: 'down', healthy: false, lag: null, revision: null }),
    ]
    expect(renderStatus(cluster(members, 'n1'), PLAIN)).toBe(
      [
        'n1 leads in term 3, at revision 42',
        'voters: 2 of 3 up; none may fail',
        'gateways: 4 connected, 1 behind',
        '',
        'NAME  ROLE   STATE     CONDITION  LAG       REVISION  API             PEER',
        'n1    voter  leader    up         0         42        http://n1:7400  n1:7401',
        'n2    voter  follower  up         7 behind  40        http://n2:7400  n2:7401',
        'n3    voter  -         down       ?         ?         http://n3:7400  n3:7401',
        '',
      ].join('\n'),
    )
  })

  test('does not count on a member that is cut off or has a full disk', () => {
    const cut = member('n3', { cutOffFrom: ['n1', 'n2'] })
    const text = renderStatus(cluster([member('n1'), member('n2'), cut], 'n1'), PLAIN)
    expect(text).toContain('voters: 2 of 3 up; none may fail')
    expect(text).toMatch(/^n3 .* up, but cut off from n1 and n2 /m)
    const full = member('n3', { disk: 'none' })
    expect(renderStatus(cluster([member('n1'), member('n2'), full], 'n1'), PLAIN)).toContain(
      'voters: 2 of 3 up; none may fail',
    )
  })

  test('shows how long a member has been down', () => {
    const conditions = [4_200, 61_000, 7_300_000, 400_000_000].map((lastHeardMs) => {
      const down = { condition: 'down', healthy: false, lastHeardMs } as const
      return /down for \w+/.exec(renderStatus(cluster([member('n1', down)], null), PLAIN))?.[0]
    })
    expect(conditions).toEqual(['down for 4s', 'down for 1m', 'down for 2h', 'down for 4d'])
  })

  test('reports a lost quorum and that writes are impossible', () => {
    const down = { condition: 'down', healthy: false, lag: null, revision: null } as const
    const text = renderStatus(
      cluster([member('n1'), member('n2', down), member('n3', down)], null),
      PLAIN,
    )
    expect(text).toContain('no leader: nothing can be written')
    expect(text).toContain('voters: 1 of 3 up; the quorum is lost')
  })

  test('shows how many more members may fail', () => {
    const five = ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) => member(name))
    expect(renderStatus(cluster(five, 'n1'), PLAIN)).toContain('voters: 5 of 5 up; 2 more may fail')
    const three = ['n1', 'n2', 'n3'].map((name) => member(name))
    expect(renderStatus(cluster(three, 'n1'), PLAIN)).toContain('; one more may fail')
  })

  test('shows versions only while they differ', () => {
    const same = ['n1', 'n2'].map((name) => member(name, { version: '0.2.0' }))
    expect(renderMembers(same)).not.toContain('VERSION')
    expect(renderStatus(cluster(same, 'n1'), PLAIN)).not.toContain('versions')
    const mixed = [
      member('n1', { version: '0.3.0' }),
      member('n2', { version: '0.2.0' }),
      member('n3'),
    ]
    expect(renderMembers(mixed)).toMatch(
      /^NAME .* VERSION\nn1 .* 0\.3\.0\nn2 .* 0\.2\.0\nn3 .* \?\n$/,
    )
    expect(renderStatus(cluster(mixed, 'n1'), PLAIN)).toContain(
      'versions differ: 0.3.0 on n1; 0.2.0 on n2; unknown on n3.',
    )
  })

  test('names members without authentication while others require it', () => {
    const textOf = (...auths: readonly ('on' | 'off' | null)[]): string => {
      const members = auths.map((auth, at) => member(`n${at + 1}`, { auth }))
      return renderStatus(cluster(members, 'n1'), PLAIN)
    }
    expect(textOf('on', 'off', 'off')).toContain('open without authentication: n2, n3.')
    expect(textOf('on', 'on')).not.toContain('open without authentication')
    expect(textOf('off', 'off')).not.toContain('open without authentication')
  })
})

describe('lines of a stream', () => {
  async function* pieces(texts: readonly string[]): AsyncGenerator<Uint8Array> {
    for (const text of texts) yield Buffer.from(text)
  }

  test('are complete, however the stream is split', async () => {
    const whole = 'one\ntwo ü\n\nthree\ncut off'
    const bytes = Buffer.from(whole)
    for (let size = 1; size <= bytes.length; size++) {
      const cut = async function* (): AsyncGenerator<Uint8Array> {
        for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
      }
      expect(await Array.fromAsync(splitLines(cut(), 100))).toEqual(['one', 'two ü', 'three'])
    }
  })

  test('longer than the limit end the stream', async () => {
    await expect(Array.fromAsync(splitLines(pieces(['a'.repeat(9), 'aa']), 10))).rejects.toThrow(
      /longer than 10/,
    )
  })
})
