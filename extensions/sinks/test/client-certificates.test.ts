import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { SinkClient } from '../gateway/http-client.ts'
import { OPEN_GUARD } from '#test/gateway/support/open-guard.ts'
import { startSecureTarget } from '#test/gateway/support/secure-target.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'

test('a Sink follows a renewed client certificate', async () => {
  const authority = await TestAuthority.make('a')
  const tls = { ca: authority.pem }
  const own = await authority.issue(['127.0.0.1'])
  const options = {
    ...tls,
    cert: own.certificate,
    key: own.key,
    requestCert: true,
    rejectUnauthorized: false,
  }
  let shown = ''
  const target = await startSecureTarget(options, (request, response) => {
    const socket = target.handshakes.find((each) => each.remotePort === request.socket.remotePort)
    shown = socket?.getPeerX509Certificate()?.subject ?? ''
    response.end('ok')
  })
  const path = join(temporaryFolder(), 'pair.pem')
  const clientCertificate = { certFile: path, keyFile: path }
  const client = new SinkClient(target.url, { ...tls, clientCertificate }, OPEN_GUARD)
  onTestFinished(() => client.close().then(() => target.close()))
  for (const name of ['old', 'new']) {
    const { certificate, key } = await authority.issue([name])
    await writeFile(path, certificate + key)
    const call = { url: target.url, headers: {}, body: 'x', signal: AbortSignal.timeout(20_000) }
    await until(async () => (await client.post(call)).text === 'ok' && shown === `CN=${name}`)
  }
  expect(shown).toBe('CN=new')
})
