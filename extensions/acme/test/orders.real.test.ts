// Goal: Certificates with `acme` are issued, renewed and kept by a real authority's rules. Method: a node, two gateways behind a
// round-robin balancer, and Pebble behind a relay that records the calls.
import { createServer as createHttpServer } from 'node:http'
import { connect, createServer } from 'node:net'
import { json } from 'node:stream/consumers'
import { pipeline } from 'node:stream'
import { parse } from 'yaml'
import { expect, onTestFinished, test, type TestContext } from 'vitest'
import { computeRenewalId } from '../x509.ts'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { filesBelow } from '#test/processes/processes.ts'
import { blocksOf, shown } from '#test/pages.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { until } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { AuthorityRelay, callInsecurely, listen, presented, startDnsWebhook } from './support.ts'

const pebble = sharedServer('pebble')

async function open(context: TestContext, gatewayCount = 2) {
  const info = pebble.of(context)
  const cluster = clusterForTest(context)
  await cluster.found(1, { sealKeys: SEAL_KEYS })
  const url = cluster.url(0)
  const relay = await AuthorityRelay.start(String(info['url']))
  const gateways: RunningGateway[] = []
  const addGateway = async (): Promise<void> => {
    const [http, https, status] = Array<string>(3).fill('127.0.0.1:0')
    const options = {
      name: `gw${gateways.length}`,
      dataDir: temporaryFolder(),
      workers: 1,
      drainMs: 0,
    }
    const gateway = await startGateway(
      { ...options, http, https, status, controlUrls: [url] },
      SILENT,
    )
    onTestFinished(() => gateway.stop())
    gateways.push(gateway)
  }
  for (const field of ['httpPort', 'tlsPort']) {
    let turn = 0
    const balancer = createServer((client) => {
      const gateway = gateways[turn++ % gateways.length]
      const port = (field === 'httpPort' ? gateway?.httpPort : gateway?.httpsPort) ?? 0
      pipeline(client, connect(port, '127.0.0.1'), client, () => {})
    })
    await listen(balancer, Number(info[field]))
  }
  for (let n = 0; n < gatewayCount; n++) await addGateway()
  await until(
    'the gateways',
    async () => (await call(url, 'GET /v1/gateways')).body.items.length === gatewayCount,
  )
  const status = async () => (await call(url, 'GET /v1/certificate-status')).body.items[0]
  const putCertificate = async (hosts: readonly string[], acme: object = {}, more: object = {}) =>
    (await put(url, 'certificates/shop', { hosts, acme: { ...relay.acme, ...acme }, ...more })).body
  /** Waits until all gateways present the node's certificate, and it differs from `old`. */
  const served = (name: string | undefined, old?: string) =>
    until('the certificate', async () => {
      const { fingerprint, state } = (await status()) ?? {}
      const seen = await Promise.all(
        gateways.map(({ httpsPort }) => presented(httpsPort ?? 0, name)),
      )
      const isServed = seen.every(
        (each) => each?.fingerprint256.replaceAll(':', '').toLowerCase() === fingerprint,
      )
      return (
        isServed &&
        state !== 'pending' &&
        fingerprint !== old &&
        fingerprint !== undefined &&
        String(fingerprint)
      )
    })
  const failure = () => until('a failure', async () => (await status())?.error)
  const run = (line: string, stdin = '') =>
    raftway(line.split(' '), { env: { RAFTWAY_CONTROL: url }, stdin })
  return {
    info,
    cluster,
    url,
    relay,
    gateways,
    addGateway,
    status,
    putCertificate,
    served,
    failure,
    run,
  }
}

