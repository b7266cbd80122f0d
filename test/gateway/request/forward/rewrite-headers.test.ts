import { expect, test } from 'vitest'
import type { HttpExchange } from '#gateway/http/exchange.ts'
import type { Fields } from '#gateway/http/http1/fields.ts'
import { HeadReader } from '#gateway/http/http1/head-reader.ts'
import { ResponseHead, type ResponseFault } from '#gateway/http/response-head.ts'
import { HostCache } from '#gateway/downstream/host-cache.ts'
import { RequestIds } from '#gateway/request/request-id.ts'
import { removeNamedByConnection } from '#gateway/http/hop-by-hop.ts'
import { rewriteRequest } from '#gateway/request/forward/rewrite-request.ts'
import { rewriteResponse, rewriteUpgrade } from '#gateway/request/forward/rewrite-response.ts'

const MOMENT = 'Tue, 15 Nov 1994 08:12:31 GMT'
const httpDate = (): string => MOMENT

/** Builds fields from a list of name, value, name, value …, as a parsed head provides them. */
function fieldsOf(list: readonly string[]): Fields {
  const head = new ResponseHead()
  let text = 'HTTP/1.1 200 OK\r\n'
  for (let at = 0; at < list.length; at += 2) text += `${list[at]}: ${list[at + 1]}\r\n`
  const bytes = Buffer.from(`${text}\r\n`, 'latin1')
  expect(new HeadReader<ResponseFault>(head).read(bytes, 0, bytes.length)).toBe(bytes.length)
  return head.fields
}

/** Converts field lines to a list of name, value, name, value …. */
function listOf(lines: string): string[] {
  return lines
    .split('\r\n')
    .slice(0, -1)
    .flatMap((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()])
}

function exchangeOf(headers: readonly string[]): HttpExchange {
  const cache = new HostCache('192.0.2.7')
  cache.read('api.example.com:8080')
  const forwardedLines = cache.forwardedLines('192.0.2.7', false, 8080)
  return { fields: fieldsOf(headers), forwardedLines } as unknown as HttpExchange
}

function rewritten(headers: readonly string[]): Record<string, string[]> {
  const exchange = exchangeOf(headers)
  removeNamedByConnection(exchange.fields)
  return grouped(listOf(rewriteRequest(exchange, new RequestIds(), null).lines))
}

function answered(headers: readonly string[]): string[] {
  return listOf(rewriteResponse(fieldsOf(headers), httpDate))
}

function grouped(list: readonly string[]): Record<string, string[]> {
  const fields: Record<string, string[]> = {}
  for (let at = 0; at < list.length; at += 2) {
    const name = list[at]!.toLowerCase()
    fields[name] = [...(fields[name] ?? []), list[at + 1]!]
  }
  return fields
}

test('a target gets the client address and the proxies in between', () => {
  const fields = rewritten(['Host', 'api.example.com:8080', 'Accept', '*/*'])
  expect(fields).toEqual({
    accept: ['*/*'],
    'x-forwarded-for': ['192.0.2.7'],
    'x-forwarded-proto': ['http'],
    'x-real-ip': ['192.0.2.7'],
    'x-forwarded-host': ['api.example.com:8080'],
    'x-forwarded-port': ['8080'],
    'x-request-id': [expect.stringMatching(/^[0-9a-f]{18}-1$/)],
    via: ['1.1 raftway'],
  })
})

test('X-Forwarded-For and Via are extended, the other forwarded headers replaced', () => {
  const fields = rewritten([
    'X-Forwarded-For',
    '198.51.100.1',
    'x-forwarded-for',
    '198.51.100.2',
    'X-Forwarded-Proto',
    'https',
    'X-Forwarded-Host',
    'evil',
    'X-Forwarded-Port',
    '1',
    'Via',
    '1.0 a',
    'via',
    '1.1 b',
  ])
  expect(fields['x-forwarded-for']).toEqual(['198.51.100.1, 198.51.100.2, 192.0.2.7'])
  expect(fields['via']).toEqual(['1.0 a, 1.1 b, 1.1 raftway'])
  expect(fields['x-forwarded-proto']).toEqual(['http'])
  expect(fields['x-forwarded-host']).toEqual(['api.example.com:8080'])
  expect(fields['x-forwarded-port']).toEqual(['8080'])
})

test.each([
  ['a valid id', ['X-Request-Id', 'abc-123'], 'abc-123'],
  ['128 characters', ['x-request-id', 'a'.repeat(128)], 'a'.repeat(128)],
])('%s of a client is kept', (_what, headers, expected) => {
  expect(rewritten(headers)['x-request-id']).toEqual([expected])
})

test.each([
  ['129 characters', ['X-Request-Id', 'a'.repeat(129)]],
  ['a space', ['X-Request-Id', 'a b']],
  ['nothing', ['X-Request-Id', '']],
  ['two of them', ['X-Request-Id', 'a', 'X-Request-Id', 'b']],
])('an id with %s is replaced', (_what, headers) => {
  expect(rewritten(headers)['x-request-id']).toEqual([expect.stringMatching(/^[0-9a-f]{18}-1$/)])
})

