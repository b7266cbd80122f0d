// Goal: warnings are only for problems that an operator must solve. Planned restarts and leadership transfers log none. Method:
// restart a cluster with gateways and writes node by node, as in an upgrade. Then search the logs of all processes.
// @module-tag processes
import { afterEach, expect, test } from 'vitest'
import { eventually } from '../kit/until.ts'
import { call, Fleet } from './processes.ts'

let fleet: Fleet | null = null

afterEach(async () => {
  await fleet?.close()
  fleet = null
})

test('a rolling restart and a leadership transfer log no warnings', async () => {
  const started = new Fleet()
  fleet = started
  await started.form(3)
  await started.gateway()
  await started.gateway()
  await started.connected(2)
  let written = 0
  const done = new AbortController()
  const write = async (at: number): Promise<void> => {
    const spec = { targets: [{ url: 'http://127.0.0.1:9' }] }
    while (!done.signal.aborted) {
      const node = started.nodes[written % 3]
      const path = `/v1/upstreams/u${at}-${written % 50}`
      await call(`${node?.url}${path}`, 'PUT', { spec }).catch(() => null)
      written += 1
    }
  }
  const writers = [write(1), write(2)]
  for (const node of started.nodes) {
    await node.kill('SIGTERM')
    node.start()
    await node.ready()
    await started.connected(2)
  }
  const leader = await started.leader()
  const next = started.nodes.find((node) => node !== leader)
  await call(`${leader.url}/v1/cluster/leader`, 'POST', { name: next?.name })
  await eventually('the next leader', async () => ((await started.leader()) === next ? true : null))
  done.abort()
  await Promise.all(writers)
  const all = [...started.nodes, ...started.gateways]
  const lines = all.flatMap(({ output }) => output.split('\n'))
  expect(lines.filter((line) => /"level":"(warn|error)"|"stack"/.test(line))).toEqual([])
})