test.for(['http-01', 'tls-alpn-01'])(
  '%s passes before redirects, authentication and client certificates',
  async (challenge, context) => {
    const { url, relay, putCertificate, served, cluster, gateways } = await open(context)
    const spec = {
      https: 'redirect',
      routes: [{ path: '/' }],
      upstream: 'http://127.0.0.1:9',
      plugins: { 'key-auth': {} },
    }
    await call(url, 'PUT /v1/apis/all', { json: { spec } })
    const clients = { mode: 'ask', authorities: (relay.acme as { trust: string }).trust }
    await putCertificate(
      ['Shop.example.com', 'b.example.com', '127.0.0.1'],
      { challenge },
      { clients },
    )
    await served('shop.example.com')
    const leaf = await presented(gateways[0]?.httpsPort ?? 0)
    expect(leaf?.subjectAltName?.split(', ').toSorted()).toEqual([
      'DNS:b.example.com',
      'DNS:shop.example.com',
      'IP Address:127.0.0.1',
    ])
    expect(relay.issuedCount).toBe(1)
    expect(cluster.node(0).raftLogText()).not.toContain('PRIVATE KEY')
    expect(cluster.node(0).state.get('Certificate', 'shop')?.spec).not.toHaveProperty(
      'status.challenges',
    )
  },
)

test('dns-01 issues a wildcard with an external account, a profile and an RSA key', async (context) => {
  const { info, url, relay, putCertificate, served, gateways, cluster } = await open(context)
  const webhook = await startDnsWebhook(String(info['dnsUrl']))
  const { id: keyId, key } = info['externalAccount'] as unknown as { id: string; key: string }
  await call(url, 'PUT /v1/secrets/eab', { json: { spec: { value: key } } })
  await call(url, 'PUT /v1/secrets/dns', { json: { spec: { value: 'Bearer dns' } } })
  const dns = { url: webhook.url, authorization: { secret: 'dns' }, propagationDelay: '0s' }
  await putCertificate(['*.wild.example.com', 'wild.example.com'], {
    dns,
    externalAccount: { keyId, key: { secret: 'eab' } },
    profile: 'default',
    keyType: 'rsa',
  })
  await served('a.wild.example.com')
  expect(
    (await presented(gateways[0]?.httpsPort ?? 0, 'wild.example.com'))?.publicKey.asymmetricKeyType,
  ).toBe('rsa')
  expect(relay.calls('account').at(-1)?.payload).toHaveProperty('externalAccountBinding')
  expect(relay.calls('new-order')[0]?.payload).toMatchObject({ profile: 'default' })
  expect([[...webhook.credentials], [...webhook.records]]).toEqual([['Bearer dns'], []])
  expect((await call(url, 'DELETE /v1/secrets/dns')).status).toBe(422)
  const saved = await filesBelow(cluster.dir)
  expect(
    [...saved].filter(([path, text]) => path.includes('other-') && text.includes('"name":"dns"')),
  ).toEqual([])
})

test('apply, prune, rollback, revert and reseal keep the newest certificate, and order nothing', async (context) => {
  const { url, relay, putCertificate, served, run, cluster } = await open(context)
  const { revision: created } = await putCertificate(['shop.example.com'])
  const first = await served('shop.example.com')
  const issued = cluster.node(0).state.revision
  expect((await run('cluster rotate certificate shop')).exit).toBe(0)
  const second = await served('shop.example.com', first)
  const exported = await run('get all')
  expect(exported.out).not.toMatch(/key:|status|Acme/)
  const { revision } = cluster.node(0).state
  expect((await run('diff -f -', exported.out)).exit).toBe(0)
  for (const line of [
    'apply --prune -f -',
    `revert --to ${created}`,
    `revert --to ${issued}`,
    `revert ${issued}`,
  ])
    expect(await run(line, exported.out)).toMatchObject({ exit: 0 })
  const config = (await call(url, 'GET /v1/config')).body
  await call(url, 'PUT /v1/config', { json: { definitions: config.definitions } })
  expect(cluster.node(0).state.revision).toBe(revision)

  await call(url, 'PUT /v1/config', { json: { definitions: [] } })
  await run(`revert --to ${issued}`)
  expect(await served('shop.example.com')).toBe(second)

  const keys = readSealKeys('ab'.repeat(32))
  const newKeys = keys.ok ? keys.keys : []
  for (const sealKeys of [[...newKeys, ...SEAL_KEYS], newKeys]) {
    await cluster.node(0).stop()
    await cluster.node(0).start({ sealKeys })
    expect(await run('cluster rotate seal-key')).toMatchObject({ exit: 0 })
  }
  expect(await served('shop.example.com')).toBe(second)
  expect(relay.calls('new-order')).toHaveLength(2)
  await run('cluster rotate certificate shop')
  await served('shop.example.com', second)
})

