// Goal: a namespace cannot take a host below the wildcard of an earlier one, or be served with the certificate of another one.
import { expect, test } from 'vitest'
import { matchRoute } from '#shared/routing/table.ts'
import { request } from '#test/shared/routing/samples.ts'
import { backend, ingress, ingressClass, tlsSecret, translate, type Given } from './cluster.ts'

const [WIDE, PAY] = ['*.example.com', 'pay.example.com']
const SHARED = { 'raftway.dev/share-hosts-with': 'other' }
const inOther = (secret: Given): Given => ({
  ...secret,
  metadata: { ...secret.metadata, namespace: 'other' },
})
const [wide, exact] = [await tlsSecret('wide', WIDE), await tlsSecret('exact', PAY)]
const SECRETS = [wide, exact, inOther(wide), inOther(await tlsSecret('own', WIDE, PAY))]
const tls = (secretName: string, host: string) => ({ tls: [{ secretName, hosts: [host] }] })

/** The Ingress whose backend gets a request for PAY, the objects that have Certificates, and the Events. */
function outcome(given: readonly Given[], port = 443) {
  const { compiled, definitions, events } = translate(...SECRETS, ...given)
  const asked = { ...request('/login', { host: PAY, headers: { host: PAY } }), localPort: port }
  const found = compiled.ok ? matchRoute(compiled.table, asked) : null
  const isReply = found?.ownPlugins.merged?.reply !== undefined
  return {
    served: found === null || isReply ? null : /\.(\w+)-/.exec(found.api)?.[1],
    certificates: definitions.flatMap(({ kind, labels, spec }) =>
      kind === 'Certificate' ? `${labels?.['kubernetes/name']} ${spec.hosts?.join()}` : [],
    ),
    events,
  }
}

const OWNERS = {
  'a wildcard rule': (more = {}) => ingress('owner', [`${WIDE} /`], more),
  'a wildcard rule with a certificate': (more = {}) =>
    ingress('owner', [`${WIDE} /static`], more, tls('wide', WIDE)),
  'a wildcard certificate': (more = {}) =>
    ingress('owner', ['www.example.com /'], more, tls('wide', WIDE)),
}
const OF_ONE_HOST = {
  'a certificate': (more = {}) => ingress('owner', [], more, tls('exact', PAY)),
  'a rule with a certificate': (more = {}) =>
    ingress('owner', [`${PAY} /shop`], more, tls('exact', PAY)),
}
const THIEVES = {
  'a rule': () => ingress('thief@other', [`${PAY} /login`]),
  'a wildcard rule': () => ingress('thief@other', [`${WIDE} /login`]),
  'a rule with a certificate': () => ingress('thief@other', [`${PAY} /`], {}, tls('own', PAY)),
  'an alias': () => ingress('thief@other', ['thief.test /'], { 'server-alias': PAY }),
  'a rule for any host': () => ingress('thief@other', ['- /login']),
  'a default backend': () => ingress('thief@other', [], {}, { defaultBackend: backend('a') }),
  passthrough: () => ingress('thief@other', [`${PAY} /`], { 'ssl-passthrough': 'true' }),
}

test.each(Object.entries({ ...OWNERS, ...OF_ONE_HOST }))(
  '%s keeps a host from a later namespace',
  (_name, owner) => {
    const alone = outcome([owner()])
    for (const [way, thief] of Object.entries(THIEVES)) {
      const given = [owner(), thief()]
      const { served, certificates } = outcome(given)
      expect([way, served, certificates]).toEqual([way, alone.served, alone.certificates])
      expect(translate(...SECRETS, ...given).definitions.map(({ kind }) => kind)).not.toContain(
        'Stream',
      )
    }
    expect(outcome([owner(), THIEVES['a rule']()]).events).toEqual(['thief Conflict'])
    expect(outcome([owner(SHARED), THIEVES['a rule']()])).toMatchObject({
      served: 'thief',
      events: [],
    })
  },
)

test('a www redirect does not take a host below a wildcard', () => {
  const given = [
    OWNERS['a wildcard rule'](),
    ingress('thief@other', ['example.com /'], { 'from-to-www-redirect': 'true' }),
  ]
  expect(JSON.stringify(translate(...given).definitions)).not.toContain('www.example.com')
})

test('a namespace with a copy of the certificate may use it', () => {
  const given = [
    OWNERS['a wildcard certificate'](),
    ingress('copy@other', [`${PAY} /`], {}, tls('wide', WIDE)),
  ]
  expect(outcome(given)).toMatchObject({ served: 'copy', events: [] })
})

test('a later namespace does not choose the certificate of a host', () => {
  const given = [ingress('owner', [`${PAY} /`]), ingress('thief@other', [], {}, tls('own', PAY))]
  expect(outcome(given)).toEqual({ served: 'owner', certificates: [], events: ['thief Conflict'] })
})

test('an earlier namespace keeps its host below a later wildcard, but does not get that certificate', () => {
  const first = () => ingress('first@other', [`${PAY} /`])
  const later = (more = {}) => ingress('later', [`${WIDE} /`], more, tls('wide', WIDE))
  expect(outcome([first(), later()], 80).served).toBe('first')
  expect(outcome([first(), later()], 443).served).toBeNull()
  expect(outcome([first(), later(SHARED)], 443).served).toBe('first')
  const withDefault = ingressClass('raftway', {
    'ingressclass.kubernetes.io/is-default-class': 'true',
    'raftway.dev/default-certificate': 'shop/exact',
  })
  expect(outcome([withDefault, first(), later()])).toMatchObject({
    served: 'first',
    certificates: expect.arrayContaining([`raftway ${PAY}`]),
  })
})
