/** Goal: a Secret is sent only to its listed hosts, however a URL is written. */
import { expect, test } from 'vitest'
import {
  maySendTo,
  parseSecretHost,
  toSecretHost,
} from '#shared/definitions/secrets/secret-hosts.ts'

test.each([
  ['id.example.com', 'https://id.example.com/introspect?x=1'],
  ['ID.Example.com.', 'https://id.example.com'],
  ['id.example.com', 'https://ID.EXAMPLE.COM./introspect'],
  ['id.example.com:443', 'https://id.example.com'],
  ['id.example.com', 'https://user:password@id.example.com/'],
  ['*.example.com', 'https://a.b.example.com'],
  ['http://id.example.com', 'http://id.example.com:80/'],
  ['http://127.0.0.1:9000', 'http://0x7f.1:9000/'],
  ['[2001:DB8::0:1]:8443', 'https://[2001:db8::1]:8443/'],
  ['xn--bcher-kva.example', 'https://bücher.example/'],
])('%s allows %s', (host, url) => {
  expect(maySendTo(['other.test', host], url)).toBe(true)
  expect(maySendTo([toSecretHost(url)], url)).toBe(true)
})

test.each([
  ['id.example.com', 'https://id.example.com@evil.test/'],
  ['id.example.com', 'https://evil.test/#id.example.com'],
  ['id.example.com', 'https://evil.test\\@id.example.com/'],
  ['id.example.com', 'https://id.example.com.evil.test/'],
  ['id.example.com', 'https://notid.example.com/'],
  ['id.example.com', 'https://a.id.example.com/'],
  ['id.example.com', 'http://id.example.com/'],
  ['id.example.com', 'https://id.example.com:8443/'],
  ['http://id.example.com', 'https://id.example.com/'],
  ['*.example.com', 'https://example.com/'],
  ['*.example.com', 'https://evilexample.com/'],
  ['id.example.com', 'no url'],
])('%s does not allow %s', (host, url) => {
  expect(maySendTo([host], url)).toBe(false)
  expect(maySendTo([], url)).toBe(false)
  expect(maySendTo(undefined, url)).toBe(true)
})

test.each([
  '',
  '*',
  '.example.com',
  'a b',
  'a@b',
  'a/b',
  'a:99999',
  '*.0.0.1',
  '*.[::1]',
  'ftp://a',
  'a..b',
])('%j is not a host', (text) => expect(parseSecretHost(text)).toBeNull())
