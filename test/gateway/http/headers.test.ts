import { expect, test } from 'vitest'
import {
  encodeHeaderValue,
  fromReceivedLines,
  HttpHeaders,
  NO_HEADERS,
} from '#gateway/http/headers.ts'
import { reply, withHeaders } from '#gateway/http/reply.ts'

const PAIRS: [string, string][] = [
  ['X-B', '1'],
  ['Set-Cookie', 'a=1'],
  ['x-a', ' 2\t'],
  ['x-b', 'voil\xc3\xa0'],
  ['set-cookie', 'b=2'],
]

test('headers read and iterate like the standard class, also after edits', () => {
  const [ours, standard] = [new HttpHeaders(PAIRS), new Headers(PAIRS)]
  const edits: ((headers: HttpHeaders | Headers) => void)[] = [
    () => {},
    (headers) => headers.append('X-A', '3'),
    (headers) => headers.set('X-b', ''),
    (headers) => headers.delete('SET-COOKIE'),
  ]
  for (const edit of edits) {
    edit(ours)
    edit(standard)
    expect([...ours]).toEqual([...standard])
    expect([...ours.keys(), ...ours.values()]).toEqual([...standard.keys(), ...standard.values()])
    expect(ours.getSetCookie()).toEqual(standard.getSetCookie())
    for (const name of ['X-A', 'x-b', 'x-none']) expect(ours.get(name)).toBe(standard.get(name))
  }
})

test.each([
  ['X A', '1', /not a valid header name/],
  ['X-A', '1\r\nX-B: 2', /encodeHeaderValue/],
  ['X-A', '\0', /encodeHeaderValue/],
  ['X-A', '€', /encodeHeaderValue/],
  ['Host', 'a', /hostHeader/],
  ['content-length', '1', /derives it/],
])('the header %j with the value %j is refused with a remedy', (name, value, remedy) => {
  const headers = new HttpHeaders({ 'X-A': 'kept' })
  expect(() => headers.set(name, value)).toThrow(remedy)
  expect(() => headers.append(name, value)).toThrow(TypeError)
  expect(() => reply({ headers: { [name]: value } })).toThrow(remedy)
  expect(headers.rawEntries()).toEqual([['X-A', 'kept']])
})

test('any text can be encoded as a value', () => {
  expect(new HttpHeaders({ 'X-A': encodeHeaderValue('€\r\n1') }).get('x-a')).toBe('\xe2\x82\xac  1')
})

test('only serialized headers can be restored', () => {
  const headers = new HttpHeaders(PAIRS)
  expect(HttpHeaders.deserialize(headers.serialize()).rawEntries()).toEqual(headers.rawEntries())
  expect(() => HttpHeaders.deserialize('X-A: 1\r\n\r\nbody')).toThrow(TypeError)
})

test('a reply is shared by requests, so its headers cannot be changed', () => {
  const shared = reply({ headers: { Vary: 'A' } })
  expect(withHeaders(shared, { Vary: 'B' }).headers.get('vary')).toBe('A, B')
  expect(shared.headers.get('vary')).toBe('A')
  for (const headers of [shared.headers, NO_HEADERS])
    expect(() => (headers as HttpHeaders).append('Vary', 'C')).toThrow(/read-only/)
})

test('a copy of received headers omits those that frame their message', () => {
  const received = fromReceivedLines('Content-Length: 9\r\nX-A: 1\r\nConnection: close\r\n')
  expect(received.get('content-length')).toBe('9')
  for (const copy of [
    new HttpHeaders(received),
    reply({ headers: received.omit(['x-b']) }).headers,
  ])
    expect(copy.rawNames()).toEqual(['X-A'])
})
