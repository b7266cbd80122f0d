import { expect, test } from 'vitest'
import { HostCache } from '#gateway/downstream/host-cache.ts'
import { isRefusal, readTarget, type Scheme } from '#gateway/downstream/request-target.ts'
import { readHost } from '#gateway/http/host.ts'
import type { RequestTarget } from '#gateway/http/exchange.ts'
import { hasDotSegment } from '#gateway/request/dot-segments.ts'
import type { Refusal } from '#gateway/http/http1/head-bounds.ts'

const PEER = '192.0.2.1'

/** The first target of a connection. */
function readFirst(
  line: { readonly target: string; readonly host: string | null },
  scheme: Scheme,
): RequestTarget | Refusal {
  return readTarget(line, scheme, new HostCache(PEER))
}

test.each([
  ['/', 'example.com', { authority: 'example.com', host: 'example.com', path: '/', query: '' }],
  [
    '/a/b?c=d?e',
    'EXAMPLE.com:8080',
    { authority: 'EXAMPLE.com:8080', host: 'example.com', path: '/a/b', query: 'c=d?e' },
  ],
  ['/a?', '[::1]:80', { authority: '[::1]:80', host: '::1', path: '/a', query: '' }],
  ['//a//b', '', { authority: '', host: '', path: '//a//b', query: '' }],
  ['/a%2Fb', 'x', { authority: 'x', host: 'x', path: '/a%2Fb', query: '' }],
  ['/.well-known/x', 'x', { authority: 'x', host: 'x', path: '/.well-known/x', query: '' }],
  ['/a..b/...', 'x', { authority: 'x', host: 'x', path: '/a..b/...', query: '' }],
  ['/a?b=/../c', 'x', { authority: 'x', host: 'x', path: '/a', query: 'b=/../c' }],
  [
    'http://Other.org/p?q',
    'other.ORG',
    { authority: 'Other.org', host: 'other.org', path: '/p', query: 'q' },
  ],
  [
    'HTTP://other.org:81',
    'other.org:81',
    { authority: 'other.org:81', host: 'other.org', path: '/', query: '' },
  ],
  [
    'http://other.org?q',
    'other.org:80',
    { authority: 'other.org', host: 'other.org', path: '/', query: 'q' },
  ],
])('%s with Host %j is parsed', (target, host, expected) => {
  const hasQuery = target.includes('?')
  expect(readFirst({ target, host }, 'http')).toEqual({ ...expected, hasQuery })
})

test.each([
  ['a fragment', '/a#b', 'x'],
  ['another scheme', 'ftp://x/b', 'x'],
  ['an absolute target with another host than the field', 'http://a/b', 'x'],
  ['one with another port', 'http://x:81/b', 'x'],
  ['one with the default port of the other scheme', 'http://x:443/b', 'x'],
  ['one beside an empty Host', 'http://x/b', ''],
  ['no path at all', 'a', 'x'],
  ['an absolute target without a host', 'http:///a', 'x'],
  ['a target with credentials', 'http://u:p@h/a', 'x'],
  ['a host with a space', '/', 'a b'],
  ['a host with a path', '/', 'a/b'],
  ['a host with credentials', '/', 'u@h'],
  ['two hosts in one', '/', 'a,b'],
  ['a port that is none', '/', 'a:b'],
])('%s is refused', (_what, target, host) => {
  const read = readFirst({ target, host }, 'any')
  expect(isRefusal(read) && read.code).toBe('BAD_REQUEST')
})

test('a host is lower case, without brackets and port', () => {
  expect(readHost('A.B:1')).toBe('a.b')
  expect(readHost('[2001:DB8::1]')).toBe('2001:db8::1')
  expect(readHost('a:')).toBe('a')
  expect(readHost('a:123456')).toBe(null)
})

test.each([
  ['http://x/', 'http', true],
  ['https://x/', 'http', false],
  ['http://x/', 'https', false],
  ['https://x/', 'https', true],
  ['https://x:443/', 'any', true],
] as const)('%s on a connection of %s', (target, scheme, isTaken) => {
  const read = readFirst({ target, host: 'x' }, scheme)
  expect(isRefusal(read) ? read.code : null).toBe(isTaken ? null : 'MISDIRECTED_REQUEST')
})

test('HTTP/1.0 may name its host only in the target', () => {
  const read = readFirst({ target: 'http://x/a', host: null }, 'http')
  expect(read).toMatchObject({ host: 'x', path: '/a' })
})

test('the host of an earlier request on a connection is never mistaken for the current one', () => {
  const cache = new HostCache(PEER)
  const hostOf = (host: string): string => {
    const read = readTarget({ target: '/', host }, 'http', cache)
    return isRefusal(read) ? read.code : `${read.authority} is ${read.host}`
  }
  const hosts = ['A.b:80', 'A.b:80', 'a,b', 'a,b', '', 'a.b', 'A.b:80']
  expect(hosts.map(hostOf)).toEqual([
    'A.b:80 is a.b',
    'A.b:80 is a.b',
    'BAD_REQUEST',
    'BAD_REQUEST',
    ' is ',
    'a.b is a.b',
    'A.b:80 is a.b',
  ])
})

test('a target receives the host and the scheme of each request', () => {
  const cache = new HostCache(PEER)
  const linesOf = (host: string, isTls: boolean): string => {
    readTarget({ target: '/', host }, 'any', cache)
    const lines = cache.forwardedLines('192.0.2.9', isTls, isTls ? 443 : 8080)
    return lines.replaceAll('\r\n', '|').replaceAll('X-Forwarded-', '')
  }
  const lines = [linesOf('a', false), linesOf('a', true), linesOf('b', true), linesOf('b', true)]
  expect(lines).toEqual([
    '192.0.2.1|X-Real-IP: 192.0.2.9|Proto: http|Host: a|Port: 8080|',
    '192.0.2.1|X-Real-IP: 192.0.2.9|Proto: https|Host: a|Port: 443|',
    '192.0.2.1|X-Real-IP: 192.0.2.9|Proto: https|Host: b|Port: 443|',
    '192.0.2.1|X-Real-IP: 192.0.2.9|Proto: https|Host: b|Port: 443|',
  ])
})

test.each([
  ['a dot segment', '/a/../b'],
  ['a dot segment at the end', '/a/..'],
  ['a single dot', '/./a'],
  ['an encoded dot', '/a/%2e%2E/b'],
  ['half encoded dots', '/a/.%2e/b'],
  ['dots before an encoded slash', '/a/..%2Fb'],
  ['dots between backslashes', '/a\\..\\b'],
  ['dots before a parameter', '/a/..;x/b'],
])('%s is detected, and the decision is left to the route', (_what, path) => {
  expect(hasDotSegment(path)).toBe(true)
})
