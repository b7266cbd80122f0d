// Goal: `mtls` reads the certificate header of Traefik. Method: a client that sends its issuer too, through Traefik to a gateway.
import { spawn } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { consumer, testPlugin } from 'raftway/testing'
import mtls from '../plugin.ts'
import { freePort } from '#test/free-port.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { eventually } from '#test/kit/until.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'

test('a client with a chain is identified by its own certificate', needs('traefik'), async () => {
  const issuer = await TestAuthority.make('clients')
  const { certificate, key } = await issuer.issue(['ada'])
  const fingerprint = new X509Certificate(certificate).fingerprint256
    .replaceAll(':', '')
    .toLowerCase()
  const proxies = { networks: ['127.0.0.1'], header: 'X-Forwarded-Tls-Client-Cert' }
  await using gateway = await testPlugin(
    mtls,
    { proxies, authorities: issuer.pem },
    { definitions: [consumer('ada', { credentials: { certificates: [{ fingerprint }] } })] },
  )
  const file = join(temporaryFolder(), 'routes.yaml')
  const routes = {
    http: {
      routers: { a: { rule: 'PathPrefix(`/`)', service: 'a', middlewares: ['a'], tls: {} } },
      middlewares: { a: { passTLSClientCert: { pem: true } } },
      services: { a: { loadBalancer: { servers: [{ url: gateway.url }] } } },
    },
    tls: { options: { default: { clientAuth: { clientAuthType: 'RequireAnyClientCert' } } } },
  }
  await writeFile(file, JSON.stringify(routes))
  const port = await freePort()
  const args = [`--entrypoints.a.address=127.0.0.1:${port}`, `--providers.file.filename=${file}`]
  const traefik = spawn(pathOf('traefik'), [...args, '--global.checknewversion=false'], {
    stdio: 'ignore',
  })
  onTestFinished(async () => {
    traefik.kill('SIGKILL')
    await once(traefik, 'exit')
  })
  const options = { cert: certificate + issuer.pem, key, rejectUnauthorized: false, agent: false }
  const send = async (): Promise<IncomingMessage> => {
    const [response] = await once(get(`https://127.0.0.1:${port}/`, options), 'response')
    return response.resume()
  }
  // The handshake of this request may precede the TLS options, and then Traefik asks for no certificate.
  await eventually('a response of the gateway', async () => {
    const { headers, statusCode } = await send()
    return headers.via !== undefined || statusCode === 401 || null
  })
  expect((await send()).statusCode).toBe(200)
})
