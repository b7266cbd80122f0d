import type { Request } from 'express'
import { createHmac } from 'node:crypto'
import { ServerResponse, type IncomingMessage } from 'node:http'
import { CONFIG } from '#shared/api/config.ts'
import { AFFINITY_KEY_HEADER } from '#shared/protocols/affinity-key.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { LINK_PROTOCOL } from '#shared/protocols/link-protocol.ts'
import {
  ANCESTORS_HEADER,
  CLUSTER_ID_HEADER,
  FLEET_SIZE_HEADER,
  formatAncestors,
  WATCH_FORMAT,
  SECRETS_KEY_HEADER,
} from '#shared/protocols/watch-format.ts'
import { type IncomingCall, rawCall, resolveSender } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { GatewayLink } from '../gateways/gateway-link.ts'
import { seesHashes } from '../definitions/shown.ts'
import type { PieceForm, WatchView } from './snapshot-text.ts'
import type { WatchSink } from './watcher.ts'
import { catchUpForGateway, watchStart } from '../definitions/reads.ts'
import { parseQueryParameters } from '../input.ts'
import { boundedLabels } from '../../fleet/gateway-gate.ts'
import { resolveClientAddress } from '../authenticator.ts'
import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import type { WatchStart } from './recent-changes.ts'
import { gatewayId } from '../../fleet/gateway-id.ts'
import { verifyCaller } from '../verify-caller.ts'

/** `GET /v1/watch`: newline-delimited JSON, defined in `shared/protocols/watch-protocol.ts`. */
export const WATCH_CALL = rawCall(CONFIG.watch, (call) => {
  const first = UPGRADES.get(call.request)
  return first === undefined ? watch(call) : link(call, first)
})

/** The requests whose connection node:http has handed over, with the data that arrived after them. */
const UPGRADES = new WeakMap<IncomingMessage, Buffer>()

type WatchCall = IncomingCall<typeof CONFIG.watch>

/** The parameters of a valid watch request. */
type WantedWatch = {
  readonly gateway: string | undefined
  readonly installation: string | undefined
  readonly wantsMembers: boolean
  readonly labels: Readonly<Record<string, string>>
  readonly start: WatchStart
  /** Null unless the caller is a gateway, or acts as one. */
  readonly group: string | null
}

/** Whether a request is the watch of a gateway that offers a link. Every other upgrade is ignored. */
export function requestsLink({ method, url = '', headers }: IncomingMessage): boolean {
  const hasBody = 'content-length' in headers || 'transfer-encoding' in headers
  if (method !== 'GET' || hasBody || headers.upgrade !== LINK_PROTOCOL) return false
  return url.startsWith('/v1/watch?') && parseQueryParameters(url).has('gateway')
}

/**
 * Takes over the connection of a request that `requestsLink`, and returns a response with which the app can serve it like any other.
 * A refusal closes the connection. `first` is the data that arrived after the request. Null: the request was pipelined behind an
 * unfinished response, and the connection is closed.
 */
export function acceptUpgrade(request: IncomingMessage, first: Buffer): ServerResponse | null {
  const { socket } = request
  for (const event of ['error', 'end']) socket.on(event, () => socket.destroy())
  UPGRADES.set(request, first)
  const response = new ServerResponse(request)
  response.shouldKeepAlive = false
  try {
    response.assignSocket(socket)
  } catch {
    // ERR_HTTP_SOCKET_ASSIGNED. node:http no longer times this connection out.
    socket.destroy()
    return null
  }
  response.once('finish', () => socket.destroySoon())
  return response
}

/** Every role that may watch may also report, so the link needs no additional right. */
async function link({ api, request, response, query }: WatchCall, first: Buffer): Promise<void> {
  const { socket } = request
  const wanted = await wantedBy(api, request, query)
  if (socket.destroyed) return
  reserveWatch(api, request, socket)
  response.detachSocket(socket)
  const headers = {
    ...buildHeaders(api, request, wanted),
    Connection: 'Upgrade',
    Upgrade: LINK_PROTOCOL,
  }
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`)
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`)
  const watcher = open(api, request, socket, { ...wanted, form: 'packed' })
  new GatewayLink(api, {
    sender: resolveSender(api, request, wanted.gateway ?? ''),
    installation: wanted.installation,
    socket,
    watcher,
  }).listen(first)
}

function buildView(api: ApiContext, request: Request, gateway: string | undefined): WatchView {
  // Gateways verify the config hash.
  if (gateway !== undefined) return 'sealed'
  return seesHashes(api, request) ? 'with-hashes' : 'without-hashes'
}

