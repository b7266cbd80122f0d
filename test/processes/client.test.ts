// Goal: a program with raftway/client is not affected by the crash of a node. Method: real processes, and SIGKILL.
// @module-tag processes
import { createClient } from 'raftway/client'
import { expect, onTestFinished, test } from 'vitest'
import { Command, ROOT } from './command.ts'
import { Fleet } from './processes.ts'

const WRITES = 60

test('when the leader is killed, each write is applied once, a watch sees each once, and a program exits by itself', async () => {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  await fleet.form(3)
  const leader = await fleet.leader()
  const nodes = [leader, ...fleet.nodes.filter((node) => node !== leader)].map(({ url }) => url)
  using client = createClient({ nodes })
  const { revision: from } = await client.getConfig()
  const expected = Array.from({ length: WRITES }, (_, at) => from + at + 1)

  const watching = (async () => {
    const seen: number[] = []
    for await (const { type, revision } of client.watch({ from })) {
      if (type === 'bookmark') continue
      seen.push(revision)
      // Other writes are in flight.
      if (seen.length === WRITES / 3) leader.killNow()
      if (revision >= from + WRITES) break
    }
    return seen
  })()
  const written: number[] = []
  const write = async (writer: number): Promise<void> => {
    for (let at = writer; at < WRITES; at += 6) {
      // A second application would be a conflict.
      const input = {
        params: { name: `p${at}` },
        headers: { 'If-None-Match': '*' },
        body: { spec: {} },
      }
      written.push((await client.putPlan(input)).revision)
    }
  }
  await Promise.all([0, 1, 2, 3, 4, 5].map(write))
  expect(written.toSorted((a, b) => a - b)).toEqual(expected)
  expect(await watching).toEqual(expected)

  const program = `import { createClient } from 'raftway/client'
const client = createClient({ nodes: ${JSON.stringify(nodes)} })
for await (const event of client.watch()) break
await client.getConfig()
await new Promise(setImmediate)
console.log(process.getActiveResourcesInfo().filter((type) => /TCP|Timeout/.test(type)))`
  const command = new Command(process.execPath, ['--input-type=module', '-e', program], ROOT)
  expect((await command.ended).code).toBe(0)
  expect(command.out).toBe('[]\n')
})
