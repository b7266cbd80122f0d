// Goal: after a leader's process is killed, the next election starts immediately, without an election timeout. Method: real nodes with
// a timeout longer than the test.
// @module-tag slow
import { afterEach, expect, test } from 'vitest'
import { call, Fleet } from './processes.ts'

const ELECTION_MS = 30_000

let fleet: Fleet | null = null

afterEach(async () => {
  await fleet?.close()
  fleet = null
})

test('founders elect a leader immediately, and so do the survivors of a killed leader', async () => {
  fleet = new Fleet()
  await fleet.form(3, ['--election', `${ELECTION_MS}ms`])
  for (const left of [2, 1]) {
    const leader = await fleet.leader()
    await leader.kill('SIGKILL')
    const [survivor] = fleet.nodes.filter((node) => node.isRunning)
    const written = await call(`${survivor?.url}/v1/upstreams/after-${left}`, 'PUT', {
      spec: { targets: [{ url: 'http://127.0.0.1:9' }] },
    })
    expect(written.status).toBe(201)
    // The killed node returns, and accepts the new leader.
    leader.start()
    await leader.ready()
  }
})
