// Goal: a busy worker accepts a burst of connections in few turns, and a closing port resets no waiting connection. Method: another
// process connects while this event loop is blocked.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ListeningPort } from '#gateway/downstream/listening-port.ts'
import { freePort } from '../../free-port.ts'

const CLIENTS = 200
const HOST = '127.0.0.1'

/** A port with CLIENTS connections in its backlog. */
async function crowdedPort(sockets: number, isShared: boolean) {
  const seen = { accepted: 0 }
  const port = new ListeningPort(sockets, (socket) => {
    seen.accepted += 1
    socket.destroy()
  })
  onTestFinished(() => port.close())
  const number = await port.open({ host: HOST, port: await freePort(), isShared })
  const script = `for i in $(seq ${CLIENTS}); do exec 3<>/dev/tcp/${HOST}/${number}; done`
  execFileSync('bash', ['-c', script])
  return { port, number, seen }
}

test('a shared port accepts many connections in each turn', async () => {
  const { seen } = await crowdedPort(16, true)
  let turns = 0
  for (; seen.accepted < CLIENTS; turns++) await new Promise(setImmediate)
  expect(turns).toBeLessThan(CLIENTS / 4)
})

test.each([true, false])(
  'a port accepts its backlog before it closes (shared: %s)',
  async (isShared) => {
    const { port, number, seen } = await crowdedPort(2, isShared)
    await port.drainBacklog(60_000)
    await port.close()
    expect(seen.accepted).toBe(CLIENTS)
    await expect(once(connect(number, HOST), 'connect')).rejects.toThrow('ECONNREFUSED')
  },
)

test('a port does not wait for its backlog beyond the given time', async () => {
  const { port, seen } = await crowdedPort(1, true)
  await port.drainBacklog(0)
  expect(seen.accepted).toBeLessThan(CLIENTS)
})

test('a port in use is reported', async () => {
  const number = await freePort()
  const other = createServer().listen(number, HOST)
  onTestFinished(() => void other.close())
  await once(other, 'listening')
  const opening = new ListeningPort(16, () => {}).open({ host: HOST, port: number, isShared: true })
  await expect(opening).rejects.toThrow('EADDRINUSE')
})
