// Goal: exactly one certificate is issued, wherever the leader dies. Method: three node processes, and a relay in front of the
// authority that kills the leader with SIGKILL just before or just after the authority gets a request.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, type TestContext } from 'vitest'
import { freePort } from '#test/free-port.ts'
import { call, Fleet, type Json, type Process } from '#test/processes/processes.ts'
import { pathOf } from '#test/programs.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'
import { eventually } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'
import { AuthorityRelay, callInsecurely, presented, startDnsWebhook } from './support.ts'

const pebble = sharedServer('pebble')
const STEPS = [
  'account',
  'new-order',
  'authorization',
  'challenge',
  'order',
  'finalize',
  'certificate',
]
const TEST_MS_MAX = 600_000

async function open(context: TestContext) {
  const info = pebble.of(context)
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  await writeFile(join(fleet.dir, 'seal.key'), randomBytes(32).toString('base64'))
  await fleet.form(3, ['--seal-key', join(fleet.dir, 'seal.key')])
  const port = Number(info['tlsPort'])
  await fleet.gateway(['--https', `127.0.0.1:${port}`])
  await fleet.connected(1)
  const putCertificate = async (host: string, acme: object) =>
    put((await fleet.leader()).url, `certificates/${host}`, { hosts: [host], acme })
  return { info, fleet, port, putCertificate }
}

/** Orders one certificate for each point of failure. Returns how many the authority has issued for each. */
async function killAtEachStep(
  { fleet, port, putCertificate }: Awaited<ReturnType<typeof open>>,
  relay: AuthorityRelay,
  acme: object,
): Promise<Json> {
  const counts: Json = {}
  for (const [step, when] of STEPS.flatMap((each) => [
    [each, 'before'],
    [each, 'after'],
  ])) {
    const host = `${when}-${step}.example.com`
    const before = relay.issuedCount
    let killed: Process | null = null
    relay.intercept = async (request, forward) => {
      if (request.step !== step || killed !== null) return forward()
      const response = when === 'after' ? await forward() : null
      // Pebble refuses some nonces, and then the step has not happened.
      if (response !== null && response.status >= 300) return response
      killed = await fleet.leader()
      await killed.kill('SIGKILL')
      return null
    }
    // A new contact needs a new account.
    await putCertificate(host, { ...relay.acme, ...acme, email: `ops@${host}` })
    await eventually(`the certificate of ${host}`, () => presented(port, host))
    counts[host] = killed === null ? 'not killed' : relay.issuedCount - before
    const stopped = fleet.nodes.filter(({ isRunning }) => !isRunning)
    for (const node of stopped) node.start()
    await Promise.all(stopped.map((node) => node.ready()))
  }
  return counts
}

const ONE_EACH = Object.fromEntries(
  STEPS.flatMap((step) => ['before', 'after'].map((when) => [`${when}-${step}.example.com`, 1])),
)

test(
  'Pebble issues one certificate, wherever the leader dies',
  { timeout: TEST_MS_MAX },
  async (context) => {
    const bench = await open(context)
    const relay = await AuthorityRelay.start(String(bench.info['url']))
    expect(await killAtEachStep(bench, relay, { challenge: 'tls-alpn-01' })).toEqual(ONE_EACH)
  },
)

test(
  'Caddy issues one certificate, wherever the leader dies',
  { ...needs('caddy'), timeout: TEST_MS_MAX },
  async (context) => {
    const bench = await open(context)
    const { relay, dns } = await startCaddy(bench, '12h')
    expect(await killAtEachStep(bench, relay, { dns })).toEqual(ONE_EACH)
  },
)

test(
  'without ARI, a short certificate is renewed before it expires',
  { ...needs('caddy'), timeout: TEST_MS_MAX },
  async (context) => {
    const bench = await open(context)
    const { relay, dns } = await startCaddy(bench, '5m')
    await bench.putCertificate('short.example.com', { ...relay.acme, dns })
    const first = await eventually('a certificate', () =>
      presented(bench.port, 'short.example.com'),
    )
    const second = await eventually(
      'its renewal',
      async () => {
        const seen = await presented(bench.port, 'short.example.com')
        return seen?.serialNumber === first.serialNumber ? null : seen
      },
      TEST_MS_MAX,
    )
    expect(second.validToDate.getTime()).toBeGreaterThan(first.validToDate.getTime())
    expect(second.publicKey.equals(first.publicKey)).toBe(false)
  },
)

test(
  'a validation that Caddy keeps pending fails with its reason',
  { ...needs('caddy'), timeout: TEST_MS_MAX },
  async (context) => {
    const bench = await open(context)
    const { relay, dns } = await startCaddy(bench, '12h')
    // This path deletes the record.
    await bench.putCertificate('lost.example.com', {
      ...relay.acme,
      dns: { ...dns, url: `${dns.url}/nowhere` },
    })
    const { url } = await bench.fleet.leader()
    const error = await eventually(
      'the failure',
      async () =>
        ((await call(`${url}/v1/certificate-status`)).body['items'] as Json[])[0]?.['error'],
    )
    expect(error).toMatchObject({
      message: expect.stringContaining('could not validate lost.example.com'),
    })
    expect(relay.calls('challenge')).toHaveLength(3)
  },
)

/** Caddy validates HTTP-01 and TLS-ALPN-01 only on ports 80 and 443, so it gets DNS-01. */
async function startCaddy({ fleet, info }: Awaited<ReturnType<typeof open>>, lifetime: string) {
  const port = await freePort()
  const file = join(fleet.dir, 'Caddyfile')
  await writeFile(
    file,
    `{\nadmin off\nskip_install_trust\nauto_https disable_redirects\ndefault_bind 127.0.0.1\n}\nlocalhost:${port} {\ntls internal\n` +
      `acme_server {\nlifetime ${lifetime}\nresolvers ${info['dnsServer']}\nchallenges dns-01\n}\n}\n`,
  )
  const env = { HOME: fleet.dir, XDG_DATA_HOME: fleet.dir, XDG_CONFIG_HOME: fleet.dir }
  const caddy = spawn(pathOf('caddy'), ['run', '--config', file], { env, stdio: 'ignore' })
  onTestFinished(() => void caddy.kill('SIGKILL'))
  const directory = `https://127.0.0.1:${port}/acme/local/directory`
  await eventually('Caddy', () => callInsecurely(directory).catch(() => null))
  const { url } = await startDnsWebhook(String(info['dnsUrl']))
  return { relay: await AuthorityRelay.start(directory), dns: { url, propagationDelay: '0s' } }
}
