import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { textsOfGroup } from '#gateway/config/sources/definitions-dir.ts'
import type { GatewaySettings } from '#gateway/process/options.ts'
import type { AssembledWorker } from '#gateway/process/worker.ts'
import { loadPluginCode, mentionedPlugins } from '#gateway/request/phases/code.ts'
import type { TestRequest } from '#sdk/callers/test-credentials.ts'
import { APP_PLACEHOLDER_URL } from '#shared/definitions/upstreams/application.ts'
import { LocalSupervisor, readTestOptions } from '#sdk/testing/local-worker.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import { catalog } from '#shared/registry/catalog.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { columnsToRecords, decodeBlocks } from '#shared/records/codec.ts'
import { registered } from '#shared/registry/registry.ts'
import { portOfUrl } from '#shared/routing/listeners.ts'
import { explainHops } from '#shared/routing/match/explain-hops.ts'
import { effectivePlugins, findApi, upstreams } from '#shared/routing/table.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import { Authenticators } from './authenticators.ts'
import { TestClient, type ClientResponse } from './client.ts'
import { LocalSockets } from './local-sockets.ts'
import { toOfflineConfig } from './offline-config.ts'
import { StandIns, type ReceivedRequest } from './stand-ins.ts'
import { encodeMessage, URL_PARTS, type Suite, type TestCase } from './suite.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'

const SALT = randomBytes(16).toString('hex')
const MINUTE_MS = 60_000
/** How long a case waits for the copies of its request. */
const MIRROR_MS_MAX = 5_000

/** What happened to the last request of a case. */
export type Observation = {
  readonly response: ClientResponse
  /** What targets have received, including retries and copies. */
  readonly received: readonly ReceivedRequest[]
  /** The access records. Those of internal APIs come first, and that of the client's request is the last. */
  readonly records: readonly AccessRecord[]
  /** False: only plugins have called targets, if any. */
  readonly isForwarded: boolean
  /** Why the case may test less than it seems to, even if it passes. */
  readonly doubts: readonly string[]
  /** Facts that may explain a failure. */
  readonly notes: readonly string[]
}

/** The options of gateways that change how definitions behave, and a signal that ends the run. */
export type RunOptions = {
  readonly signal?: AbortSignal | undefined
  readonly trustedProxies?: readonly string[] | undefined
  /** The options that plugins declare, by flag. */
  readonly pluginOptions?: GatewaySettings['pluginOptions']
}

type Consumer = Extract<DefinitionInput, { kind: 'Consumer' }>

type Parts = {
  readonly group: string
  readonly supervisor: LocalSupervisor
  readonly worker: AssembledWorker['parts']
  readonly client: TestClient
  readonly standIns: StandIns
  readonly authenticators: Authenticators
  /** The Consumers of the group, with the test credentials that they have received. */
  readonly consumers: Map<string, Consumer>
  /** It stands still unless a case moves it, so that no limit resets by chance. */
  readonly clock: { nowMs: number; waitedMs: number }
  readonly signal: AbortSignal | undefined
}

