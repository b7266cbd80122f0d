// Goal: the controller writes as the team `kubernetes` with either token, and what other teams own or refuse affects only the objects
// that need it. Method: a real node with tokens, and translations of manifests.
// @module-tag slow
import { describe, expect, onTestFinished, test } from 'vitest'
import { ControlClient } from '#cli/client/control-client.ts'
import { startGateway } from '#gateway/main.ts'
import { GATEWAYS } from '#shared/api/gateways.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '#test/free-port.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { DefinitionWriter } from '../controller/definitions.ts'
import { MANAGED_LABELS } from '../translate/output.ts'
import { BASE, translated, type Manifest } from './support.ts'

/** A route for `/NAME`, and its RoutePlugins. */
function route(name: string, plugins: object = { reply: { status: 204 } }): Manifest[] {
  const metadata = { name, namespace: 'shop' }
  const extensionRef = { group: 'raftway.dev', kind: 'RoutePlugins', name }
  const rule = {
    matches: [{ path: { value: `/${name}` } }],
    filters: [{ type: 'ExtensionRef', extensionRef }],
    backendRefs: [{ name: 'web', port: 80 }],
  }
  return [
    { kind: 'RoutePlugins', metadata, spec: { plugins } },
    { kind: 'HTTPRoute', metadata, spec: { parentRefs: [{ name: 'edge' }], rules: [rule] } },
  ]
}

function apiOf(name: string): string {
  const { definitions } = translated([...BASE, ...route(name)])
  return definitions.values().find(({ kind }) => kind === 'Api')?.name ?? ''
}

describe.each(['all teams', 'the team kubernetes'])('with a token for %s', (scope) => {
  async function start() {
    const cluster = await startCluster(1, { auth: 'on', sealKeys: SEAL_KEYS })
    onTestFinished(() => cluster.close())
    const token =
      scope === 'all teams'
        ? cluster.adminToken
        : await addToken(cluster, 'controller', { role: 'editor', team: 'kubernetes' })
    const client = new ControlClient({ urls: [cluster.url(0)], token, log: () => {} })
    onTestFinished(() => client.close())
    const writer = new DefinitionWriter(client)
    const admin = async (line: string, json?: object) => {
      const reply = await callAs(cluster.adminToken, cluster.url(0), line, { json })
      if (reply.status >= 300) throw new Error(reply.text)
      return JSON.parse(reply.text)
    }
    const sync = async (...manifests: readonly Manifest[]) => {
      await writer.read()
      await writer.write(
        translated([...BASE, ...manifests]).definitions,
        new AbortController().signal,
      )
      return Object.fromEntries(writer.faults)
    }
    return { cluster, client, admin, sync }
  }

  test('it neither prunes nor adopts the definitions of another team', async () => {
    const { admin, sync, client } = await start()
    const spec = (path: string) => ({ routes: [{ path }], plugins: { reply: { status: 200 } } })
    await admin('PUT /v1/apis/labelled', { labels: MANAGED_LABELS, spec: spec('/a') })
    await admin(`PUT /v1/apis/${apiOf('taken')}`, { labels: MANAGED_LABELS, spec: spec('/b') })
    const before = (await admin('GET /v1/apis')).items
    expect(await sync(...route('taken'), ...route('free'))).toEqual({
      'HTTPRoute shop/taken': expect.stringMatching(
        /does not belong to the controller|belongs to another team/,
      ),
    })
    expect(await admin(`GET /v1/apis/${apiOf('free')}`)).toMatchObject({ team: 'kubernetes' })
    expect(await sync()).toEqual({})
    expect((await admin('GET /v1/apis')).items).toEqual(before)
    expect((await client.call(GATEWAYS.listGateways)).items).toEqual([])
  })

  test('a route fails alone while it inherits a Secret that is not shared', async () => {
    const { admin, sync } = await start()
    const share = (...sharedWith: string[]) =>
      admin('PUT /v1/secrets/key', { sharedWith, spec: { value: 'v', hosts: ['a.example.com'] } })
    await share()
    await admin('PUT /v1/defaults/default', {
      spec: { plugins: { headers: { request: { set: { a: '{{secret.key}}' } } } } },
    })
    const all = [...route('heir'), ...route('free', { headers: false })]
    const refused = {
      'HTTPRoute shop/heir': expect.stringContaining('add kubernetes to its `sharedWith`'),
    }
    const replyOf = async () => (await admin(`GET /v1/apis/${apiOf('heir')}`)).spec.plugins?.reply
    expect(await sync(...all)).toEqual(refused)
    expect(await replyOf()).toEqual({ status: 500 })
    await share('kubernetes')
    expect(await sync(...all)).toEqual({})
    expect(await replyOf()).toBeUndefined()
    await share()
    expect(await sync(...all)).toEqual(refused)
  })

  test('a Consumer is valid only if its groups name the Gateway', async () => {
    const { admin, sync, cluster } = await start()
    const port = await freePort()
    const listeners = [{ name: 'http', port, protocol: 'HTTP' }]
    const edge = {
      kind: 'Gateway',
      metadata: { name: 'edge', namespace: 'shop' },
      spec: { gatewayClassName: 'raftway', listeners },
    }
    await sync(edge, ...route('keys', { 'key-auth': {}, reply: { status: 204 } }))
    // This API brings all Consumers of the default team to the group.
    await admin('PUT /v1/apis/own', {
      spec: {
        groups: ['shop.edge'],
        routes: [{ path: '/own' }],
        plugins: { 'key-auth': {}, reply: { status: 204 } },
      },
    })
    const keys: string[] = []
    for (const [at, groups] of [undefined, ['shop.other'], ['shop.edge']].entries()) {
      await admin(`PUT /v1/consumers/c${at}`, { spec: { groups } })
      keys.push((await admin(`POST /v1/consumers/c${at}/keys`, { name: 'key' })).secret)
    }
    const http = `127.0.0.1:${port}`
    const token = await addToken(cluster, 'gw', { role: 'gateway', groups: ['shop.edge'] })
    const own = {
      name: 'gw',
      group: 'shop.edge',
      dataDir: temporaryFolder(),
      workers: 1,
      drainMs: 0,
    }
    const gateway = await startGateway(
      { ...own, http, status: '127.0.0.1:0', token, controlUrls: [cluster.url(0)] },
      SILENT,
    )
    onTestFinished(() => gateway.stop())
    const statusOf = async (key: string) =>
      (await fetch(`http://${http}/keys`, { headers: { 'x-api-key': key } })).status
    await expect.poll(() => Promise.all(keys.map(statusOf))).toEqual([401, 401, 204])
  })
})
