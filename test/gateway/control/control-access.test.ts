// Goal: with a token alone a gateway connects over TLS and gets a certificate, which it keeps renewing. It loses its
// watch when the certificate is revoked. Method: real nodes with TLS and tokens, and followers without workers.
// @module-tag slow
import { readFile, rename, stat, symlink, writeFile } from 'node:fs/promises'
import { get } from 'node:https'
import { join } from 'node:path'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { ControlAccess } from '#gateway/control/control-access.ts'
import { ConfigFollower } from '#gateway/config/sources/follower.ts'
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { parseToken } from '#shared/callers/token-text.ts'
import { aToken, call, tlsCluster, type Answer } from '../../control-plane/tls/client.ts'
import { LineLogger } from '../../nodes/line-logger.ts'
import type { TestNode } from '../../nodes/node.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'

const nodes = tlsCluster()
const followers: ConfigFollower[] = []
afterEach(async () => {
  vi.useRealTimers()
  for (const follower of followers.splice(0)) follower.stop()
  await nodes.close()
})

type Cluster = { readonly node: TestNode; readonly admin: string; readonly fingerprint: string }

/** A node that requires a token for every call. */
async function aCluster(): Promise<Cluster> {
  let admin = ''
  const node = await nodes.start('n1', {
    auth: 'on',
    announceToken: (token) => {
      admin = token
    },
  })
  await node.server.formed
  const { fingerprint } = node.server
  await until('there is an admin', async () => {
    if (admin === '') return false
    return (await write({ node, admin, fingerprint: '' }, '/v1/config', 'GET')).status === 200
  })
  return { node, admin, fingerprint: fingerprint ?? '' }
}

async function write(
  { node, admin }: Cluster,
  path: string,
  method: string,
  spec?: unknown,
): Promise<Answer> {
  const ca = await readFile(join(node.dataDir, 'tls/authority.crt'), 'utf8')
  const body = spec === undefined ? {} : { body: { spec } }
  return call(`${node.server.apiUrl}${path}`, { ca, method, token: admin, ...body })
}

async function aGatewayToken(
  cluster: Cluster,
  letter: 't' | 'j',
  more: { readonly expiresAt?: string; readonly names?: readonly string[] } = {},
): Promise<string> {
  const token = aToken(letter, { role: 'gateway', ...more }, cluster.fingerprint)
  expect((await write(cluster, `/v1/tokens/${token.name}`, 'PUT', token.spec)).status).toBe(201)
  return token.text
}

type Gateway = {
  readonly follower: ConfigFollower
  readonly access: ControlAccess
  readonly log: LineLogger
  readonly dataDir: string
  /** How often a watch opened. */
  opened: number
  ended: number
}

async function aGateway(
  { node }: Cluster,
  given: {
    readonly token: string | null
    readonly tokenFile?: string
    readonly name?: string
    readonly ca?: string
    readonly dataDir?: string
  },
): Promise<Gateway> {
  const log = new LineLogger()
  const dataDir = given.dataDir ?? temporaryFolder()
  const { token, tokenFile = null, name = 'gw1', ca = null } = given
  const access = new ControlAccess({ name, dataDir, token, tokenFile, ca, logger: log })
  const options = {
    name,
    controlUrls: [node.server.apiUrl],
    access,
    labels: {},
    logger: log,
  }
  const follower: ConfigFollower = new ConfigFollower(options, new ConfigReplica(), {
    onDelta: ({ revision, hash }) =>
      follower.report({ revision, hash, version: '0', workers: 1, routes: 0, quarantined: [] }),
    onConnection: ({ isConnected }) => {
      if (isConnected) gateway.opened++
      else gateway.ended++
    },
  })
  const gateway: Gateway = { follower, access, log, dataDir, opened: 0, ended: 0 }
  followers.push(follower)
  follower.start()
  return gateway
}

const isWatching = ({ follower }: Gateway) => follower.status.isConnected
const certificates = ({ log }: Gateway) =>
  log.lines.filter((line) => line.includes('has a new certificate')).length

const HOUR_MS = 3_600_000

/** Sets the clocks of the node and the gateway to `ms` after the real time. */
function jump(ms: number): void {
  const now = vi.getRealSystemTime() + ms
  if (vi.isFakeTimers()) vi.setSystemTime(now)
  else vi.useFakeTimers({ toFake: ['Date'], now, shouldAdvanceTime: true })
}

