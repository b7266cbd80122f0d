import type { IncomingHttpHeaders } from 'node:http'
import { isDeepStrictEqual } from 'node:util'
import { getOwnMember, isObject, tryParseJson } from '#shared/text/json.ts'
import { toAddress, toLatin1, type ReceivedRequest } from './stand-ins.ts'
import type { StandInReply, TestCase } from './suite.ts'
import type { Observation } from './test-gateway.ts'

/** An expectation that was not met. */
export type Difference = {
  /** Its dotted path in the case: `response.headers.location`. */
  readonly path: string
  /** Null: the header or member is absent. */
  readonly expected: unknown
  readonly actual: unknown
}

/** Compares the fields that a case states with what happened. */
export function compare(testCase: TestCase, observation: Observation): readonly Difference[] {
  return [...compareResponse(testCase, observation), ...compareTarget(testCase, observation)]
}

function compareResponse(
  { response: expected }: TestCase,
  { response, records }: Observation,
): readonly Difference[] {
  if (response.type === 'failure')
    return [{ path: 'response', expected: 'a complete response', actual: response.reason }]
  return [
    ...compareValue('response.status', expected.status, response.status),
    ...compareValue(
      'response.code',
      expected.code,
      records.findLast(({ code }) => code !== null)?.code ?? null,
    ),
    ...compareMessage('response', expected, response),
  ]
}

function compareTarget(
  { target }: TestCase,
  { received: all, isForwarded, records }: Observation,
): readonly Difference[] {
  if (target === undefined) return []
  // A call of a plugin counts only for a case that names its target.
  const received = isForwarded || (target !== 'none' && target.name !== undefined) ? all : []
  const reached = [...new Set(received.map(({ name }) => name))].join(', ') || 'none'
  if (target === 'none')
    return received.length === 0 ? [] : [{ path: 'target', expected: 'none', actual: reached }]
  // The first record with a target is that of the last API on the way. A mirror receives the request too.
  const record = records.find((each) => each.target !== null && /^(https?|unix):/.test(each.target))
  const address = record?.target ? toAddress(record.target) : null
  const { name } = target
  const request =
    name === undefined
      ? (received.findLast((each) => each.address === address) ?? received.at(-1))
      : received.findLast((each) => hasName(each, name))
  if (request === undefined)
    return [
      {
        path: name === undefined ? 'target' : 'target.name',
        expected: name ?? 'a request',
        actual: reached,
      },
    ]
  const upstream = /^\w+\/([^/]+)/.exec(record?.upstream ?? '')?.[1] ?? null
  return [
    ...compareValue('target.upstream', target.upstream, upstream),
    ...compareValue('target.method', target.method, request.method),
    ...compareValue('target.url', target.url, Buffer.from(request.url, 'latin1').toString()),
    ...compareMessage('target', target, request),
  ]
}

function hasName({ name, address }: ReceivedRequest, wanted: string): boolean {
  return [name, address, address.replace(/:\d+$/, '')].includes(wanted)
}

function compareMessage(
  path: string,
  expected: Pick<StandInReply, 'headers'> & { readonly body?: StandInReply['body'] | undefined },
  actual: { readonly headers: IncomingHttpHeaders; readonly body: string },
): readonly Difference[] {
  const ofHeaders = Object.entries(expected.headers).flatMap(([name, value]) => {
    const lines = [actual.headers[name] ?? []].flat()
    if (value !== null && lines.includes(toLatin1(value))) return []
    const joined = lines.length === 0 ? null : Buffer.from(lines.join(', '), 'latin1').toString()
    return compareValue(`${path}.headers.${name}`, value, joined)
  })
  const { body } = expected
  const ofBody =
    typeof body === 'object'
      ? compareJson(`${path}.body`, body, tryParseJson(actual.body) ?? actual.body)
      : compareValue(`${path}.body`, body, actual.body)
  return [...ofHeaders, ...ofBody]
}

/** Objects may have further members, and null matches a missing one. Lists must have the same length. */
function compareJson(path: string, expected: unknown, actual: unknown): readonly Difference[] {
  const areLists =
    Array.isArray(expected) && Array.isArray(actual) && expected.length === actual.length
  if (!areLists && !(isObject(expected) && isObject(actual)))
    return compareValue(path, expected, actual ?? null)
  return Object.entries(expected).flatMap(([name, member]) =>
    compareJson(`${path}.${name}`, member, getOwnMember(actual, name)),
  )
}

function compareValue(path: string, expected: unknown, actual: unknown): readonly Difference[] {
  return expected === undefined || isDeepStrictEqual(expected, actual)
    ? []
    : [{ path, expected, actual }]
}
