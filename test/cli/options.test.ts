import { expect, test } from 'vitest'
import { readControlUrls } from '#cli/contexts/context-file.ts'
import { readHostPort } from '#cli/start/option-values.ts'
import { nameOfHost, hostPortText, mustBe } from '#shared/process/options.ts'
import { shellWords } from '#cli/dev/words.ts'
import { nameSchema } from '#shared/schemas/common.ts'

test.for([
  ['127.0.0.1:7400', { host: '127.0.0.1', port: 7400 }],
  ['localhost:0', { host: 'localhost', port: 0 }],
  ['[::1]:65535', { host: '::1', port: 65_535 }],
] as const)('%s round-trips as an address', ([text, expected]) => {
  const address = readHostPort('--api', text)
  expect(address).toEqual(expected)
  expect(hostPortText(address)).toBe(text)
})

test.for(['7400', ':7400', 'h:', 'h:70000', 'h:-1', '::1:7400', 'http://h:1', 'a b:1', 'h:1/x'])(
  '%s is not an address',
  (text) => {
    expect(() => readHostPort('--api', text)).toThrow(/--api must be HOST:PORT/)
  },
)

test('control URLs are split, trimmed, completed and reduced to their origin', () => {
  expect(readControlUrls('http://a:1/, b:2 ,https://c')).toEqual([
    'http://a:1',
    'http://b:2',
    'https://c',
  ])
})

test.for(['', ' , ', 'ftp://a', 'http://a/path', 'http://a?x=1', 'http://'])(
  '%j does not specify a control plane',
  (bad) => {
    expect(() => readControlUrls(bad)).toThrow(/--control/)
  },
)

test('an error about an option does not repeat the password in a URL', () => {
  const url = 'ftp://ada:p@ss@h/a@b'
  expect(mustBe('a port', () => null)(url)).toEqual({ reason: 'must be a port: ftp://***@h/a@b' })
  expect(() => readControlUrls(url)).toThrow('not "ftp://***@h/a@b"')
  expect(mustBe('x://[USER@]HOST', () => null)('')).toEqual({ reason: 'must be x://[USER@]HOST: ' })
})

test('the host name is a valid node name', () => {
  expect(nameSchema.safeParse(nameOfHost()).success).toBe(true)
})

test('shell arguments are quoted where necessary', () => {
  expect(shellWords(['curl', '-H', 'Host: a', "it's", 'a=b,c:1/@'])).toBe(
    `curl -H 'Host: a' 'it'\\''s' a=b,c:1/@`,
  )
})
