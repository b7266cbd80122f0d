import { definitionKey } from '../../../shared/changes.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { sendResponse, type ResponseContent } from '../response.ts'
import { noteWritten } from '../audit.ts'
import { withBody } from '../bodies/body.ts'
import { parseBody } from '../bodies/body-syntax.ts'
import type { FastEntry } from '../calls.ts'
import { carryOutWrite, type WritePlan } from './carry-out-write.ts'
import type { ApiContext } from '../context.ts'
import type { ApiRequest, ApiResponse } from '../exchange.ts'
import { isForwarded, type LeaderCall } from '../cluster/forward.ts'
import { forwardedTarget, readWriteOptions, type WriteOptions } from './write-options.ts'

/** How long a write that waits for gateways asks other nodes for theirs. */
const GATEWAYS_ASK_MS_MAX = 1_000

/** Parses the body of a write. Throws INVALID_DEFINITION or INVALID_REQUEST with all issues. */
type PlanWrite = (
  api: ApiContext,
  body: unknown,
  request: ApiRequest,
) => WritePlan | Promise<WritePlan>

/** Parsing a larger body may cause a long garbage collection. */
const LARGE_BODY_BYTES = 1024 * 1024

/** Client headers that are forwarded to the leader. */
const FORWARDED_HEADERS = [
  'content-type',
  'content-encoding',
  'if-match',
  'if-none-match',
  'raftway-author',
] as const

/** Creates the handler of a call that writes. */
export function writing(plan: PlanWrite): FastEntry['handle'] {
  return (api, request, response) => runWrite(api, request, response, plan)
}

/**
 * Handles a write: reads options and body, runs it here or on the leader, waits until this node has applied it,
 * optionally waits for gateways, and responds. The body is parsed once, on the leader.
 */
export async function runWrite(
  api: ApiContext,
  request: ApiRequest,
  response: ApiResponse,
  plan: PlanWrite,
): Promise<void> {
  const options = readWriteOptions(request)
  const { waitMs } = options
  const { answer, everyGateway } = await withBody(api, request, async ({ bytes, syntax }) => {
    // Runs in parallel with the write. The call waits for all gateways that were connected when it started.
    const asked =
      waitMs === null ? null : api.gateways.refresh(Math.min(waitMs, GATEWAYS_ASK_MS_MAX))
    const parse = async () => plan(api, await parseBody(bytes, syntax), request)
    const written = await carryOutWrite(api, {
      method: methodOf(request),
      target: forwardedTarget(request, options),
      headers: forwardedHeaders(request),
      body: bytes,
      isForwarded: isForwarded(request),
      caller: api.authenticator.admitted(request).caller,
      options,
      beforeForwarding() {
        if (!options.dryRun) assertCanApply(api)
      },
      plan: () => (bytes.length > LARGE_BODY_BYTES ? api.plane.whileBusy(parse) : parse()),
    })
    return { answer: written, everyGateway: asked }
  })
  const isOver = options.dryRun || waitMs === null || answer.status >= 300
  if (answer.status < 300) noteWritten(request, answer.body)
  if (!isOver) await everyGateway
  sendResponse(response, isOver ? answer : await withRollout(api, answer, options))
}

/** Throws STORAGE_FULL if this node could not apply a write. It would commit, but the client would never get its result. */
function assertCanApply({ plane, isDiskFull }: ApiContext): void {
  if (!isDiskFull()) return
  const detail = `The disk of ${plane.self.name} is full, so nothing was written. Use another node, or free some space.`
  throw new RaftwayError('STORAGE_FULL', detail)
}

/** Runs a call on the leader that does not write definitions. */
export async function runOnLeader(
  api: ApiContext,
  request: ApiRequest,
  local: (body: unknown) => Promise<ResponseContent>,
): Promise<ResponseContent> {
  return withBody(api, request, ({ bytes, syntax }) =>
    api.forwarder.carryOut({
      method: methodOf(request),
      target: request.url,
      headers: forwardedHeaders(request),
      body: bytes,
      isForwarded: isForwarded(request),
      caller: api.authenticator.admitted(request).caller,
      isRepeatable: false,
      local: async () => local(await parseBody(bytes, syntax)),
    }),
  )
}

async function withRollout(
  api: ApiContext,
  answer: ResponseContent,
  options: WriteOptions,
): Promise<ResponseContent> {
  const body: unknown = Buffer.isBuffer(answer.body)
    ? JSON.parse(answer.body.toString())
    : answer.body
  // A write responds with an object. This also holds for a forwarded one, because the leader runs the same code.
  const members = body as Readonly<Record<string, unknown>>
  const rollout = await api.rollouts.wait({
    revision: answer.revision,
    definitions: writtenBy(members),
    timeoutMs: options.waitMs ?? 0,
  })
  return { ...answer, body: { ...members, rollout } }
}

/** Keys of the definitions that a response lists as written. */
function writtenBy(body: Readonly<Record<string, unknown>>): Set<string> {
  const written = Array.isArray(body['results']) ? (body['results'] as unknown[]) : [body]
  const keys = new Set<string>()
  for (const result of written) {
    if (result === null || typeof result !== 'object') continue
    if (!('kind' in result) || !('name' in result)) continue
    keys.add(definitionKey(String(result.kind), String(result.name)))
  }
  return keys
}

function methodOf(request: ApiRequest): LeaderCall['method'] {
  const { method } = request
  return method === 'PUT' || method === 'DELETE' ? method : 'POST'
}

function forwardedHeaders(request: ApiRequest): Record<string, string> {
  const headers: Record<string, string> = {}
  for (const name of FORWARDED_HEADERS) {
    const value = request.headers[name]
    if (typeof value === 'string') headers[name] = value
  }
  return headers
}
