import { parseContentEncoding } from 'raftway/content'
import {
  bodyTooLarge,
  recordError,
  reportResponseError,
  RequestState,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
  type WholeBody,
} from 'raftway/plugin'
import { detachText } from 'raftway/util'
import type { Analysis } from './analysis.ts'
import { Checker, type Findings } from './checker.ts'
import { checkHttpRequest } from './http-request.ts'
import plugin from './plugin.ts'
import { asGraphqlResponse, badRequest, orRefusal } from './refusal.ts'
import { ErrorCounter } from './response-errors.ts'
import { restrictHandshake, SocketFilter, type SocketChecks } from './websocket.ts'

/** The default for `bodyBytesMax`. */
const BODY_BYTES_DEFAULT = 1_024 * 1_024
/** Names of GraphQL operations that a worker records for a route in one hour. Further names become `(other)`. @limit Other plugins */
const GRAPHQL_NAMES_MAX = 1_000
/** Longest name of a GraphQL operation in an access record. Longer ones are truncated. @limit Other plugins */
const GRAPHQL_NAME_CHARS_MAX = 100
const HOUR_MS = 3_600_000

/** The state of a request. For a WebSocket, the findings have its first operation, and the cost of all. */
type Call = Findings & {
  refusal: Reply | undefined
  errors: ErrorCounter | null
  /** The request as it was after the check. */
  readonly checked: Pick<RequestContext['outgoing'], 'method' | 'path' | 'body'> & {
    readonly headers: string
  }
}

type Settings = {
  readonly checker: Checker
  readonly bodyBytesMax: number
  readonly allowsUploads: boolean
}

const CALLS = new RequestState<Call>()

/** Checks each GraphQL operation before the target gets it, and records its name, cost and errors. */
export const setup: Setup<typeof plugin> = (options, host) => {
  const { bodyBytesMax = BODY_BYTES_DEFAULT, uploadBytesMax } = options
  const settings = {
    checker: new Checker(options),
    bodyBytesMax,
    allowsUploads: uploadBytesMax !== undefined,
  }
  const labelOf = labeler(host)
  return {
    effects: { needsExplicitFreshness: true, requestEdits: options.persistedQueries },
    requestBody: bodyReader(bodyBytesMax, uploadBytesMax),
    // After the plugins that change the request. `respond` returns any refusal, so that limits count the request first.
    beforeLimits(context) {
      const { cost, refusal } = check(context, settings)
      // A refused query has used the gateway's time, too.
      if (refusal !== undefined) return context.charge('query-cost', 1)
      return cost === 0 ? undefined : context.charge('query-cost', cost)
    },
    respond(context) {
      const call = CALLS.get(context)
      if (call !== undefined && (call.refusal !== undefined || isUnchanged(call, context)))
        return call.refusal
      return check(context, settings).refusal
    },
    response(context) {
      const { receivedHeaders, status } = context.response
      const call = CALLS.get(context)
      if (status !== 200 || call === undefined || call.operations.length === 0) return
      const coding = parseContentEncoding(receivedHeaders.get('content-encoding') ?? undefined)
      // Yoga sends event streams with `Content-Encoding: none`.
      call.errors = new ErrorCounter(
        coding === 'none' ? null : coding,
        Number(receivedHeaders.get('content-length') ?? NaN),
      )
    },
    responseBody: (context) => CALLS.get(context)?.errors ?? null,
    tunnel: (context, tunnel) => new SocketFilter(tunnel, socketChecks(context, settings)),
    ownError: (context, reply) =>
      asGraphqlResponse(reply, context.exchange.header('accept'), CALLS.get(context)?.batchSize),
    done(context) {
      const call = CALLS.get(context)
      const first = call?.operations[0]
      if (call === undefined || first === undefined) return
      const graphqlOperation = call.operations.length > 1 ? 'batch' : labelOf(first)
      const graphqlErrors = call.errors?.finish() ?? 0
      if (graphqlErrors > 0) host.workerMetrics.of(plugin).errors.add(1)
      const failure = call.errors?.failure ?? null
      if (failure !== null) reportResponseError(context, failure)
      context.record({ graphqlOperation, graphqlCost: call.cost, graphqlErrors })
    },
  }
}

function bodyReader(
  bodyBytesMax: number,
  uploadBytesMax = bodyBytesMax,
): (context: RequestContext) => WholeBody {
  const filterFor = (bytesMax: number): WholeBody => ({
    bytesMax,
    tooLarge: bodyTooLarge(bytesMax),
    whole: (body) => body,
  })
  const [plain, upload] = [filterFor(bodyBytesMax), filterFor(uploadBytesMax)]
  if (uploadBytesMax === bodyBytesMax) return () => plain
  return ({ exchange }) =>
    /^multipart\//i.test(exchange.header('content-type') ?? '') ? upload : plain
}

function check(context: RequestContext, { checker, bodyBytesMax, allowsUploads }: Settings): Call {
  const { outgoing } = context
  const findings: Findings = { operations: [], cost: 0 }
  const refusal = orRefusal(() => {
    if (outgoing.upgrade !== null) restrictHandshake(context)
    checkHttpRequest(context, {
      bodyBytesMax,
      allowsUploads,
      authority: context.exchange.authority,
      check: (request) => checker.check(request, context, findings),
    })
    // GraphQL over HTTP, "GET": links and caches must not be able to change data.
    if (outgoing.method !== 'POST' && findings.operations[0]?.type === 'mutation')
      throw badRequest('a mutation must be sent with POST')
    return undefined
  })
  const { batchSize = 0, operations } = findings
  const cost = refusal === undefined ? findings.cost : 0
  context.response.isLive ||= operations.some(({ isStreamed }) => isStreamed)
  const { method, path, body } = outgoing
  return CALLS.set(context, {
    operations,
    cost,
    batchSize,
    refusal,
    errors: null,
    checked: { method, path, headers: context.request.headers.serialize(), body },
  })
}

/** Another plugin may change the request in its own `beforeLimits` or `respond`. */
function isUnchanged({ checked }: Call, { outgoing, request }: RequestContext): boolean {
  const { method, path, body } = outgoing
  return (
    checked.body === body &&
    checked.path === path &&
    checked.headers === request.headers.serialize() &&
    checked.method === method
  )
}

function socketChecks(context: RequestContext, { checker, bodyBytesMax }: Settings): SocketChecks {
  const call: Findings = CALLS.get(context) ?? { operations: [], cost: 0 }
  let cost = 0
  return {
    bodyBytesMax,
    check(request) {
      const findings: Findings = { operations: [], cost: 0 }
      try {
        return checker.check(request, context, findings)
      } finally {
        if (call.operations.length === 0) call.operations.push(...findings.operations)
        cost = findings.cost
        call.cost += cost
      }
    },
    charge: () => context.charge('query-cost', cost),
    onRefused: (reply) => recordError(context, reply),
  }
}

/** Returns the function that names an operation in records. Clients choose the names, so their number and length are bounded. */
function labeler({ now }: PluginServices): (operation: Analysis) => string {
  const labels = new Map<string, string>()
  let resetAtMs = 0
  return ({ name, type }) => {
    if (name === '') return type
    const label = `${type} ${name.slice(0, GRAPHQL_NAME_CHARS_MAX)}`
    const known = labels.get(label)
    if (known !== undefined) return known
    if (now() >= resetAtMs) {
      labels.clear()
      resetAtMs = now() + HOUR_MS
    }
    if (labels.size >= GRAPHQL_NAMES_MAX) return `${type} (other)`
    const copy = detachText(label)
    labels.set(copy, copy)
    return copy
  }
}
