import { randomInt, randomUUID } from 'node:crypto'
import type { BodyOf } from '#shared/api/contract.ts'
import { TEST_REQUESTS, type SentTestRequest, type TestResult } from '#shared/api/test-requests.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { runInSlices } from '#shared/process/slices.ts'
import {
  TEST_REQUEST_MS_MAX,
  type TestRequestLine,
} from '#shared/protocols/test-request-protocol.ts'
import { encodeLine } from '#shared/protocols/watch-protocol.ts'
import type { RequestView } from '#shared/routing/types.ts'
import type { GatewayStatus } from '../../ports.ts'
import { localCall, type Call, type IncomingCall } from '../calls.ts'
import { isForwarded } from '../cluster/forward.ts'
import { NodeCalls } from '../cluster/node-calls.ts'
import type { ApiContext } from '../context.ts'
import { readView } from '../definitions/explain.ts'
import { seenByName } from '../definitions/shown.ts'
import { Issues } from '../input.ts'
import { gatewayId } from '../../fleet/gateway-id.ts'

/** Test requests that one node waits for at a time. @limit Cluster and admin API */
const TEST_REQUESTS_PENDING_MAX = 16
/** Time for one hop between a node and a gateway or another node. */
const HOP_MS_MAX = 2_000

/** Headers that would change the framing, or claim another client if the gateway trusts its own address as a proxy. */
const RESERVED_HEADER =
  /^(connection|content-length|expect|te|transfer-encoding|upgrade|forwarded|x-forwarded-.*|x-real-ip|x-request-id)$/

/** The methods for which node:http adds no framing header of its own. */
const BODILESS = ['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE']

type TestCall = IncomingCall<typeof TEST_REQUESTS.sendTestRequest>
type TestRequest = BodyOf<typeof TEST_REQUESTS.sendTestRequest>

/**
 * Test requests. The node never connects to an address from the call: it passes the request to a gateway through its watch, and the
 * gateway sends it to its own listener. So all checks apply, and gateways behind NAT can be tested.
 */
export const TEST_REQUEST_CALLS: readonly Call[] = [
  localCall(TEST_REQUESTS.sendTestRequest, async (call, asked) => {
    const { method, url, headers: header, group } = asked
    const view = readView({ method, url, header })
    const line = buildLine(asked, view)
    await authorize(call, buildRequestView(line), group)
    const gateway = chooseGateway(call, asked)
    return gateway.node === call.api.plane.self.name
      ? sendHere(call.api, gateway, line)
      : sendThroughNode(call, gateway, asked)
  }),
  localCall(TEST_REQUESTS.reportTestResult, ({ api, params }, { ask: queryId, result }) => {
    api.testRequests.get(`${params.name} ${queryId}`)?.(result)
    return {}
  }),
]

function buildLine(
  { method, url, headers, body }: TestRequest,
  view: RequestView,
): TestRequestLine {
  const issues = new Issues()
  const pairs = headers.map((text, at) => {
    const colon = text.indexOf(':')
    const name = text.slice(0, colon).toLowerCase()
    if (RESERVED_HEADER.test(name)) issues.add(`headers.${at}`, `${name} cannot be set: remove it`)
    return [name, text.slice(colon + 1).trim()] as const
  })
  const authority = /^https?:\/\/([^/]+)/i.exec(url)?.[1]
  const hosts = pairs.filter(([name]) => name === 'host').length
  if (hosts + Number(authority !== undefined) > 1)
    issues.add('headers', 'must not repeat the host: set it once, in the URL or in a Host header')
  if (pairs.some(([name, value]) => name === 'host' && value === ''))
    issues.add('headers', 'must not have an empty Host')
  issues.finishHead()
  const queryId = randomUUID()
  const hasBody = body !== '' || !BODILESS.includes(method)
  return {
    type: 'test-request',
    ask: queryId,
    isTls: /^https:/i.test(url),
    method,
    target: view.query === '' ? view.path : `${view.path}?${view.query}`,
    headers: [
      ...(hosts === 0 ? [['host', authority ?? 'localhost'] as const] : []),
      ...pairs,
      ['x-request-id', queryId],
      ['connection', 'close'],
      ...(hasBody ? [['content-length', String(Buffer.byteLength(body))] as const] : []),
    ],
    body,
  }
}

/** Routes can match on any header, so the request that is authorized has exactly the headers that are sent. */
function buildRequestView({ method, target, headers }: TestRequestLine): RequestView {
  return readView({ method, url: target, header: headers.map((pair) => pair.join(': ')) })
}

