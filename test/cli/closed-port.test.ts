import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { closedPort } from '#cli/run.ts'

test('a port in use is reported with a suggested fix', async () => {
  const first = createServer().listen(0, '127.0.0.1')
  await once(first, 'listening')
  const { port } = first.address() as AddressInfo
  const second = createServer().listen(port, '127.0.0.1')
  const [error] = (await once(second, 'error', {}).catch((thrown: unknown) => [thrown])) as [Error]
  first.close()
  const cure = `cannot listen on 127.0.0.1:${port}: another process is using it. Stop that process, or choose another port`
  expect(closedPort(error)).toBe(cure)
  const wrapped = new Error(`cannot listen on 127.0.0.1:${port}`, { cause: error })
  expect(closedPort(wrapped)).toBe(cure)
  expect(closedPort(new Error('no'))).toBeNull()
})

test('an address of another machine is reported with a suggested fix', async () => {
  // RFC 5737: no machine has an address of 192.0.2.0/24.
  const server = createServer().listen(0, '192.0.2.1')
  const [error] = await once(server, 'error', {}).catch((thrown: unknown) => [thrown])
  expect(closedPort(error)).toMatch(/this machine does not have this address/)
})