/**
 * Moves the clocks to the last third of a certificate's day, and waits until the gateway has renewed it. A short lifetime would not
 * do: on a busy machine, the certificate would expire first.
 */
async function renewal(gateway: Gateway): Promise<void> {
  const count = certificates(gateway)
  jump(count * 20 * HOUR_MS)
  await until('it renews', () => certificates(gateway) > count)
}

describe('with a token to enrol', () => {
  test('gets a certificate, watches and reports with it, and keeps it for the next start', async () => {
    const cluster = await aCluster()
    const token = await aGatewayToken(cluster, 'j')
    const gateway = await aGateway(cluster, { token })
    await until('it watches', () => isWatching(gateway))
    await until('its report arrived', async () => {
      const { body } = await write(cluster, '/v1/gateways', 'GET')
      return (body['items'] as { name: string; revision: number | null }[]).some(
        ({ name, revision }) => name === 'gw1' && revision !== null,
      )
    })
    const file = join(gateway.dataDir, 'gateway.pem')
    expect((await stat(file)).mode & 0o777).toBe(0o600)
    const kept = await readFile(file, 'utf8')
    gateway.follower.stop()
    const again = await aGateway(cluster, { token, dataDir: gateway.dataDir })
    await until('it watches again', () => isWatching(again))
    expect(await readFile(file, 'utf8')).toBe(kept)
    for (const { log } of [gateway, again, cluster.node]) {
      expect(log.lines.join('\n')).not.toContain(parseToken(token)?.secret)
      expect(log.lines.join('\n')).not.toContain('PRIVATE KEY')
    }
  })

  test('renews its certificate, even after the token expired', async () => {
    const cluster = await aCluster()
    const expiresAt = new Date(Date.now() + HOUR_MS).toISOString()
    const gateway = await aGateway(cluster, {
      token: await aGatewayToken(cluster, 'j', { expiresAt }),
    })
    await until('it watches', () => isWatching(gateway))
    await renewal(gateway)
    await renewal(gateway)
    await until('it watches', () => isWatching(gateway))
    expect(gateway.log.has('issues no certificate')).toBe(false)
  })

  test('loses its watch immediately when revoked, gets no new certificate, and is told why', async () => {
    const cluster = await aCluster()
    const gateway = await aGateway(cluster, { token: await aGatewayToken(cluster, 'j') })
    await until('it watches', () => isWatching(gateway))
    const spec = { gateway: 'gw1', reason: 'stolen' }
    expect((await write(cluster, '/v1/revocations/gw1', 'PUT', spec)).status).toBe(201)
    await until('its watch has ended', () => gateway.ended > 0)
    await until('it hears why', () => gateway.log.has('its certificate is revoked: stolen'))
    expect(gateway.opened).toBe(1)
    // After the revocation is undone, the gateway reconnects automatically.
    expect((await write(cluster, '/v1/revocations/gw1', 'DELETE')).status).toBe(200)
    await until('it watches again', () => gateway.opened === 2)
  })
})

describe('a gateway whose token was revoked', () => {
  const revoke = (cluster: Cluster, token: string) => {
    const name = parseToken(token)?.name ?? ''
    return write(cluster, `/v1/revocations/${name}`, 'PUT', { token: name, reason: 'lost' })
  }

  test('is told once why and what to do, and returns with another token', async () => {
    const cluster = await aCluster()
    const token = await aGatewayToken(cluster, 'j')
    const gateway = await aGateway(cluster, { token })
    await until('it watches', () => isWatching(gateway))
    expect((await revoke(cluster, token)).status).toBe(201)
    await until('its watch has ended', () => gateway.ended > 0)
    const refusals = () => gateway.log.lines.filter((line) => line.includes('rejects this'))
    // First for its certificate, then for the token.
    await until('both are refused', () => refusals().length === 2)
    expect(refusals().join()).toContain('was revoked: lost')
    expect(refusals().join()).toContain('raftway token create --role gateway --names gw1')
    expect(gateway.follower.status.reason).toMatch(/^401 UNAUTHENTICATED: .*revoked/)
    gateway.follower.stop()

    const { dataDir } = gateway
    const again = await aGateway(cluster, { token: await aGatewayToken(cluster, 'j'), dataDir })
    await until('it watches again', () => isWatching(again))
    expect(refusals()).toHaveLength(2)
  })

  test.each([{}, { names: ['gw*'] }])(
    'keeps working if it already uses another token: %o',
    async (spec) => {
      const cluster = await aCluster()
      const token = await aGatewayToken(cluster, 'j', spec)
      const first = await aGateway(cluster, { token })
      await until('it watches', () => isWatching(first))
      first.follower.stop()
      const { dataDir } = first
      const second = await aGateway(cluster, {
        token: await aGatewayToken(cluster, 'j', spec),
        dataDir,
      })
      await until('it watches with another certificate', () => isWatching(second))
      expect((await revoke(cluster, token)).status).toBe(201)
      const { body } = await write(cluster, '/v1/apis/none', 'DELETE')
      expect(body['code']).toBe('DEFINITION_NOT_FOUND')
      expect(second.ended).toBe(0)
    },
  )
})

