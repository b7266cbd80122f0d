import { setTimeout as wait } from 'node:timers/promises'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { isIP } from 'node:net'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { describeError } from '#shared/base/errors.ts'
import { requestsFor, type CheckRequest, type SkippedCheck } from './requests.ts'

/** The parts of a response that are compared. */
export type CheckResponse = {
  readonly status: number
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, readonly string[]>>
  readonly body: string
}

/** What differs between two responses. Null: it is absent. */
type Change = {
  /** `status`, `body`, or the name of a header. */
  readonly what: string
  readonly before: string | null
  readonly now: string | null
}

/** A response, and the address that the gateway saw the request come from. */
type ObservedResponse = CheckResponse & { readonly from: string }

/** A difference in behavior between the old gateway and the new one. */
type Difference = Change & { readonly api: string; readonly request: string }

export type CheckResult = {
  /** How many requests both gateways have answered. */
  readonly compared: number
  readonly differences: readonly Difference[]
  readonly uncompared: readonly SkippedCheck[]
}

type Gateways = {
  readonly old: URL
  /** A temporary gateway with the imported definitions. */
  readonly trial: URL
}

const REQUESTS_MAX = 300
const CHECK_MS_MAX = 120_000
/** At most 20 requests per second. */
const INTERVAL_MS = 50

/**
 * Sends the same harmless requests to both gateways, in sequence, and compares the responses. Rejects if the old gateway does not
 * answer at all.
 */
export async function compareGateways(
  definitions: readonly DefinitionInput[],
  gateways: Gateways,
  options: { readonly hasErrors: boolean; readonly group?: string },
): Promise<CheckResult> {
  const { requests, uncompared } = requestsFor(definitions, options.group)
  const left: SkippedCheck[] = [...uncompared]
  const differences: Difference[] = []
  const endsAt = performance.now() + CHECK_MS_MAX
  let compared = 0
  for (const [at, request] of requests.entries()) {
    if (at >= REQUESTS_MAX || performance.now() > endsAt) {
      const what = `${requests.length - at} more requests`
      left.push({ what, why: 'the limit for one check is reached' })
      break
    }
    const [found] = await Promise.all([compareOne(request, gateways, options), wait(INTERVAL_MS)])
    if (typeof found === 'string') {
      if (compared === 0) throw new Error(found)
      left.push({ what: formatName(request, gateways.old), why: found })
      continue
    }
    compared++
    const more = { api: request.api, request: formatName(request, gateways.old) }
    differences.push(...found.map((change) => ({ ...more, ...change })))
  }
  return { compared, differences, uncompared: left }
}

/** Returns what differs, or why the old gateway has no response. */
async function compareOne(
  request: CheckRequest,
  { old, trial }: Gateways,
  options: { readonly hasErrors: boolean },
): Promise<readonly Change[] | string> {
  const query = async (): Promise<{
    readonly before: ObservedResponse
    readonly now: ObservedResponse
  }> => {
    const before = await sendCheck(old, request)
    const forwarded = {
      'X-Forwarded-For': before.from.replace(/^::ffff:/, ''),
      'X-Forwarded-Proto': old.protocol.slice(0, -1),
    }
    const headers = { ...request.headers, ...forwarded }
    // Send the same host name to both, so that they generate the same links.
    return {
      before,
      now: await sendCheck(trial, { ...request, host: request.host ?? old.host, headers }),
    }
  }
  try {
    const first = await query()
    const changes = changesBetween(first.before, first.now, options)
    if (changes.length === 0) return changes
    // Ignore values that already differ between two responses of the same gateway.
    const second = await query()
    const restless = new Set(
      [
        ...changesBetween(first.before, second.before, options),
        ...changesBetween(first.now, second.now, options),
      ].map(({ what }) => what),
    )
    return restless.has('status') ? [] : changes.filter(({ what }) => !restless.has(what))
  } catch (error) {
    return `no response: ${describeError(error)}`
  }
}

function formatName({ host, method, path }: CheckRequest, old: URL): string {
  return `${method} ${old.protocol}//${host ?? old.host}${path}`
}

const RESPONSE_MS_MAX = 10_000
const BODY_BYTES_MAX = 64 * 1024