test('a rollback to other hosts needs no order, and another group does not inherit a key', async (context) => {
  const { url, relay, putCertificate, served, run, failure, status } = await open(context)
  const { revision } = await putCertificate(['a.example.com'])
  const first = await served('a.example.com')
  await putCertificate(['b.example.com'])
  await served('b.example.com', first)
  await run(`revert --to ${revision}`)
  expect(await served('a.example.com')).toBe(first)
  expect(relay.issuedCount).toBe(2)
  await call(url, 'DELETE /v1/certificates/shop')
  await putCertificate(['a.example.com'], {}, { groups: ['other'] })
  expect((await failure()).message).toBe('waiting for a gateway of the group other to connect')
  expect(await status()).toMatchObject({ state: 'pending' })
})

test('the window of the authority decides the renewal', async (context) => {
  const { info, relay, putCertificate, served, gateways, cluster } = await open(context)
  await putCertificate(['ari.example.com'])
  const first = await served('ari.example.com')
  const Certificate = String(await presented(gateways[0]?.httpsPort ?? 0, 'ari.example.com'))
  const ARIResponse = JSON.stringify({
    suggestedWindow: { start: '2020-01-01T00:00:00Z', end: '2020-01-02T00:00:00Z' },
  })
  await callInsecurely(`${info['managementUrl']}/set-renewal-info/`, {
    method: 'POST',
    body: JSON.stringify({ Certificate, ARIResponse }),
  })
  // A new leader reads the window at once.
  await cluster.node(0).stop()
  await cluster.node(0).start({ sealKeys: SEAL_KEYS })
  await served('ari.example.com', first)
  expect(relay.calls('new-order').map(({ payload }) => payload?.['replaces'])).toEqual([
    undefined,
    computeRenewalId(Certificate),
  ])
})

test('validation waits for gateways', async (context) => {
  const { relay, putCertificate, served, failure, addGateway, status } = await open(context, 0)
  await putCertificate(['late.example.com'])
  expect((await failure()).message).toContain('waiting for a gateway')
  expect(relay.accepted).toEqual([])
  await addGateway()
  await served('late.example.com')
  expect(await status()).not.toHaveProperty('error')
})

test('a sidecar that never reports delays an order for all groups, but does not stop it', async (context) => {
  const { url, putCertificate, served, failure } = await open(context)
  const watch = await fetch(`${url}/v1/watch?gateway=silent&group=sidecars`)
  onTestFinished(() => watch.body?.cancel())
  await putCertificate(['all.example.com'], {}, { groups: ['*'] })
  expect((await failure()).message).toContain('waiting until the gateway silent has the challenge')
  await served('all.example.com')
})

test('a wrong host pauses the orders, and shows in the table, the metrics and Webhooks', async (context) => {
  const { info, url, relay, putCertificate, served, failure, run, cluster } = await open(context)
  const events: { event: string }[] = []
  const hook = createHttpServer(
    (request, response) =>
      void json(request).then((body) =>
        response.end(void events.push(...(body as { events: [] }).events)),
      ),
  )
  const spec = {
    url: `http://127.0.0.1:${await listen(hook)}`,
    events: ['certificate-failed', 'certificate-renewed'],
  }
  await call(url, 'PUT /v1/webhooks/ops', { json: { spec } })
  const dns = (action: string) =>
    callInsecurely(`${info['dnsUrl']}/${action}`, {
      method: 'POST',
      body: '{"host":"wrong.example.com.","addresses":["127.0.0.2"]}',
    })
  await dns('add-a')
  await putCertificate(['wrong.example.com'])
  const error = await failure()
  expect(error.message).toMatch(/could not validate wrong.example.com.*connection/)
  expect(Date.parse(error.retryAt) - Date.parse(error.since)).toBe(60_000)
  expect((await run('get certificates')).out).toMatch(
    /acme +pending, failing[^]*shop: the authority could not validate/,
  )
  expect((await call(url, 'GET /metrics')).text).toContain(
    'raftway_acme_failing{kind="Certificate",name="shop"} 1',
  )
  await until('the event', () => events.length > 0)

  // The pause outlasts the leader, and the Certificate itself.
  await call(url, 'DELETE /v1/certificates/shop')
  await cluster.node(0).stop()
  await cluster.node(0).start({ sealKeys: SEAL_KEYS })
  await putCertificate(['wrong.example.com'])
  expect(await failure()).toEqual(error)
  expect(relay.calls('new-order')).toHaveLength(1)

  await dns('clear-a')
  await run('cluster rotate certificate shop')
  await served('wrong.example.com')
  await until('the renewal', () => events.at(-1)?.event === 'certificate-renewed')
  expect(events[0]).toMatchObject({
    event: 'certificate-failed',
    certificate: 'shop',
    reason: error.message,
  })
})

