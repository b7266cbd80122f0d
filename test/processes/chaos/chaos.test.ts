// Goal: whatever happens to nodes, links, clocks and disks, no acknowledged write is lost or reordered. Reads are linearizable,
// watches have no gaps, and the cluster heals automatically. Method: real nodes behind relays, clients, and watchers that record what
// they receive. A seed selects one fault after another. Then the checkers of test/checkers judge the result. SEED repeats a schedule,
// but not its timing. CHAOS_HISTORY names a directory for the histories, one file per test. `node
// test/checkers/check-history.ts FILE` and other tools can read them.
// @module-tag chaos
import { mkdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeAll, expect, test } from 'vitest'
import { SEED } from '../../seed.ts'
import { needs } from '../../skips/needs.ts'
import { CLOCK_NEMESES, diskNemeses, LONG_NEMESES, NEMESES, type Nemesis } from './nemeses.ts'
import { MACHINE_FAULTS, runRecovery } from './recovery.ts'
import { runChaos, type ChaosOptions, type ChaosReport } from './run.ts'
import { SmallDisk } from './small-disk.ts'

const HISTORIES = process.env['CHAOS_HISTORY']
/** Requires enough activity for a meaningful result. */
const FINE = { problems: [], acknowledged: expect.toSatisfy((count: number) => count > 50) }

beforeAll(() => {
  if (HISTORIES !== undefined) mkdirSync(HISTORIES, { recursive: true })
})

const disks: SmallDisk[] = []

afterEach(async () => {
  for (const disk of disks.splice(0)) await disk.unmount()
})

async function endure(
  name: string,
  nodes: number,
  seconds: number,
  nemeses: Readonly<Record<string, Nemesis>>,
  more: Pick<ChaosOptions, 'dataDirs' | 'args'> = {},
): Promise<ChaosReport> {
  const said: string[] = [`seed ${SEED}`]
  const historyFile = HISTORIES === undefined ? undefined : join(HISTORIES, `${name}.jsonl`)
  const options = { ...more, nodes, seed: SEED, forMs: seconds * 1_000, nemeses, historyFile }
  const report = await runChaos({ ...options, say: (line) => said.push(line) }).catch(
    (cause: unknown) => {
      throw new Error(`${said.join('\n')}\n${String(cause)}`, { cause })
    },
  )
  if (report.problems.length === 0) return report
  throw new Error([...said, ...report.problems].join('\n'))
}

test('three nodes survive all faults of processes and links', async () => {
  expect(await endure('three', 3, 30, NEMESES)).toMatchObject(FINE)
})

test('five nodes survive all faults of processes and links', async () => {
  expect(await endure('five', 5, 30, NEMESES)).toMatchObject(FINE)
})

test('every node restarts in turn while clients write', { tags: 'smoke' }, async () => {
  const report = await endure('roll', 3, 1, { roll: LONG_NEMESES.roll })
  expect(report).toMatchObject(FINE)
  expect([...report.gapsMs.keys()]).toContain('roll of the leader')
})

test('a torn log tail is cut off; a node with a flipped bit, a lost tail or an empty disk is replaced', async () => {
  const inTurn: Nemesis = async (field) => {
    await LONG_NEMESES['tear-log'](field)
    await LONG_NEMESES['flip-bit'](field)
    await LONG_NEMESES['flip-bit-by-hand'](field)
    await LONG_NEMESES['lose-tail'](field)
    await LONG_NEMESES.wipe(field)
  }
  expect(await endure('damage', 3, 1, { damage: inTurn })).toMatchObject(FINE)
})

test('wall clocks may jump by hours', needs('libfaketime'), async () => {
  const nemeses = { ...CLOCK_NEMESES, 'kill-leader': NEMESES['kill-leader'] }
  expect(await endure('clocks', 3, 12, nemeses)).toMatchObject(FINE)
})

test('a disk may be full for a while', needs('root'), async () => {
  const disk = await SmallDisk.mount(join(tmpdir(), `raftway-small-${process.pid}`), 48)
  disks.push(disk)
  const report = await endure('full-disk', 3, 8, diskNemeses(disk, 'n1'), {
    dataDirs: { n1: disk.path },
    args: ['--disk-reserve', '8MiB'],
  })
  expect(report).toMatchObject(FINE)
})

test.each(Object.entries(MACHINE_FAULTS))(
  'after %s on nodes and gateways, quotas, backups, certificates, cache and records are back to normal',
  needs('root', 'libfaketime'),
  async (_, fault) => {
    const said = [`seed ${SEED}`]
    const options = { seed: SEED, faults: [fault], rounds: 3, faultMs: 7_000 }
    const problems = await runRecovery({ ...options, say: (line) => said.push(line) })
    expect(problems.length === 0 ? '' : [...said, ...problems].join('\n')).toBe('')
  },
)
