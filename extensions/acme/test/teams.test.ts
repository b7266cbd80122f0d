// Goal: nodes order a Certificate only with what its team may use, and keys stay with their team. Method: a real node, and an authority
// that is down.
// @module-tag slow
import { expect, test } from 'vitest'
import { resolveAuthorization } from '#control-plane/base/secret-values.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { until } from '#test/kit/until.ts'
import { startGroups } from '#test/nodes/group-cluster.ts'
import { addToken } from '#test/nodes/tokens.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { parseRecord } from '../issuance.ts'

const dns = { url: 'https://127.0.0.1:9', authorization: { secret: 's' } }
const acme = { agreeTerms: true, directory: 'https://127.0.0.1:9', challenge: 'dns-01', dns }
const SECRET = { kind: 'Secret', name: 's', spec: { value: 'v', hosts: ['127.0.0.1:9'] } }
const TEAMS = ['a', 'b'].map((name) => team(name, { hosts: [`${name}.example.com`] }))

const certificate = (owner: string) =>
  ownedBy(owner, {
    kind: 'Certificate',
    name: 'c',
    spec: { hosts: [`${owner}.example.com`], acme },
  })

async function start() {
  const groups = await startGroups()
  const { state } = groups.cluster.node(0)
  await groups.put(...TEAMS, ownedBy('default', SECRET, ['a', 'b']), certificate('b'))
  const untilError = (text: string) =>
    until(text, () => {
      const found = state.get('Certificate', 'c')
      return found?.kind === 'Certificate' && found.spec.status?.error?.message.includes(text)
    })
  await untilError('127.0.0.1:9')
  return { ...groups, state, untilError }
}

test('nodes no longer use a Secret that was shared with the team of a Certificate', async () => {
  const { put, state, untilError } = await start()
  const read = () => resolveAuthorization({ ...dns, team: 'b' }, { state, sealKeys: SEAL_KEYS })
  expect(read()).toBe('v')
  expect((await put(SECRET)).warnings).toEqual([
    expect.stringMatching(/^Certificate\/c: .*Secret "s"/),
  ])
  expect(read).toThrow('that the team b may use')
  await untilError('is not shared with the team b')
})

test.for([{ targets: [] }, { hosts: [] }])(
  'orders stop while the Team has %j, and continue afterwards',
  async (lists) => {
    const { put, state, untilError } = await start()
    const failure = parseRecord(state.get('AcmeOrder', 'c'))?.failure?.message ?? 'no failure'
    await put(team('b', { hosts: ['b.example.com'], ...lists }))
    await untilError('of the Team b')
    await put(...TEAMS)
    await untilError(failure)
    expect(state.get('Certificate', 'c')?.team).toBe('b')
  },
)

test('only its team renews a Certificate, and another team that takes its name starts anew', async () => {
  const { cluster, admin, as, put, state } = await start()
  const renewAs = async (name: string) => {
    const token = await addToken(cluster, name, { role: 'editor', team: name })
    return (await as(token)('POST /v1/certificates/c/renew', {})).status
  }
  expect([await renewAs('a'), await renewAs('b')]).toEqual([404, 200])
  await admin('DELETE /v1/certificates/c')
  await put(certificate('a'))
  await until('the new owner', () => parseRecord(state.get('AcmeOrder', 'c'))?.owner.team === 'a')
  expect(parseRecord(state.get('AcmeOrder', 'c'))?.renew).toBeUndefined()
})
