import type { z } from 'zod'
import { check } from '../../../shared/definitions/issues.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import type { GatewayReport } from '../../../shared/protocols/watch-protocol.ts'
import type { Need } from '../../access/rights.ts'
import { withBody } from '../bodies/body.ts'
import { parseBody } from '../bodies/body-syntax.ts'
import { pathName, type RequestLine } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { ApiRequest } from '../exchange.ts'
import { Query } from '../bodies/query.ts'
import { HOST_CHARS_MAX } from '../../../shared/limits.ts'

/** The right that a gateway needs for its own reporting calls. */
export function reporting(request: RequestLine): Need {
  return { right: 'report', gateway: pathName(request) }
}

/** Reads the report and the name of a gateway from its call. Throws INVALID_REQUEST. */
export async function readReport<T>(
  api: ApiContext,
  request: ApiRequest,
  schema: z.ZodType<T>,
): Promise<{ readonly gateway: string; readonly report: T }> {
  const gateway = checkReporter(request)
  const body = await withBody(api, request, ({ bytes, syntax }) => parseBody(bytes, syntax))
  return { gateway, report: parseReport(schema, body) }
}

/**
 * Returns the gateway name in the path of a report. Throws INVALID_REQUEST if the name is invalid, or if there is a
 * query.
 */
export function checkReporter(request: ApiRequest): string {
  const gateway = pathName(request)
  const query = new Query(request.url, [])
  checkGatewayName(query, 'name', gateway)
  query.finish()
  return gateway
}

/** Throws INVALID_REQUEST with all issues. */
export function parseReport<T>(schema: z.ZodType<T>, body: unknown): T {
  const checked = check(schema, body)
  if (checked.ok) return checked.value
  const { issues } = checked
  throw new RaftwayError('INVALID_REQUEST', 'The report is not valid.', { issues })
}

/** Names the machine of a gateway that listens on all of its addresses. */
export function reachable(report: GatewayReport, remote: string | undefined): GatewayReport {
  const port = /^(?:0\.0\.0\.0|\[::\])(:\d+)$/.exec(report.http ?? '')?.[1]
  if (port === undefined || remote === undefined) return report
  const host = remote.replace(/^::ffff:/, '')
  return { ...report, http: (host.includes(':') ? `[${host}]` : host) + port }
}

const NAME = /^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/

/**
 * Adds an issue if `name` is not a valid gateway name. By default it is a host name, so more characters are allowed
 * than for definitions.
 */
export function checkGatewayName(query: Query, path: string, name: string): void {
  if (name.length <= HOST_CHARS_MAX && NAME.test(name)) return
  query.issue(path, `must be 1 to ${HOST_CHARS_MAX} letters, digits, ".", "_" and "-"`)
}