/** Runs the cases of a suite in order, on a real worker in this thread. The definitions must be valid. */
export async function runSuite(
  definitions: readonly DefinitionInput[],
  suite: Suite,
  { trustedProxies = [], pluginOptions, signal }: RunOptions = {},
): Promise<readonly Observation[]> {
  const { group, requests } = suite
  const numbers = { revision: 1, createdRevision: 1 }
  const added = await Promise.all(
    registered().extensions.flatMap(({ testDefinitions }) => testDefinitions?.(definitions) ?? []),
  )
  const texts = textsOfGroup(
    [...definitions, ...added.flat()].map((each) => withRevision(each, numbers)),
    group,
  )
  // The rules for teams apply to the real targets and Secrets, not to their stand-ins.
  const served = texts.map((text) => JSON.parse(text) as DefinitionInput)
  const config = toOfflineConfig(served).map((each) => ({ ...each, ...numbers }))
  const code = await loadPluginCode(mentionedPlugins(texts).union(new Set(catalog().custom)))
  const authenticators = await Authenticators.load(code)
  const hasCallers = requests.some(
    ({ send }) => (send.as?.consumer ?? send.as?.claims) !== undefined,
  )
  const clock = { nowMs: Date.now() - (Date.now() % MINUTE_MS), waitedMs: 0 }

  await using running = new AsyncDisposableStack()
  const settings = await readTestOptions({
    group,
    app: APP_PLACEHOLDER_URL,
    network: { trustedProxies },
    limitCounters: 16_384,
  })
  const supervisor = new LocalSupervisor({
    ...settings,
    pluginOptions: { ...settings.pluginOptions, ...pluginOptions },
  })
  running.defer(() => supervisor.stop({ drainMs: 0 }))
  const sockets = running.use(new LocalSockets())
  const standIns = new StandIns(sockets, suite)
  const { parts: worker } = await supervisor.start({
    guard: standIns.guard,
    epochMs: () => clock.nowMs,
    now: () => performance.now() + clock.waitedMs,
    pluginCode: authenticators.wrap(code, hasCallers ? 'trust' : 'unchanged'),
  })
  supervisor.change(config, [])
  standIns.addTargets(
    upstreams(worker.current.table)
      .flatMap(({ spec }) => spec.targets ?? [])
      .map(({ url }) => url),
  )
  const client = running.use(new TestClient(sockets, worker.listeners, group))
  const consumers = new Map(
    config.flatMap((each) => (each.kind === 'Consumer' ? [[each.name, each] as const] : [])),
  )

  const parts = {
    group,
    supervisor,
    worker,
    client,
    standIns,
    authenticators,
    consumers,
    clock,
    signal,
  }
  const observations: Observation[] = []
  for (const each of requests) observations.push(await runCase(each, parts))
  return observations
}

async function runCase(testCase: TestCase, parts: Parts): Promise<Observation> {
  const { authenticators, client, clock, standIns, supervisor, worker } = parts
  const { send, time, wait = '0s' } = testCase
  const waitMs = toMilliseconds(wait)
  clock.nowMs = (time === undefined ? clock.nowMs : Date.parse(time)) + waitMs
  clock.waitedMs += waitMs
  // The gateway would close an idle connection just as the client reuses it.
  if (waitMs > 0) client[Symbol.dispose]()
  const [doubts, notes] = [new Set<string>(), new Set<string>()]
  for (let count = 1; ; count++) {
    parts.signal?.throwIfAborted()
    // A signature is valid only once, so each request gets new credentials.
    const request = createRequest(send, parts, doubts)
    const { caller, nowMs } = request
    const known = send.as === undefined ? null : caller
    const seen = standIns.begin(testCase, (url) =>
      authenticators.respond({ url, caller: known, nowMs }),
    )
    const response = await client.send(request, { from: send.from, service: send.as?.service })
    await waitForMirrors(worker)
    worker.records.blocks.flush()
    const blocks = supervisor.blocks.splice(0)
    if (count < testCase.repeat) continue
    const records = columnsToRecords(decodeBlocks(Buffer.concat(blocks)))
    for (const url of seen.unanswered)
      notes.add(`a plugin called ${url}, which is not under \`documents\`, and got 404`)
    for (const { message, ...fields } of supervisor.warnings.splice(0))
      notes.add(`the gateway logged: ${String(message)}: ${JSON.stringify(fields)}`)
    const isForwarded = records.some(({ target }) => target !== null)
    if (!isForwarded && seen.received.length > 0)
      notes.add(
        'a plugin called a target, and got `reply`: list its URL under `documents` for another response',
      )
    return {
      response,
      received: seen.received,
      isForwarded,
      records,
      doubts: [...doubts],
      notes: [...notes],
    }
  }
}

async function waitForMirrors({ upstreams: live }: Parts['worker']): Promise<void> {
  const endMs = performance.now() + MIRROR_MS_MAX
  do await yieldToEventLoop()
  while (
    [...live.all()].some(({ mirroring }) => mirroring.underWay > 0) &&
    performance.now() < endMs
  )
}