test('hosts that have moved away keep their certificate, and the others are renewed', async (context) => {
  const { info, url, relay, putCertificate, served, failure, run, gateways, cluster } =
    await open(context)
  const moved = ['moved.example.com', 'gone.example.com']
  const dns = async (action: string) => {
    for (const host of moved) {
      const body = JSON.stringify({ host: `${host}.`, addresses: ['127.0.0.2'] })
      await callInsecurely(`${info['dnsUrl']}/${action}`, { method: 'POST', body })
    }
  }
  const leafOf = (host: string) => presented(gateways[0]?.httpsPort ?? 0, host)
  await putCertificate(['stays.example.com', ...moved])
  await served('stays.example.com')
  const first = await leafOf('stays.example.com')
  await dns('add-a')
  // Another account has no valid authorizations.
  await putCertificate(['stays.example.com', ...moved], { email: 'ops@example.com' })
  await run('cluster rotate certificate shop')
  await until(
    'the renewal',
    async () => (await leafOf('stays.example.com'))?.subjectAltName === 'DNS:stays.example.com',
  )
  expect((await leafOf('moved.example.com'))?.fingerprint256).toBe(first?.fingerprint256)
  const { message } = await failure()
  for (const host of moved) expect(message).toContain(host)
  expect(message).not.toContain('stays.example.com')
  expect(relay.calls('new-order')).toHaveLength(3)
  expect((await call(url, 'GET /v1/certificates/shop')).text).not.toMatch(/sealed|previous/)
  expect(cluster.node(0).raftLogText()).not.toContain('PRIVATE KEY')

  await dns('clear-a')
  await run('cluster rotate certificate shop')
  await served('moved.example.com')
  expect(cluster.node(0).state.get('Certificate', 'shop')?.spec).not.toHaveProperty(
    'status.previous',
  )
})

test('Retry-After holds, even against a manual renewal', async (context) => {
  const { relay, putCertificate, failure, run, status } = await open(context)
  const retryAt = new Date(Math.ceil(Date.now() / 1_000 + 86_400) * 1_000)
  const text = JSON.stringify({
    type: 'urn:ietf:params:acme:error:rateLimited',
    detail: 'too many',
  })
  relay.intercept = async ({ step }, forward) =>
    step === 'new-order'
      ? {
          status: 429,
          headers: { 'retry-after': retryAt.toUTCString() },
          text,
          bytes: Buffer.from(text),
        }
      : forward()
  await putCertificate(['busy.example.com'])
  expect(await failure()).toMatchObject({
    message: expect.stringContaining('429: too many (rateLimited)'),
    retryAt: retryAt.toISOString(),
  })
  await run('cluster rotate certificate shop')
  await putCertificate(['busy.example.com'], {}, { minVersion: '1.3' })
  expect((await status()).error.retryAt).toBe(retryAt.toISOString())
})

test.for([
  [{ profile: 'fast' }, 'no profile "fast": choose from default'],
  [{ trust: undefined }, 'configure its authority as `acme.trust`'],
  [{ directory: 'https://169.254.169.254/dir' }, '169.254'],
] as const)('%j fails with a remedy', async ([acme, message], context) => {
  const { putCertificate, failure } = await open(context, 1)
  await putCertificate(['bad.example.com'], acme)
  expect((await failure()).message).toContain(message)
})