describe('a token file', () => {
  /** Returns a function that replaces the file as Kubernetes does: by moving a new link over the old one. */
  async function aTokenFile(token: string) {
    const dir = temporaryFolder()
    const tokenFile = join(dir, 'token')
    let versions = 0
    const replace = async (text: string): Promise<void> => {
      await writeFile(join(dir, `v${++versions}`), `${text}\n`)
      await symlink(`v${versions}`, join(dir, 'next'))
      await rename(join(dir, 'next'), tokenFile)
    }
    await replace(token)
    return { tokenFile, replace }
  }

  async function tokenInUse(cluster: Cluster): Promise<string | undefined> {
    const { body } = await write(cluster, '/v1/gateways', 'GET')
    return (body['items'] as { token: string; connected: boolean }[]).find((each) => each.connected)
      ?.token
  }

  test.each(['tt', 'jj', 'tj', 'jt'] as const)(
    'is read again when the old token is revoked: %s',
    async (letters) => {
      const cluster = await aCluster()
      const tokenAt = (at: number) => aGatewayToken(cluster, letters[at] === 'j' ? 'j' : 't')
      const [token, next] = [await tokenAt(0), await tokenAt(1)]
      const { tokenFile, replace } = await aTokenFile(token)
      const gateway = await aGateway(cluster, { token, tokenFile })
      await until('it watches', () => isWatching(gateway))
      await replace('half a tok')
      const name = parseToken(token)?.name
      await write(cluster, `/v1/revocations/${name}`, 'PUT', { token: name })
      const warnings = () => gateway.log.lines.filter((line) => line.includes('is unusable'))
      await until('it has read the broken file', () => warnings().length > 0)
      await replace(next)
      await until(
        'it uses the new token',
        async () => (await tokenInUse(cluster)) === parseToken(next)?.name,
      )
      expect(warnings()).toHaveLength(1)
      expect(gateway.log.lines.join()).not.toContain(parseToken(next)?.secret)
    },
  )

  test('is read again at a renewal', async () => {
    const cluster = await aCluster()
    const [token, next] = [await aGatewayToken(cluster, 'j'), await aGatewayToken(cluster, 'j')]
    const { tokenFile, replace } = await aTokenFile(token)
    const gateway = await aGateway(cluster, { token, tokenFile })
    await until('it watches', () => isWatching(gateway))
    await replace(next)
    await renewal(gateway)
    const { body } = await write(cluster, `/v1/tokens/${parseToken(next)?.name}`, 'GET')
    expect(JSON.stringify(body)).toContain('"gw1"')
    expect(gateway.log.lines.filter((line) => line.includes('has changed'))).toHaveLength(1)
  })

  test('with a token that is refused at one renewal is tried again at the next', async () => {
    const cluster = await aCluster()
    const token = await aGatewayToken(cluster, 'j')
    const { tokenFile, replace } = await aTokenFile(token)
    const gateway = await aGateway(cluster, { token, tokenFile })
    await until('it watches', () => isWatching(gateway))
    const next = aToken('j', { role: 'gateway' }, cluster.fingerprint)
    await replace(next.text)
    await renewal(gateway)
    expect(gateway.log.has('no certificate was issued for the token')).toBe(true)
    expect((await write(cluster, `/v1/tokens/${next.name}`, 'PUT', next.spec)).status).toBe(201)
    await renewal(gateway)
    const { body } = await write(cluster, `/v1/tokens/${next.name}`, 'GET')
    expect(JSON.stringify(body)).toContain('"gw1"')
  })
})