test('hop-by-hop headers never reach a target', () => {
  const fields = rewritten([
    'Connection',
    'keep-alive, X-Secret',
    'connection',
    'X-Other',
    'Keep-Alive',
    'timeout=5',
    'Proxy-Connection',
    'keep-alive',
    'Proxy-Authorization',
    'Basic x',
    'Proxy-Authenticate',
    'Basic',
    'TE',
    'trailers',
    'Trailer',
    'Expires',
    'Upgrade',
    'h2c',
    'X-Secret',
    '1',
    'x-other',
    '2',
    'X-Kept',
    '3',
    'Expect',
    '100-continue',
    'Content-Length',
    '5',
  ])
  expect(Object.keys(fields).toSorted()).toEqual([
    'trailer',
    'via',
    'x-forwarded-for',
    'x-forwarded-host',
    'x-forwarded-port',
    'x-forwarded-proto',
    'x-kept',
    'x-real-ip',
    'x-request-id',
  ])
})

test('Transfer-Encoding of the client never reaches a target', () => {
  const fields = rewritten(['Transfer-Encoding', 'chunked', 'X-Kept', '3'])
  expect(Object.keys(fields)).not.toContain('transfer-encoding')
  expect(fields['x-kept']).toEqual(['3'])
})

test('Connection cannot remove the headers that the gateway adds', () => {
  const fields = rewritten([
    'Connection',
    'X-Forwarded-For, Via, X-Request-Id',
    'X-Request-Id',
    'mine',
  ])
  expect(fields['x-forwarded-for']).toEqual(['192.0.2.7'])
  expect(fields['via']).toEqual(['1.1 raftway'])
  expect(fields['x-request-id']).toHaveLength(1)
})

test('headers that plugins drop do not reach the target, also those that the gateway adds', () => {
  const given = [
    'a',
    '1',
    'X-Api-Key',
    'k',
    'Via',
    '1.0 x',
    'x-api-key',
    'l',
    'X-Api',
    '2',
    'Date',
    'd',
  ]
  const linesWithout = (...dropped: string[]): string[] =>
    listOf(rewriteRequest(exchangeOf(given), new RequestIds(), dropped).lines)
  expect(linesWithout('x-api-key', 'date').slice(0, 5)).toEqual([
    'a',
    '1',
    'X-Api',
    '2',
    'X-Forwarded-For',
  ])
  expect(linesWithout('a', 'x-forwarded-for')).not.toContain('X-Forwarded-For')
  expect(linesWithout('b')).toContain('X-Api-Key')
})

test('headers keep their order, case and repetitions both ways', () => {
  const exchange = exchangeOf(['B', '1', 'a', '2', 'B', '3'])
  const { lines } = rewriteRequest(exchange, new RequestIds(), null)
  expect(listOf(lines).slice(0, 6)).toEqual(['B', '1', 'a', '2', 'B', '3'])
  const answer = answered(['Set-Cookie', 'a', 'Date', 'x', 'X', '1', 'Set-Cookie', 'b'])
  expect(answer).toEqual([
    'Set-Cookie',
    'a',
    'Date',
    'x',
    'X',
    '1',
    'Set-Cookie',
    'b',
    'Via',
    '1.1 raftway',
  ])
})

test('hop-by-hop headers of the target never reach the client', () => {
  const fields = grouped(
    answered([
      'Connection',
      'close, X-Internal',
      'X-Internal',
      '1',
      'Keep-Alive',
      'timeout=5',
      'Upgrade',
      'h2c',
      'Proxy-Authenticate',
      'Basic',
      'Trailer',
      'X',
      'Via',
      '1.1 inner',
      'Content-Type',
      'text/plain',
    ]),
  )
  expect(fields).toEqual({
    'content-type': ['text/plain'],
    date: [MOMENT],
    trailer: ['X'],
    via: ['1.1 inner, 1.1 raftway'],
  })
})

test('Connection cannot change the framing of a response', () => {
  const own = ['Date', MOMENT, 'Via', '1.1 raftway']
  expect(answered(['Transfer-Encoding', 'chunked'])).toEqual(own)
  expect(answered(['Content-Length', '5'])).toEqual(own)
  expect(answered(['Connection', 'Content-Length, Via, Date', 'Content-Length', '5'])).toEqual(own)
})

test('the Date of the target is kept', () => {
  expect(answered(['dAtE', 'today'])).toEqual(['dAtE', 'today', 'Via', '1.1 raftway'])
})

test('a 101 names the new protocol', () => {
  const fields = fieldsOf(['Upgrade', 'websocket', 'Connection', 'Upgrade', 'X', '1'])
  expect(listOf(rewriteUpgrade(fields, 'echo', httpDate))).toEqual([
    'X',
    '1',
    'Date',
    MOMENT,
    'Via',
    '1.1 raftway',
    'Connection',
    'Upgrade',
    'Upgrade',
    'websocket',
  ])
})

test('a 101 without a protocol gets the requested one', () => {
  const lines = rewriteUpgrade(fieldsOf(['X', '1']), 'websocket', httpDate)
  expect(lines.endsWith('Connection: Upgrade\r\nUpgrade: websocket\r\n')).toBe(true)
})
