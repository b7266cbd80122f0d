import { lazy } from '#shared/base/lazy.ts'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Request } from 'express'
import type { KindSpec } from '#shared/registry/kind-spec.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import { kindSpecs } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { tenantOf } from '../../access/caller.ts'
import { isIdentified } from '../authenticator.ts'
import type { IncomingBody } from './body-budget.ts'
import type { BodySyntax } from './body-syntax.ts'
import type { ApiContext } from '../context.ts'
import { API_CALL_BODY_BYTES_MAX, API_LINGER_MS_MAX } from '../bounds.ts'

const NOTHING: RawBody = {
  bytes: Buffer.alloc(0),
  syntax: 'json',
  tenant: '',
  [Symbol.dispose]() {},
}
/** Calls that write many definitions at once. */
const CALLS_WITH_LONG_BODIES = new Set(['/v1/config', '/v1/transactions'])
/** The collections of kinds with their own size limit. */
const largeKinds = lazy(() =>
  Object.values<KindSpec>(kindSpecs()).flatMap(({ plural, bytesMax }) =>
    bytesMax === undefined ? [] : `/v1/${plural}/`,
  ),
)

/** Callers that are not authenticated may send this much, and only JSON. */
const ANONYMOUS_BODY_BYTES_MAX = 1024

/** The body of a request before parsing. It counts against the body budget until it is disposed. */
type RawBody = Disposable & {
  readonly bytes: Buffer
  readonly syntax: BodySyntax
  readonly tenant: string
}

/**
 * Reads the body of an admitted request. Rejects with:
 *
 * - UNSUPPORTED_MEDIA_TYPE
 * - BODY_TOO_LARGE: before reading if Content-Length is too large, otherwise as soon as the limit is exceeded
 * - MALFORMED_BODY: the client has disconnected
 * - OVERLOADED: there is no memory left
 * - REQUEST_TIMEOUT: the body arrives too slowly
 */
export async function readBody(api: ApiContext, request: Request): Promise<RawBody> {
  const isAnonymous = !isIdentified(api.authenticator.admitted(request))
  const bytesMax = isAnonymous ? ANONYMOUS_BODY_BYTES_MAX : bodyBytesMax(api, request.path)
  const length = request.headers['content-length']
  if (Number(length ?? 0) > bytesMax) throw tooLarge(bytesMax)
  if (!hasBody(request)) return NOTHING
  const syntax = detectSyntax(request)
  if (isAnonymous && syntax !== 'json')
    throw new RaftwayError('UNSUPPORTED_MEDIA_TYPE', 'This endpoint accepts only application/json.')
  return {
    ...(await readBytes(api, request, bytesMax)),
    syntax,
    tenant: tenantOf(api.authenticator.admitted(request).caller),
  }
}

/** Like `readBody`, for a body that is neither JSON nor YAML. */
export async function readBytes(
  api: ApiContext,
  request: Request,
  bytesMax: number,
): Promise<Omit<RawBody, 'syntax' | 'tenant'>> {
  if (Number(request.headers['content-length'] ?? 0) > bytesMax) throw tooLarge(bytesMax)
  if (!hasBody(request)) return NOTHING
  const length = request.headers['content-length']
  const isLocal = api.authenticator.admitted(request).caller.via === 'local'
  const room = isLocal ? api.bodies.local : api.bodies.known
  const body = room.open(length === undefined ? null : Number(length))
  collect(request, body, bytesMax)
  try {
    const bytes = await body.whole
    // Bodies that end at the same moment are handled one after another.
    await yieldToEventLoop()
    return { bytes, [Symbol.dispose]: () => body.release() }
  } catch (error) {
    body.release()
    throw error
  }
}

/** Returns the largest body that an authenticated caller may send to a path. */
export function bodyBytesMax({ bounds }: ApiContext, path: string): number {
  if (CALLS_WITH_LONG_BODIES.has(path)) return bounds.bodyBytesMax
  if (largeKinds().some((collection) => path.startsWith(collection))) return bounds.bodyBytesMax
  return Math.min(bounds.bodyBytesMax, API_CALL_BODY_BYTES_MAX)
}

/**
 * Sends a refusal while the client is still sending, and closes the connection a little later. Discards the data that arrives in the
 * meantime. Closing immediately would reset the connection, and the client might never see the refusal.
 */
export function lingerAfterRefusal(
  request: IncomingMessage,
  response: ServerResponse,
  text: string,
): void {
  response.setHeader('Connection', 'close')
  response.write(text)
  const end = (): void => {
    clearTimeout(timer)
    response.end()
  }
  const timer = setTimeout(end, API_LINGER_MS_MAX)
  request.once('end', end)
  request.once('close', end)
  request.resume()
}

function hasBody(request: Pick<IncomingMessage, 'headers'>): boolean {
  const { headers } = request
  return headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0'
}

function detectSyntax(request: Pick<IncomingMessage, 'headers'>): BodySyntax {
  const coding = request.headers['content-encoding']
  if (coding !== undefined && coding !== 'identity') {
    throw new RaftwayError('UNSUPPORTED_MEDIA_TYPE', `Content-Encoding ${coding} is not supported.`)
  }
  const given = request.headers['content-type']
  if (given === undefined || given === 'application/json') return 'json'
  const [type = '', ...parameters] = given.toLowerCase().split(';')
  const isText = parameters.every((parameter) => {
    const [name, value] = parameter.trim().split('=')
    return name !== 'charset' || value === 'utf-8' || value === '"utf-8"' || value === 'utf8'
  })
  if (isText && /^application\/([a-z0-9.-]+\+)?json *$/.test(type)) return 'json'
  if (isText && /^(application|text)\/([a-z0-9.-]+\+|x-)?yaml *$/.test(type)) return 'yaml'
  const detail = `Content-Type ${given} is not supported; send application/json or application/yaml in UTF-8.`
  throw new RaftwayError('UNSUPPORTED_MEDIA_TYPE', detail)
}

function collect(request: Request, body: IncomingBody, bytesMax: number): void {
  let bytes = 0
  const onReadable = (): void => {
    for (;;) {
      const piece = request.read() as Buffer | null
      if (piece === null) return
      bytes += piece.length
      if (bytes > bytesMax) body.fail(tooLarge(bytesMax))
      else body.add(piece)
    }
  }
  const onGone = (cause?: unknown): void => {
    body.fail(
      new RaftwayError('MALFORMED_BODY', 'The connection closed before the end of the body.', {
        cause,
      }),
    )
  }
  request.on('readable', onReadable)
  request.once('end', () => body.end())
  request.once('error', onGone)
  request.once('close', onGone)
  if (request.destroyed) onGone()
  // Discards the rest of a dropped body.
  body.whole.catch(() => request.off('readable', onReadable).resume())
  // The client waits for permission to send its body (RFC 9110 10.1.1).
  if (request.headers.expect !== undefined) request.res?.writeContinue()
}

function tooLarge(bytesMax: number): RaftwayError {
  const detail = `The body must not exceed ${bytesMax} bytes.`
  return new RaftwayError('BODY_TOO_LARGE', detail, { extra: { bytesMax } })
}
