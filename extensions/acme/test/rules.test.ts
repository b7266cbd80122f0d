import { expect, test } from 'vitest'
import {
  minimumAgeMs,
  nextWindowCheck,
  pauseAfterRefusalMs,
  renewalByLifetime,
  renewalInWindow,
  readValidity,
} from '../schedule.ts'
import { toServerName } from '../x509.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { createSelfSigned } from '#shared/net/self-signed.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

test.each([
  [90 * DAY_MS, 60 * DAY_MS],
  [6 * DAY_MS, 3 * DAY_MS],
  [12 * HOUR_MS, 6 * HOUR_MS],
])(
  'a lifetime of %i ms is renewed after %i ms, and its window is read before that',
  (toMs, expected) => {
    const validity = { fromMs: 0, toMs }
    expect(renewalByLifetime(validity)).toBe(expected)
    expect(minimumAgeMs(validity)).toBeLessThan(expected)
    expect(nextWindowCheck(validity, 1, 1 + 30 * DAY_MS)).toBeLessThan(expected)
  },
)

test('the renewal is within the window, unless the window ends after the certificate', async () => {
  const { cert } = await createSelfSigned(['a.test'], 0, { name: 'a', lifetimeMs: 90 * DAY_MS })
  const chosenMs = renewalInWindow(cert, { fromMs: DAY_MS, toMs: 2 * DAY_MS })
  expect([chosenMs >= DAY_MS, chosenMs <= 2 * DAY_MS]).toEqual([true, true])
  expect(renewalInWindow(cert, { fromMs: 100 * DAY_MS, toMs: 101 * DAY_MS })).toBeLessThan(
    readValidity(cert).toMs - 8 * DAY_MS,
  )
})

test('a wrong host stays below five failed validations in any hour', () => {
  const attempts = [0]
  for (let count = 1; count < 100; count++)
    attempts.push((attempts.at(-1) ?? 0) + pauseAfterRefusalMs(count))
  const perHour = attempts.map(
    (from) => attempts.filter((at) => at >= from && at <= from + HOUR_MS).length,
  )
  expect(Math.max(...perHour)).toBe(4)
})

test.each([
  ['a.example.com', 'a.example.com'],
  ['192.0.2.1', '1.2.0.192.in-addr.arpa'],
  ['2001:db8::1', `1.${'0.'.repeat(23)}8.b.d.0.1.0.0.2.ip6.arpa`],
])('%s is validated with the server name %s', (host, name) => {
  expect(toServerName(host)).toBe(name)
})

const acme = { agreeTerms: true }
const hosts = ['a.example.com']
const dns = { url: 'https://dns.example.com' }

test.each([
  [{ acme }, 'spec.hosts', 'is required with `acme`'],
  [{ hosts, acme: { agreeTerms: false } }, 'spec.acme.agreeTerms', 'true'],
  [{ hosts: ['*.example.com'], acme }, 'spec.hosts.0', 'only dns-01'],
  [{ hosts: ['2001:db8::1'], acme: { ...acme, dns } }, 'spec.hosts.0', 'is an address'],
  [{ hosts, acme: { ...acme, challenge: 'dns-01' } }, 'spec.acme.dns', 'is required'],
  [{ hosts, acme: { ...acme, directory: 'http://ca.test' } }, 'spec.acme.directory', 'https'],
  [{ hosts, acme, key: 'secret' }, 'spec.key', 'cannot be used with `acme`'],
  [{ hosts, acme, from: { env: 'A' } }, 'spec.from', 'cannot be used with `acme`'],
  [{ hosts }, 'spec.certificate', 'unless `acme` or `from`'],
])('%j is refused at %s', (spec, path, message) => {
  expect(parseDefinition({ kind: 'Certificate', name: 'a', spec })).toEqual({
    ok: false,
    issues: [{ path, message: expect.stringContaining(message) }],
  })
})

test('users cannot write challenges', () => {
  const status = { challenges: [{ type: 'http-01', token: 't', response: 'of another account' }] }
  const parsed = parseDefinition({ kind: 'Certificate', name: 'a', spec: { hosts, acme, status } })
  expect(parsed).toEqual({
    ok: true,
    value: { kind: 'Certificate', name: 'a', spec: { hosts, acme } },
  })
})