test('a valid certificate is used if the new token is invalid', async () => {
  const cluster = await aCluster()
  const first = await aGateway(cluster, { token: await aGatewayToken(cluster, 'j') })
  await until('it watches', () => isWatching(first))
  first.follower.stop()
  const { dataDir } = first
  const expiresAt = '2020-01-01T00:00:00Z'
  const token = await aGatewayToken(cluster, 'j', { expiresAt })
  const second = await aGateway(cluster, { token, dataDir })
  await until('it watches', () => isWatching(second))
  expect(second.log.has('The token has expired')).toBe(true)
})

describe('after all clocks were ahead', () => {
  test('a gateway returns to its previous certificate, also after a restart and with an expired token', async () => {
    const cluster = await aCluster()
    jump(-HOUR_MS / 2)
    const expiresAt = new Date(Date.now() + HOUR_MS / 4).toISOString()
    const token = await aGatewayToken(cluster, 'j', { expiresAt })
    const first = await aGateway(cluster, { token })
    await until('it watches', () => isWatching(first))
    jump(20 * HOUR_MS)
    await until('it renews', () => certificates(first) === 2)
    vi.useRealTimers()
    first.follower.stop()
    const again = await aGateway(cluster, { token, dataDir: first.dataDir })
    await until('it watches again', () => isWatching(again))
    expect(certificates(again)).toBe(0)
  })

  test('a gateway that enrolled then replaces its certificate in all its connections', async () => {
    const cluster = await aCluster()
    const token = await aGatewayToken(cluster, 'j')
    jump(2 * HOUR_MS)
    const gateway = await aGateway(cluster, { token })
    await until('it watches', () => isWatching(gateway))
    const origin = cluster.node.server.apiUrl
    const agent = gateway.access.agent(origin, {})
    vi.useRealTimers()
    await until('it renews', () => certificates(gateway) === 2)
    const status = await new Promise((resolve, reject) => {
      get(`${origin}/v1/watch?gateway=gw1`, { agent }, ({ statusCode }) => resolve(statusCode)).on(
        'error',
        reject,
      )
    })
    agent.destroy()
    expect(status).toBe(200)
  })
})

test('a renamed gateway gets a certificate for its new name', async () => {
  const cluster = await aCluster()
  const first = await aGateway(cluster, { token: await aGatewayToken(cluster, 'j') })
  await until('it watches', () => isWatching(first))
  first.follower.stop()
  const given = { token: await aGatewayToken(cluster, 'j'), name: 'gw2', dataDir: first.dataDir }
  const renamed = await aGateway(cluster, given)
  await until('it watches', () => isWatching(renamed))
  expect(renamed.log.has('rejects this')).toBe(false)
})

describe('without a certificate', () => {
  test('an API token works only for its own cluster, and is sent with every call', async () => {
    const cluster = await aCluster()
    const gateway = await aGateway(cluster, { token: await aGatewayToken(cluster, 't') })
    await until('it watches', () => isWatching(gateway))
    expect(gateway.log.has('has a new certificate')).toBe(false)
  })

  test('a node of another cluster receives no token', async () => {
    const cluster = await aCluster()
    const { text } = aToken('t', {}, '0'.repeat(40))
    const gateway = await aGateway(cluster, { token: text })
    await until('it says why', () =>
      gateway.log.has('nothing was sent to it. If the cluster has changed its authority since'),
    )
    expect(gateway.opened).toBe(0)
    expect(cluster.node.log.lines.join('\n')).not.toContain(parseToken(text)?.secret)
  })

  test('a gateway without a token is refused, whichever CA it trusts', async () => {
    const cluster = await aCluster()
    const ca = await readFile(join(cluster.node.dataDir, 'tls/authority.crt'), 'utf8')
    const gateway = await aGateway(cluster, { token: null, ca })
    await until('it is refused', () => gateway.log.has('UNAUTHENTICATED'))
    expect(gateway.opened).toBe(0)
  })
})
