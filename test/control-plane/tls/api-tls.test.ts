// Goal: the API over TLS behaves like other https servers, and a client with a bad certificate gets the reason.
// @module-tag slow
import { execFile } from 'node:child_process'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { promisify } from 'node:util'
import { afterEach, describe, expect, test } from 'vitest'
import { needs } from '../../skips/needs.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { anAuthority, aPair } from './certificates.ts'
import { call, tlsCluster } from './client.ts'
import type { TestNode } from '../../nodes/node.ts'

const run = promisify(execFile)
const nodes = tlsCluster()
afterEach(() => nodes.close())

const authorityFile = ({ dataDir }: TestNode): string => join(dataDir, 'tls/authority.crt')

async function ready(node: TestNode): Promise<TestNode> {
  await node.server.formed
  const ca = await readFile(authorityFile(node), 'utf8')
  await until('it is ready', async () => {
    return (await call(`${node.server.apiUrl}/readyz`, { ca })).status === 200
  })
  return node
}

/** The serial number of the certificate that the API shows for this host name. */
function shown(url: string, servername?: string): Promise<string> {
  const { hostname, port } = new URL(url)
  return new Promise((resolve, reject) => {
    const name = servername === undefined ? {} : { servername }
    const options = { host: hostname, port: Number(port), rejectUnauthorized: false, ...name }
    const socket = connect(options, () => {
      resolve(socket.getPeerX509Certificate()?.serialNumber.toLowerCase() ?? '')
      socket.destroy()
    })
    socket.on('error', reject)
  })
}

describe('with a certificate of the cluster authority', () => {
  test('curl accepts it with --cacert, and not without', needs('curl'), async () => {
    const node = await ready(await nodes.start('n1'))
    const url = `${node.server.apiUrl}/v1/cluster`
    const { stdout } = await run('curl', ['-sS', '--cacert', authorityFile(node), url])
    expect(JSON.parse(stdout)).toMatchObject({ node: 'n1' })
    await expect(run('curl', ['-sS', url])).rejects.toMatchObject({ code: 60 })
    const local = url.replace('127.0.0.1', 'localhost')
    const again = await run('curl', ['-sS', '--cacert', authorityFile(node), local])
    expect(JSON.parse(again.stdout)).toMatchObject({ node: 'n1' })
  })

  test('shows the authority to every caller, and nothing else', async () => {
    const node = await ready(await nodes.start('n1', { auth: 'on' }))
    const ca = await readFile(authorityFile(node), 'utf8')
    const { apiUrl, fingerprint } = node.server
    expect(await call(`${apiUrl}/v1/authority`, { ca })).toEqual({
      status: 200,
      body: { certificate: ca, fingerprint },
    })
    expect(await call(`${apiUrl}/v1/config`, { ca })).toMatchObject({ status: 401 })
  })

  test('is renewed while the node runs, and new connections get the newest certificate', async () => {
    const node = await ready(await nodes.start('n1', { certLifetimeMs: 3_000 }))
    const serials = new Set<string>()
    await until('three certificates', async () => {
      serials.add(await shown(node.server.apiUrl))
      return serials.size >= 3
    })
    const ca = await readFile(authorityFile(node), 'utf8')
    // A certificate of three seconds can expire shortly before it is renewed.
    await expect
      .poll(() => call(`${node.server.apiUrl}/readyz`, { ca }))
      .toMatchObject({ status: 200 })
  })
})

describe('a client with a certificate', () => {
  const cases = [
    { what: 'of another authority', wanted: {}, isForged: true, text: 'not from this cluster’s' },
    { what: 'that expired', wanted: { validToMs: Date.now() - 1_000 }, text: 'expired' },
  ]
  test.each(cases)(
    '$what is refused with the reason',
    async ({ wanted, isForged = false, text }) => {
      const node = await ready(await nodes.start('n1', { auth: 'on' }))
      const ca = await readFile(authorityFile(node), 'utf8')
      const seed = Buffer.from(
        await readFile(join(node.dataDir, 'tls/authority.seed'), 'utf8'),
        'base64url',
      )
      const by = await (isForged ? anAuthority() : anAuthority(seed))
      const pair = await aPair(by, { role: 'gateway', name: 'gw', ...wanted })
      const { status, body } = await call(`${node.server.apiUrl}/v1/watch`, { ca, pair })
      expect({ status, code: body['code'] }).toEqual({ status: 401, code: 'UNAUTHENTICATED' })
      expect(body['detail']).toContain(text)
    },
  )

  test('a gateway certificate has the rights of a gateway, and no more', async () => {
    const node = await ready(await nodes.start('n1', { auth: 'on' }))
    const ca = await readFile(authorityFile(node), 'utf8')
    const seed = await readFile(join(node.dataDir, 'tls/authority.seed'), 'utf8')
    const authority = await anAuthority(Buffer.from(seed, 'base64url'))
    const pair = await aPair(authority, { role: 'gateway', name: 'gw' })
    const { apiUrl } = node.server
    expect(await call(`${apiUrl}/v1/cluster`, { ca, pair })).toMatchObject({ status: 200 })
    const body = { spec: { targets: [{ url: 'http://127.0.0.1:9' }] } }
    const refused = await call(`${apiUrl}/v1/upstreams/u`, { ca, pair, method: 'PUT', body })
    expect(refused).toMatchObject({ status: 403 })
  })
})

describe('with files of its own', () => {
  test('clients get this certificate, changed files are reloaded, and other nodes do not get it', async () => {
    const dir = temporaryFolder()
    const [apiCert, apiKey] = [join(dir, 'api.crt'), join(dir, 'api.key')]
    const other = await anAuthority()
    const put = async (name: string): Promise<string> => {
      const { key, cert } = await aPair(other, { name, hosts: ['127.0.0.1'] })
      await writeFile(apiCert, cert)
      await writeFile(apiKey, key)
      return cert
    }
    await put('one')
    const node = await nodes.start('n1', { apiCert, apiKey })
    await node.server.formed
    const ca = other.certificate.toString()
    await until('it is ready', async () => {
      return (await call(`${node.server.apiUrl}/readyz`, { ca })).status === 200
    })
    const first = await shown(node.server.apiUrl)
    await put('two')
    await node.server.reload()
    const second = await shown(node.server.apiUrl)
    expect(second).not.toBe(first)
    expect(await shown(node.server.apiUrl, 'node.raftway.internal')).not.toBe(second)
    // A key that does not match the certificate is ignored.
    await copyFile(apiCert, join(dir, 'kept.crt'))
    await writeFile(apiKey, (await aPair(other)).key)
    await node.server.reload()
    expect(await shown(node.server.apiUrl)).toBe(second)
    expect(node.log.has('the API keeps its previous certificate')).toBe(true)
    await put('three')
    await until('it looks by itself', async () => (await shown(node.server.apiUrl)) !== second)
  })

  test('with unusable files the node does not start', async () => {
    const dir = temporaryFolder()
    const start = nodes.start('n1', { apiCert: join(dir, 'no.crt'), apiKey: join(dir, 'no.key') })
    await expect(start).rejects.toThrow('--api-cert and --api-key cannot be used')
  })
})
