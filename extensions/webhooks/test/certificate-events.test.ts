import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { CertificateEvents } from '../gateway/polled-events.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'

const DAY = 86_400_000

test('an expiring certificate is reported once a day, from 30 days before its end until it is replaced', async () => {
  const authority = await TestAuthority.make('events')
  const { certificate } = await authority.issue(['shop.example'], 90)
  const endsAtMs = new X509Certificate(certificate).validToDate.getTime()
  const events = new CertificateEvents()
  events.put('shop', certificate)
  events.put('broken', 'no certificate')
  expect(events.poll(endsAtMs - 30 * DAY - 1)).toEqual([])
  const told = { event: 'certificate-expires', certificate: 'shop' }
  const expiresAt = new Date(endsAtMs).toISOString()
  expect(events.poll(endsAtMs - 30 * DAY)).toEqual([{ ...told, expiresAt }])
  expect(events.poll(endsAtMs - 29 * DAY - 1)).toEqual([])
  expect(events.poll(endsAtMs - 29 * DAY)).toHaveLength(1)
  expect(events.poll(endsAtMs + DAY)).toHaveLength(1)
  events.delete('shop')
  expect(events.poll(endsAtMs + 9 * DAY)).toEqual([])
})
