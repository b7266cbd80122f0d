// Goal: nodes use a Secret only for the Certificates of the groups that may receive it.
// @module-tag slow
import { expect, test } from 'vitest'
import { resolveAuthorization } from '#control-plane/base/secret-values.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { secret, start } from '#test/nodes/group-writes.ts'

test('nodes no longer use a withdrawn Secret for the Certificate of a group', async () => {
  const { cluster, put, write, admin } = await start()
  const dns = { url: 'https://127.0.0.1:9', authorization: { secret: 's' } }
  const acme = { agreeTerms: true, directory: 'https://127.0.0.1:9', challenge: 'dns-01', dns }
  const certificate = (host: string) => ({
    kind: 'Certificate',
    name: 'c',
    spec: { groups: ['b'], hosts: [host], acme },
  })
  await put(secret({ groups: ['a', 'b'] }), certificate('b.example.com'))
  const read = () =>
    resolveAuthorization(
      { ...dns, groups: ['b'] },
      { state: cluster.node(0).state, sealKeys: SEAL_KEYS },
    )
  expect(read()).toBe('v')
  expect((await write(secret({ groups: ['a'] }))).body.warnings).toEqual([
    expect.stringMatching(/^Certificate\/c .* cannot be renewed$/),
  ])
  expect(read).toThrow('do not include the group b')
  expect((await write(certificate('c.example.com'))).status).toBe(422)
  expect((await admin('DELETE /v1/secrets/s')).status).toBe(422)
})
