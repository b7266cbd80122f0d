// @module-tag slow
import { createServer as createMuteServer, type AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { fetchAuthority } from '#shared/net/pinned-authority.ts'
import { anAuthority, aPair } from '../../control-plane/tls/certificates.ts'
import { startSecureTarget } from '../../gateway/support/secure-target.ts'

// Callers try the next address after PEER_UNREACHABLE, and give up after PEER_REFUSED.

test('a proxy that cannot reach the node does not count as another cluster', async () => {
  const { cert, key } = await aPair(await anAuthority())
  const proxy = await startSecureTarget({ cert, key }, (_, response) => {
    response.statusCode = 502
    response.end('<h1>Bad Gateway</h1>')
  })
  const asked = fetchAuthority(proxy.url, 'a'.repeat(64))
  await expect(asked).rejects.toMatchObject({ code: 'PEER_UNREACHABLE' })
  await proxy.close()
})

test('a port that accepts no connection fails after two seconds', async () => {
  const mute = createMuteServer()
  await new Promise<void>((resolve) => void mute.listen(0, '127.0.0.1', resolve))
  const asked = fetchAuthority(`https://127.0.0.1:${(mute.address() as AddressInfo).port}`, 'a')
  await expect(asked).rejects.toMatchObject({
    code: 'PEER_UNREACHABLE',
    message: expect.stringContaining('no connection in 2000 ms'),
  })
  mute.close()
})
