// Goal: definitions may reference certificate files on the gateway's machine, but can use only client certificates that are meant for
// them. Method: real files, as nodes and gateways keep them, and a whole worker with every protocol and health checks.
import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import { targetTls } from '#gateway/upstream/connections/target-tls.ts'
import { OPEN_GUARD } from '../../support/open-guard.ts'
import { anAuthority, aPair } from '#test/control-plane/tls/certificates.ts'
import { api } from '../../support/definitions.ts'
import { startOneWorker } from '../../support/one-worker.ts'
import { startSecureTarget } from '../../support/secure-target.ts'
import { TestAuthority } from '../../support/test-authority.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const closing: (() => void | Promise<void>)[] = []
let directory: string

beforeEach(() => {
  directory = temporaryFolder()
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function file(name: string, text: string): Promise<string> {
  const path = join(directory, name)
  await writeFile(path, text)
  return path
}

test('a definition cannot use the certificate of the gateway or of a node on the same machine', async () => {
  const authority = await anAuthority()
  for (const role of ['node', 'gateway'] as const) {
    const { key, cert } = await aPair(authority, { role })
    const whole = await file(`${role}.pem`, key + cert)
    const parts = { certFile: await file('a.crt', cert), keyFile: await file('a.key', key) }
    for (const clientCertificate of [{ certFile: whole, keyFile: whole }, parts]) {
      expect(() => targetTls({ clientCertificate }, 'pets', OPEN_GUARD)).toThrow(
        `${clientCertificate.certFile} is the certificate of a ${role} of a Raftway cluster`,
      )
    }
  }
})

test.each(['http1', 'http2', 'auto'] as const)(
  'a target is shown no such certificate over %s, nor by a health check',
  async (protocol) => {
    const pair = await (await TestAuthority.make('targets')).issue(['pets.internal'])
    const behind = await startSecureTarget(
      { cert: pair.certificate, key: pair.key, requestCert: true, rejectUnauthorized: false },
      (_request, response) => void response.end('mine'),
    )
    closing.push(() => behind.close())
    const { key, cert } = await aPair(await anAuthority(), { role: 'gateway' })
    const path = await file('gateway.pem', key + cert)
    const tls = { verify: false, clientCertificate: { certFile: path, keyFile: path } }
    const health = { active: { path: '/', interval: '50ms' } }
    const upstream = { targets: [{ url: behind.url }], protocol, tls }
    const worker = await startOneWorker(
      api('a', '/', upstream),
      api('checked', '/checked', { ...upstream, health }),
    )
    closing.push(() => worker.stop())
    const answer = await fetch(`${worker.url}/x`)
    expect([answer.status, await answer.text()]).toEqual([
      502,
      expect.stringContaining('UPSTREAM_DENIED'),
    ])
    const failures = await until('a check', () => {
      const reports = reportUpstreams(worker.upstreams.all(), performance.now())
      const found = reports.flatMap(({ targets: [first] }) => first?.lastCheck?.failure ?? [])
      return found.length > 0 ? found : null
    })
    expect(failures).toEqual([expect.stringContaining('of a Raftway cluster')])
    expect(behind.handshakes).toEqual([])
  },
)

test('only regular files are read: a pipe would block the worker forever', async () => {
  const pipe = join(directory, 'pipe')
  execFileSync('mkfifo', [pipe])
  for (const path of [pipe, '/dev/zero', directory]) {
    const clientCertificate = { certFile: path, keyFile: path }
    expect(() => targetTls({ clientCertificate }, 'pets', OPEN_GUARD)).toThrow(
      `${path} is not a file`,
    )
  }
})