/** The request comes from the gateway's own address, which an API may trust. So the caller must be allowed to change that API. */
async function authorize({ api, request }: TestCall, view: RequestView, group: string) {
  if (api.authenticator.admitted(request).caller.team === undefined) return
  const { state } = api.plane
  const { matched } = await runInSlices(state.explain({ ...view, atMs: api.clock.now() }, group))
  const found = state.get('Api', matched?.api ?? '')
  const mayChange =
    found?.kind === 'Api' &&
    // Only the gateway knows the port of the request. Another API may match on it.
    found.spec.ports === undefined &&
    seenByName(api, request)('Api', found.name)
  if (mayChange) return
  const detail =
    'This token may test only the APIs that it may change, and the request matches none of them.'
  throw new RaftwayError('FORBIDDEN', detail)
}

/** Prefers gateways that serve the current config, and then those of this node. */
function chooseGateway({ api, request }: TestCall, asked: TestRequest): GatewayStatus {
  const { groups } = api.hub
  const isHere = ({ node }: GatewayStatus): boolean => node === api.plane.self.name
  const connected = api.gateways
    .list()
    .map(({ status }) => status)
    .filter(({ group = DEFAULT_GROUP }) => group === asked.group)
    .filter(({ name }) => name === (asked.gateway ?? name))
    .filter((status) => status.connected && (isHere(status) || !isForwarded(request)))
    .filter(({ report }) => report !== null && report.otherCluster === undefined)
  const current = connected.filter(
    (status) => groups.isCurrent(status, groups.revision) && !isCanary(api, status),
  )
  // With another config, the request could reach an API of another team.
  const { caller } = api.authenticator.admitted(request)
  const isScoped = caller.team !== undefined
  const best = [current.filter(isHere), current, isScoped ? [] : connected].find(
    ({ length }) => length > 0,
  )
  const chosen = best?.[randomInt(best.length)]
  if (chosen !== undefined) return chosen
  const which = asked.gateway === undefined ? 'No gateway' : `No gateway named ${asked.gateway}`
  const state = connected.length === 0 ? 'is connected' : 'serves the current config'
  throw new RaftwayError('GATEWAY_NOT_CONNECTED', `${which} of the group ${asked.group} ${state}.`)
}

function isCanary({ plane }: ApiContext, { report }: GatewayStatus): boolean {
  return [...plane.state.view('Rollout')].some(
    (rollout) =>
      rollout.kind === 'Rollout' &&
      rollout.spec.state === 'running' &&
      rollout.spec.canaries.some(({ instance }) => instance === report?.instance),
  )
}

async function sendHere(
  { clock, gateways, testRequests }: ApiContext,
  chosen: GatewayStatus,
  line: TestRequestLine,
): Promise<SentTestRequest> {
  if (testRequests.size >= TEST_REQUESTS_PENDING_MAX) {
    const detail = `${TEST_REQUESTS_PENDING_MAX} test requests are already pending (TEST_REQUESTS_PENDING_MAX).`
    throw new RaftwayError('OVERLOADED', detail)
  }
  const gateway = chosen.name
  const key = `${gateway} ${line.ask}`
  const { promise, resolve } = Promise.withResolvers<TestResult>()
  testRequests.set(key, resolve)
  const cancel = clock.after(TEST_REQUEST_MS_MAX + HOP_MS_MAX, () =>
    resolve({ type: 'failure', reason: 'it did not report a result in time' }),
  )
  gateways.sendTo(gatewayId(chosen), encodeLine(line))
  const result = await promise
  cancel()
  testRequests.delete(key)
  return { gateway, requestId: line.ask, result }
}

/** Repeats the call on the node that the gateway watches. */
async function sendThroughNode(
  { api, request, contract }: TestCall,
  gateway: GatewayStatus,
  asked: TestRequest,
): Promise<SentTestRequest> {
  const nodes = new NodeCalls(api)
  try {
    const node = nodes.others().find(({ name }) => name === gateway.node)
    if (node === undefined) throw new Error('it is not a member')
    const response = await nodes.json(node, {
      method: 'POST',
      target: '/v1/test-requests',
      caller: api.authenticator.admitted(request).caller,
      body: JSON.stringify({ ...asked, gateway: gateway.name }),
      timeoutMs: TEST_REQUEST_MS_MAX + 2 * HOP_MS_MAX,
    })
    return contract.response.parse(response)
  } catch (error) {
    if (error instanceof RaftwayError) throw error
    const detail = `${gateway.name} is connected to ${gateway.node}, which did not respond. The request may have been sent.`
    throw new RaftwayError('GATEWAY_NOT_CONNECTED', detail, { cause: error })
  } finally {
    await nodes.close()
  }
}