/** The key for client session affinity, the same on all nodes. While the API is open, the cluster id is public too. */
function deriveAffinityKey({ plane }: ApiContext): string {
  const secret = plane.state.access?.clusterSecret ?? plane.identity?.clusterId ?? ''
  return createHmac('sha256', secret).update('raftway sessions of clients').digest('base64url')
}

async function watch({ api, request, response, query }: WatchCall): Promise<void> {
  const wanted = await wantedBy(api, request, query)
  if (response.destroyed) return
  reserveWatch(api, request, response)
  response.statusCode = 200
  for (const [name, value] of Object.entries(buildHeaders(api, request, wanted)))
    response.setHeader(name, value)
  response.setHeader('Content-Type', 'application/x-ndjson; charset=utf-8')
  // Otherwise nginx buffers some kilobytes of lines.
  response.setHeader('X-Accel-Buffering', 'no')
  if (request.method === 'HEAD') {
    response.end()
    return
  }
  response.flushHeaders()
  open(api, request, response, { ...wanted, form: 'plain' })
}

async function wantedBy(
  api: ApiContext,
  request: Request,
  {
    from,
    cluster,
    members,
    hash,
    gateway,
    installation,
    'label.*': labels = {},
  }: WatchCall['query'],
): Promise<WantedWatch> {
  const { group = null } = api.authenticator.admitted(request).caller
  if (gateway !== undefined) await catchUpForGateway(api)
  const isForeign =
    from !== undefined && cluster !== undefined && cluster !== api.plane.identity?.clusterId
  const asked = isForeign ? ({ type: 'reset' } as const) : await watchStart(api, from)
  const start = group === null ? asked : await api.hub.groups.resolveStart(group, asked, hash)
  await verifyCaller(api, request)
  return { gateway, installation, labels, group, start, wantsMembers: members === true }
}

/** Throws STOPPING or OVERLOADED. */
function reserveWatch(api: ApiContext, request: Request, sink: WatchSink): void {
  if (api.isStopping()) throw new RaftwayError('STOPPING', 'This node is stopping.')
  api.hub.assertRoom()
  const { token } = resolveSender(api, request, '')
  if (token !== null) sink.once('close', api.gate.admitWatch(token))
}

function buildHeaders(
  api: ApiContext,
  { socket }: Request,
  { gateway, group }: WantedWatch,
): Record<string, string | number> {
  const { identity } = api.plane
  const { groups } = api.hub
  const isPrivate = 'encrypted' in socket || isLoopbackHost(resolveClientAddress({ socket }))
  return {
    'Raftway-Revision': api.plane.state.revision,
    // A gateway of the same version need not validate the definitions again.
    'Raftway-Version': api.version,
    'Raftway-Watch-Format': WATCH_FORMAT,
    ...(identity !== null && { [CLUSTER_ID_HEADER]: identity.clusterId }),
    ...(gateway !== undefined &&
      group !== null && {
        ...(isPrivate && {
          [SECRETS_KEY_HEADER]: groups.keyOf(groups.feedOf(group)).bytes.toString('base64url'),
        }),
        [AFFINITY_KEY_HEADER]: deriveAffinityKey(api),
        [FLEET_SIZE_HEADER]: api.balance.fleetSize,
        [ANCESTORS_HEADER]: formatAncestors(api.plane.state.ancestors),
      }),
  }
}

/** Starts the watch on a connection whose head was sent. */
function open(
  api: ApiContext,
  request: Request,
  sink: WatchSink,
  wanted: WantedWatch & { readonly form: PieceForm },
) {
  const { gateway, group, installation, labels, start, form, wantsMembers } = wanted
  const id = gatewayId({ name: gateway ?? '', installation })
  if (gateway !== undefined) {
    const sender = resolveSender(api, request, gateway)
    sink.once(
      'close',
      api.gateways.watchOpened(id, boundedLabels(labels), sender.token, sender.group),
    )
  }
  const watcher = api.hub.open(sink, start, {
    view: buildView(api, request, gateway),
    feed: group === null ? null : api.hub.groups.feedOf(group),
    form,
    wantsMembers,
  })
  const forget = api.authenticator.watchOver(request, (code, reason) => watcher.end(code, reason))
  const unregister = gateway === undefined ? null : api.gateways.watchedBy(id, watcher)
  // One listener for both, because Node warns about a socket with more than ten.
  sink.once('close', () => {
    forget()
    unregister?.()
  })
  return watcher
}