function createRequest(send: TestCase['send'], parts: Parts, doubts: Set<string>): TestRequest {
  const { authenticators, clock, consumers, group, worker } = parts
  const [, origin = '', path = '', query = ''] = URL_PARTS.exec(send.url) ?? []
  const { consumer: name, claims = null } = send.as ?? {}
  const consumer =
    name === undefined
      ? null
      : {
          name,
          credentials: consumers.get(name)?.spec.credentials ?? {},
          secret: `test-${SALT}-${name}`,
        }
  const request: TestRequest & { query: string } = {
    caller: { consumer, claims },
    clientAddress: send.from,
    method: send.method.toUpperCase(),
    origin,
    path: path || '/',
    query,
    ...encodeMessage(send),
    nowMs: clock.nowMs,
    services: worker.services.services,
    getSecret: (secret) => worker.secrets.get(secret),
    addToken: (token, location) => addToken(request, token, location),
    addCredentials: (credentials) => addCredentials(name ?? '', credentials, parts),
  }
  if (consumer === null && claims === null) return request
  const routes = listRoutePlugins(request, send.as?.service, parts)
  const hasLogin = routes.some((plugins) =>
    [...catalog().authenticators, ...authenticators.names].some((each) => each in plugins),
  )
  if (!hasLogin) return request
  if (name !== undefined && !consumers.has(name))
    doubts.add(
      `the gateways of the group ${group} do not receive the Consumer ${name}: see its \`groups\`, and those of its Plans`,
    )
  if (!routes.some((plugins) => authenticators.authenticate(request, plugins)))
    doubts.add(
      'the request had no credential, because no plugin of its route identifies such a caller',
    )
  return request
}

function addToken(
  request: TestRequest & { query: string },
  ...[token, { header = 'Authorization', query, cookie }]: Parameters<TestRequest['addToken']>
): void {
  const { headers } = request
  if (header !== false) {
    const name = header.toLowerCase()
    headers[name] = name === 'authorization' ? `Bearer ${token}` : token
  } else if (query !== undefined) {
    request.query += `${request.query === '' ? '' : '&'}${encodeURIComponent(query)}=${token}`
  } else if (cookie !== undefined) {
    headers['cookie'] = [headers['cookie'] ?? [], `${cookie}=${token}`].flat().join('; ')
  }
}

/** Returns the plugins of the route that a request matches, and those of the internal APIs behind it. */
function listRoutePlugins(
  request: TestRequest,
  service: string | undefined,
  { group, worker }: Parts,
): readonly PluginSet[] {
  const { table } = worker.current
  const { headers, origin } = request
  const host = (headers['host'] ?? new URL(origin).host).toLowerCase().replace(/\.?(:\d+)?$/, '')
  const view = {
    ...request,
    host,
    localPort: portOfUrl(origin),
    header: (name: string) => headers[name],
  }
  const sets: PluginSet[] = []
  let { matched } = runToEnd(explainHops(table, view, { group, caller: service, hops: 'first' }))
  for (; matched !== null; matched = matched.next?.matched ?? null) {
    const { api, route: index } = matched
    const route = findApi(table, api)?.routes.find(({ at }) => at === index)
    if (route !== undefined) sets.push(effectivePlugins(table.defaults, route) ?? {})
  }
  return sets
}

function addCredentials(
  name: string,
  added: Parameters<TestRequest['addCredentials']>[0],
  { consumers, supervisor }: Parts,
): void {
  const consumer = consumers.get(name)
  if (consumer === undefined) return
  const credentials: Record<string, readonly unknown[] | undefined> = {
    ...consumer.spec.credentials,
  }
  for (const [type, list = []] of Object.entries(added)) {
    const before = credentials[type] ?? []
    credentials[type] = [
      ...before,
      ...list.filter((each) => !before.some((old) => isDeepStrictEqual(old, each))),
    ]
  }
  if (isDeepStrictEqual(credentials, consumer.spec.credentials)) return
  const changed = { ...consumer, spec: { ...consumer.spec, credentials } }
  consumers.set(name, changed)
  supervisor.change([changed], [])
}