/** Sends a request to a gateway, and follows no redirect. Rejects if there is no response within 10 seconds. */
function sendCheck(
  gateway: URL,
  { host, method, path, headers }: Pick<CheckRequest, 'host' | 'method' | 'path' | 'headers'>,
): Promise<ObservedResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<ObservedResponse>()
  const hostname = gateway.hostname.replaceAll(/[[\]]/g, '')
  const called = host ?? hostname
  const send = gateway.protocol === 'https:' ? httpsRequest : httpRequest
  const request = send(
    {
      hostname,
      port: gateway.port,
      method,
      path,
      headers: {
        Accept: '*/*',
        'User-Agent': 'raftway-import',
        ...headers,
        Host: host ?? gateway.host,
      },
      agent: false,
      signal: AbortSignal.timeout(RESPONSE_MS_MAX),
      // Gateways choose their certificate by this name.
      ...(isIP(called) === 0 && { servername: called }),
    },
    (response) => {
      const from = response.socket.localAddress ?? ''
      void errorBody(response).then(
        (body) => resolve({ ...extractHead(response), body, from }),
        reject,
      )
    },
  )
  request.on('error', reject)
  request.end()
  return promise
}

function extractHead({
  statusCode = 0,
  headersDistinct,
}: IncomingMessage): Omit<CheckResponse, 'body'> {
  const headers = Object.entries(headersDistinct).map(([name, values = []]) => [name, values])
  return { status: statusCode, headers: Object.fromEntries(headers) as CheckResponse['headers'] }
}

/** Only bodies of errors are compared. Others may be large, or never end. */
async function errorBody(response: IncomingMessage): Promise<string> {
  if ((response.statusCode ?? 0) < 400) {
    response.destroy()
    return ''
  }
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of response as AsyncIterable<Buffer>) {
    pieces.push(piece)
    bytes += piece.length
    if (bytes > BODY_BYTES_MAX) break
  }
  return Buffer.concat(pieces).toString('utf8')
}

/** Headers specific to the connection, the gateway or a single request. */
const OWN = new RegExp(
  [
    '^(?:age|connection|content-length|date|keep-alive|server|transfer-encoding|via|x-powered-by|x-served-by)$',
    '^x-(?:kong|tyk|amz|amzn|envoy|goog|api-umbrella|cache)-?',
    'request-?id|correlation|trace|latency|runtime|(?:response|service)-time|-ray$',
  ].join('|'),
)

/**
 * Compares the responses of the old and the new gateway. Error responses differ between gateways, so only their status is compared,
 * plus their body if `hasErrors`.
 */
export function changesBetween(
  before: CheckResponse,
  now: CheckResponse,
  { hasErrors }: { readonly hasErrors: boolean },
): readonly Change[] {
  if (before.status !== now.status) {
    return [{ what: 'status', before: `${before.status}`, now: `${now.status}` }]
  }
  if (before.status < 400) return changedHeaders(before, now)
  if (!hasErrors || sameShape(before.body, now.body)) return []
  return [{ what: 'body', before: oneLine(before.body), now: oneLine(now.body) }]
}

function changedHeaders(before: CheckResponse, now: CheckResponse): readonly Change[] {
  const names = new Set([...Object.keys(before.headers), ...Object.keys(now.headers)])
  return [...names].toSorted().flatMap((name): readonly Change[] => {
    if (OWN.test(name)) return []
    const [old, own] = [before, now].map(({ headers }) => comparable(name, headers[name]))
    return old === own ? [] : [{ what: name, before: old ?? null, now: own ?? null }]
  })
}

/** List order is ignored. So are cookie values, which are generated per client. */
function comparable(name: string, values: readonly string[] | undefined): string | null {
  if (values === undefined) return null
  if (name === 'set-cookie') {
    return values
      .map((cookie) =>
        cookie.replace(/=[^;]*/, '').replaceAll(/; *(?:expires|max-age)=[^;]*/gi, ''),
      )
      .toSorted()
      .join(', ')
  }
  const isList = name === 'vary' || name === 'allow' || name.startsWith('access-control-')
  if (!isList) return values.join(', ')
  const words = values.flatMap((value) => value.split(',')).map((word) => word.trim())
  // Header and method names are compared without regard to case.
  return words.toSorted().join(', ').toLowerCase()
}

/** Whether two strings are equal, ignoring per-request numbers and ids. */
function sameShape(a: string, b: string): boolean {
  const shape = (text: string): string =>
    text
      .replaceAll(/\b(?=[\w-]*\d)[\w-]{8,}\b/g, '#')
      .replaceAll(/\s+/g, ' ')
      .trim()
  return shape(a) === shape(b)
}

const BODY_CHARS_MAX = 200

function oneLine(body: string): string {
  const text = body.replaceAll(/\s+/g, ' ').trim()
  return text.length > BODY_CHARS_MAX ? `${text.slice(0, BODY_CHARS_MAX)}…` : text
}
