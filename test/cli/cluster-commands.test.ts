// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest'
import { raftway, type Ran } from './terminal.ts'
import { Cluster } from '../nodes/cluster.ts'

// Commands that need several nodes: one node forms a cluster, and two others join it, all in this process.

const nodes = new Cluster(() => ({ electionMs: 500 }))

beforeAll(async () => {
  const first = await nodes.start('n1')
  for (const name of ['n2', 'n3'])
    await (
      await nodes.start(name, { join: [first.peer] })
    ).server.formed
})

afterAll(() => nodes.close())

function cluster(line: string): Promise<Ran> {
  const control = nodes.nodes.map(({ url }) => url).join(',')
  return raftway(['cluster', ...line.split(' ')], { env: { RAFTWAY_CONTROL: control } })
}

async function leader(): Promise<string> {
  return (await cluster('leader')).out.split(' ')[0] ?? ''
}

test('leadership is transferred; a node that is down is shown as down, and can be removed', async () => {
  await expect
    .poll(async () => (await cluster('status')).out)
    .toContain('voters: 3 of 3 up; one more may fail')

  for (const name of ['n2', 'n3']) {
    const moved = await cluster(`transfer-leader ${name}`)
    expect(moved).toEqual({
      exit: 0,
      out: `${name} leads\n`,
      said: expect.stringMatching(/^cluster: \S+ \(RAFTWAY_CONTROL\)$/),
    })
    await expect.poll(leader).toBe(name)
  }
  const anywhere = await cluster('transfer-leader')
  expect(anywhere.exit).toBe(0)
  expect(anywhere.out).toMatch(/^n[12] leads\n$/)
  expect((await cluster('transfer-leader nobody')).exit).toBe(5)

  const [stopped] = nodes.nodes.splice(2, 1)
  await stopped?.stop()
  await expect.poll(async () => (await cluster('status')).out).toMatch(/^n3 +voter +- +down +/m)
  const { exit, out } = await cluster('status')
  expect(exit).toBe(0)
  expect(out).toContain('voters: 2 of 3 up; none may fail')

  expect(await cluster('remove n3')).toEqual({
    exit: 0,
    out: 'n3 removed\n',
    said: expect.stringMatching(/^cluster: \S+ \(RAFTWAY_CONTROL\)$/),
  })
  expect((await cluster('members')).out).not.toContain('n3')
  expect((await cluster('remove n3')).exit).toBe(5)
})