test('the guide works as written, with the directory of Pebble', async (context) => {
  const { relay, run, served } = await open(context)
  const blocks = blocksOf('docs/guides/automatic-certificates.md')
  const definition = parse(blocks.find(({ mark }) => mark === 'shop-tls.yaml')?.text ?? '')
  Object.assign(definition.spec.acme, relay.acme)
  let printed = ''
  for (const { text } of blocks.filter((each) => each.mark === 'authority')) {
    const ran = await run(
      text.trim().replace('raftway ', '').replace('shop-tls.yaml', '-'),
      JSON.stringify(definition),
    )
    expect(ran).toMatchObject({ exit: 0 })
    printed += ran.out
    await served('shop.example.com')
  }
  expect(printed).toMatch(shown(blocks.find(({ language }) => language === 'text')?.text ?? 'none'))
})

test('a renewal continues during a rollout, and its promotion keeps the new certificate', async (context) => {
  const { url, relay, putCertificate, served, run } = await open(context)
  await putCertificate(['rollout.example.com'])
  const first = await served('rollout.example.com')
  const spec = { hosts: ['rollout.example.com'], acme: relay.acme, minVersion: '1.3' }
  expect(
    await run(
      'apply -f - --rollout 50 --detach',
      JSON.stringify({ kind: 'Certificate', name: 'shop', spec }),
    ),
  ).toMatchObject({ exit: 0 })
  const rollout = await until('a canary', async () =>
    (await call(url, 'GET /v1/rollouts')).body.items.find(({ step }: { step: number }) => step > 0),
  )
  expect((await call(url, 'GET /v1/stagedchanges')).text).not.toContain('"certificate"')
  await run('cluster rotate certificate shop')
  const second = await served('rollout.example.com', first)
  expect(await run(`rollout promote ${rollout.id}`)).toMatchObject({ exit: 0 })
  expect(await served('rollout.example.com')).toBe(second)
})

test('a lost seal key is reported, and a manual renewal replaces the keys', async (context) => {
  const { putCertificate, served, run, failure, cluster } = await open(context)
  await putCertificate(['lost.example.com'], { email: 'old@example.com' })
  const first = await served('lost.example.com')
  await putCertificate(['lost.example.com'])
  const keys = readSealKeys('cd'.repeat(32))
  await cluster.node(0).stop()
  await cluster.node(0).start({ sealKeys: keys.ok ? keys.keys : [] })
  expect((await failure()).message).toContain('raftway cluster rotate certificate')
  await run('cluster rotate certificate shop')
  await served('lost.example.com', first)
  await until('the old account to go', () => cluster.node(0).state.view('AcmeAccount').count === 1)
  expect(await run('cluster rotate seal-key')).toMatchObject({ exit: 0 })
})

test('orders that wait for DNS do not hold back others', async (context) => {
  const { info, url, relay, putCertificate, served } = await open(context)
  const webhook = await startDnsWebhook(String(info['dnsUrl']))
  const acme = { ...relay.acme, dns: { url: webhook.url, propagationDelay: '1h' } }
  const operations = Array.from({ length: 33 }, (_, at) => ({
    op: 'put',
    kind: 'Certificate',
    name: `slow-${at}`,
    spec: { hosts: [`slow-${at}.example.com`], acme },
  }))
  await call(url, 'POST /v1/transactions', { json: { operations } })
  await until('all records', () => webhook.records.size === operations.length)
  await putCertificate(['fast.example.com'])
  await served('fast.example.com')
  expect(relay.issuedCount).toBe(1)
})

test('an outage does not lengthen the pause after the first refusal', async (context) => {
  const { relay, putCertificate, status } = await open(context, 1)
  let outages = 0
  relay.intercept = async (_call, forward) => (outages++ < 1 ? null : forward())
  await putCertificate(['mixed.example.com'], { profile: 'unknown' })
  const error = await until('the refusal', async () =>
    (await status()).error?.message.includes('profile') ? (await status()).error : null,
  )
  expect(Date.parse(error.retryAt) - Date.now()).toBeLessThanOrEqual(60_000)
})
