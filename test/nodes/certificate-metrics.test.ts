// Goal: every certificate that can expire has a series, wherever it is kept. Method: a node with TLS, and an enrolled gateway.
import { X509Certificate } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Agent, request } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { aToken, call, tlsCluster } from '../control-plane/tls/client.ts'
import { lone } from '../control-plane/tls/stolen-credentials.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { SEAL_KEYS } from './watched-node.ts'

const secondsOf = (pem: string): number => new X509Certificate(pem).validToDate.getTime() / 1_000

/** Returns the expiry of each series, by `KIND/NAME USE`. */
function parseExpiries(text: string): Record<string, number> {
  const series = /^raftway_certificate_expiry\w+\{kind="(.*)",name="(.*)",use="(.*)"\} (\d+)$/gm
  return Object.fromEntries(
    Array.from(text.matchAll(series), ([, kind, name, use, value]) => [
      `${kind}/${name} ${use}`,
      Number(value),
    ]),
  )
}

test('nodes and gateways report their own certificates, and those of definitions', async () => {
  const nodes = tlsCluster()
  onTestFinished(() => nodes.close())
  const { node, admin, ca } = await lone(nodes, { sealKeys: SEAL_KEYS })
  const put = async (path: string, spec: object): Promise<void> => {
    const how = { ca, token: admin, method: 'PUT', body: { spec } }
    expect(await call(`${node.url}/v1/${path}`, how)).toMatchObject({ status: 201 })
  }
  const authority = await TestAuthority.make('test')
  const issue = (days: number) => authority.issue(['shop.test'], days)
  const [served, sealed, filed, renewed] = await Promise.all([
    issue(2),
    issue(3),
    issue(4),
    issue(5),
  ])
  const [open, closed] = [temporaryFolder(), temporaryFolder()]
  const keyFile = join(open, 'key')
  for (const folder of [open, closed]) await writeFile(join(folder, 'cert'), filed.certificate)
  await put('certificates/shop', {
    ...served,
    clients: { mode: 'ask', authorities: authority.pem },
  })
  await put('secrets/pair', { value: sealed.certificate + sealed.key })
  const settings = {
    sealed: { ca: served.certificate + authority.pem, clientCertificate: { secret: 'pair' } },
    filed: { clientCertificate: { certFile: join(open, 'cert'), keyFile } },
    denied: { clientCertificate: { certFile: join(closed, 'cert'), keyFile } },
  }
  for (const [name, tls] of Object.entries(settings)) {
    await put(`upstreams/${name}`, { targets: [{ url: 'https://shop.test' }], tls })
    await put(`apis/${name}`, { routes: [{ path: `/${name}` }], upstream: name })
  }
  const token = aToken('j', { role: 'gateway' }, node.server.fingerprint ?? '')
  await put(`tokens/${token.name}`, token.spec)
  const httpsCertificate = join(closed, 'pair')
  await writeFile(httpsCertificate, renewed.certificate + renewed.key)
  const gateway = await startGateway(
    {
      name: 'gw',
      controlUrls: [node.url],
      token: token.text,
      dataDir: temporaryFolder(),
      workers: 1,
      http: '127.0.0.1:0',
      https: '127.0.0.1:0',
      httpsCertificate,
      status: '127.0.0.1:0',
      drainMs: 0,
      network: { allowFiles: [open] },
    },
    SILENT,
  )
  onTestFinished(() => gateway.stop())

  const ofBoth = {
    'Certificate/shop certificate': secondsOf(served.certificate),
    'Certificate/shop clients.authorities': secondsOf(authority.pem),
    'Upstream/sealed tls.ca': secondsOf(authority.pem),
    'Upstream/sealed tls.clientCertificate': secondsOf(sealed.certificate),
  }
  const dispatcher = new Agent({ connect: { ca } })
  onTestFinished(() => dispatcher.close())
  const headers = { authorization: `Bearer ${admin}` }
  const { body } = await request(`${node.url}/metrics`, { dispatcher, headers })
  expect(parseExpiries(await body.text())).toEqual({
    ...ofBoth,
    'node/n1 cluster': expect.any(Number),
    'node/n1 console': expect.any(Number),
  })
  const scrape = async () =>
    parseExpiries(await (await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)).text())
  for (const { certificate } of [filed, renewed]) {
    await writeFile(join(open, 'cert'), certificate)
    await expect.poll(scrape).toEqual({
      ...ofBoth,
      'Upstream/filed tls.clientCertificate': secondsOf(certificate),
      'gateway/gw cluster': expect.any(Number),
      'gateway/gw --https-certificate': secondsOf(renewed.certificate),
    })
  }
})
