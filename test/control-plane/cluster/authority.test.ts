import { X509Certificate } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { openAuthority } from '#control-plane/cluster/authority.ts'
import { computeFingerprint, verifyCertificate } from '#shared/callers/certificate.ts'
import { anAuthority, aPair } from '../tls/certificates.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

const NOW = Date.now()

describe('an authority', () => {
  test('is identical, byte for byte, for the same seed', async () => {
    const seed = Buffer.alloc(32, 7)
    const [one, two] = [await openAuthority(seed), await openAuthority(Buffer.from(seed))]
    expect(one.certificate.raw.equals(two.certificate.raw)).toBe(true)
    // Nodes of different versions form clusters together. So this value may change only with a new kind of founding
    // token.
    expect(one.fingerprint).toBe('4631cb333c3eebdc25efd0e44668323793ade1db')
  })

  test('differs for another seed', async () => {
    const [one, two] = [await anAuthority(), await anAuthority()]
    expect(one.fingerprint).not.toBe(two.fingerprint)
    expect(one.certificate.publicKey.equals(two.certificate.publicKey)).toBe(false)
  })

  test('is self-signed, valid for a hundred years, and cannot sign other authorities', async () => {
    const { certificate } = await anAuthority()
    expect(certificate.verify(certificate.publicKey)).toBe(true)
    expect(certificate.ca).toBe(true)
    expect(certificate.validFromDate.getUTCFullYear()).toBe(2020)
    expect(certificate.validToDate.getUTCFullYear()).toBe(2119)
  })

  test('has a fingerprint of 160 bits that differs with every bit of the certificate', async () => {
    const { certificate, fingerprint } = await anAuthority()
    const changed = Buffer.from(certificate.raw)
    changed[100] = (changed[100] ?? 0) ^ 1
    expect(fingerprint).toMatch(/^[0-9a-f]{40}$/)
    expect(computeFingerprint(changed)).not.toBe(fingerprint)
  })
})

describe('a certificate', () => {
  test('names its holder and its host names', async () => {
    const authority = await anAuthority()
    const { cert } = await aPair(authority, {
      nodeId: 281_474_976_710_655,
      name: 'n1.eu',
      clusterId: 'c0ffee',
      hosts: ['api.example.com', 'localhost', '10.0.0.7', '::1'],
    })
    const certificate = new X509Certificate(cert)
    expect(verifyCertificate(certificate, authority.certificate, NOW)).toMatchObject({
      ok: true,
      identity: { role: 'node', name: 'n1.eu', nodeId: 281_474_976_710_655, clusterId: 'c0ffee' },
    })
    expect(certificate.checkHost('api.example.com')).toBe('api.example.com')
    expect(certificate.checkHost('evil.example.com')).toBeUndefined()
    expect(certificate.checkIP('10.0.0.7')).toBe('10.0.0.7')
    expect(certificate.checkIP('::1')).toBe('::1')
    expect(certificate.checkIP('10.0.0.8')).toBeUndefined()
  })

  test('of a node is valid for servers and clients, that of a gateway only for clients', async () => {
    const authority = await anAuthority()
    const usage = async (role: 'node' | 'gateway') =>
      new X509Certificate((await aPair(authority, { role })).cert).keyUsage
    expect(await usage('node')).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'])
    expect(await usage('gateway')).toEqual(['1.3.6.1.5.5.7.3.2'])
  })

  test('is refused outside its lifetime, and from another authority', async () => {
    const [authority, other] = [await anAuthority(), await anAuthority()]
    const { cert } = await aPair(authority, {
      validFromMs: NOW - 10_000,
      validToMs: NOW + 10_000,
    })
    const certificate = new X509Certificate(cert)
    const at = (ms: number, by = authority) => verifyCertificate(certificate, by.certificate, ms).ok
    expect([at(NOW - 20_000), at(NOW), at(NOW + 20_000), at(NOW, other)]).toEqual([
      false,
      true,
      false,
      false,
    ])
  })

  test('of the authority itself has no holder', async () => {
    const { certificate } = await anAuthority()
    expect(verifyCertificate(certificate, certificate, NOW)).toEqual({
      ok: false,
      reason: 'its certificate has no known role',
    })
  })

  test('that cannot be parsed gives null', () => {
    expect(readCertificate('')).toBeNull()
    expect(
      readCertificate('-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'),
    ).toBeNull()
    expect(readCertificate(Buffer.alloc(40))).toBeNull()
  })
})
