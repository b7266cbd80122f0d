import { targets } from '../gateway/support/definitions.ts'

/** A definition as a client writes it. */
export type Written = {
  readonly kind: string
  readonly name: string
  readonly team?: string
  readonly sharedWith?: readonly string[]
  readonly labels?: object
  readonly spec?: object
}

const OWN = targets('http://shop.example')
const KEY = { secret: 'key' }

const definition = (kind: string, spec: object): Written => ({
  kind,
  name: 'default',
  spec: /^(Api|Stream|Certificate)$/.test(kind) ? { groups: ['a'], ...spec } : spec,
})
const route = (more: object): Written =>
  definition('Api', { routes: [{ path: '/', ...more }], upstream: OWN })
const plugin = (name: string, options: object): Written => route({ plugins: { [name]: options } })
const upstream = (spec: object): Written => definition('Upstream', spec)
const sink = (spec: object): Written => definition('Sink', spec)
const acme = (more: object): Written =>
  definition('Certificate', { hosts: ['a.example'], acme: { agreeTerms: true, ...more } })
const quotas = (at: string) => ({
  quotas: [{ name: 'q', limit: 1, period: 'day', alerts: { percents: [1], url: `http://${at}` } }],
})
const oauth = (at: string) => ({
  oauth: { tokenUrl: `https://${at}`, clientId: 'c', clientSecret: KEY },
})
const split = (at: string) => ({
  split: { branches: [{ upstream: OWN }, { upstream: targets(`http://${at}`) }] },
})

/** Splits `HOST:PORT`. */
function partsOf(at: string): { readonly host: string; readonly port: number } {
  const colon = at.lastIndexOf(':')
  return { host: at.slice(0, colon), port: Number(at.slice(colon + 1)) }
}

/**
 * Every way in which a definition makes a node or a gateway of the group `a` connect to `HOST:PORT`. The Upstream `theirs` has that target too. Names
 * that end in `unknown` leave the choice of targets to a server or a file.
 */
export const DIALLERS: Readonly<Record<string, (at: string) => Written>> = {
  Upstream: (at) => upstream(targets('http://shop.example', `https://${at}`)),
  'health check': (at) => {
    const { host, port } = partsOf(at)
    return upstream({
      ...targets(`http://${host}:${host.startsWith('[') ? 81 : 8443}`),
      health: { active: { port } },
    })
  },
  'DNS discovery': (at) => {
    const { host, port } = partsOf(at)
    return upstream(
      host.startsWith('[') ? targets(`http://${at}`) : { discover: { dns: { name: host }, port } },
    )
  },
  'DNS server: unknown': () =>
    upstream({ discover: { dns: { name: 'shop.example', server: '10.1.0.1:53' } } }),
  'SRV: unknown': () => upstream({ discover: { dns: { name: 'shop.example', type: 'srv' } } }),
  'HTTP discovery: unknown': (at) => upstream({ discover: { http: { url: `http://${at}` } } }),
  'file: unknown': () => upstream({ discover: { file: { path: '/targets.json' } } }),
  'Kubernetes: unknown': () =>
    upstream({ discover: { kubernetes: { namespace: 'b', service: 'b' } } }),
  Api: (at) => definition('Api', { routes: [{ path: '/' }], upstream: targets(`http://${at}`) }),
  route: (at) => route({ upstream: targets(`http://${at}`) }),
  reference: () => route({ upstream: 'theirs' }),
  split: (at) => route(split(at)),
  mirror: (at) => route({ mirror: [{ upstream: targets(`http://${at}`) }] }),
  Stream: (at) => definition('Stream', { port: 5432, upstream: targets(`tcp://${at}`) }),
  'split of a Stream': (at) => definition('Stream', { port: 5432, ...split(at) }),
  Defaults: (at) =>
    definition('Defaults', { plugins: { 'forward-auth': { url: `http://${at}` } } }),
  'forward-auth': (at) => plugin('forward-auth', { url: `http://${at}` }),
  jwks: (at) =>
    plugin('jwt', { keys: [{ jwks: `https://${at}`, issuer: 'https://other.example' }] }),
  'issuer of a key': (at) => plugin('jwt', { keys: [{ issuer: `https://${at}` }] }),
  issuers: (at) => plugin('jwt', { issuers: [`https://${at}`] }),
  oidc: (at) =>
    plugin('oidc', {
      issuer: `https://${at}`,
      clientId: 'c',
      sessionSecret: KEY,
      callbackPath: '/back',
    }),
  introspection: (at) =>
    plugin('oauth2-introspection', { url: `https://${at}`, clientId: 'c', clientSecret: KEY }),
  tokenUrl: (at) => plugin('upstream-auth', oauth(at)),
  'tokenUrl of an Upstream': (at) => plugin('upstream-auth', { upstreams: { theirs: oauth(at) } }),
  provider: () =>
    plugin('model', {
      providers: { p: { upstream: 'theirs' } },
      models: { m: [{ provider: 'p' }] },
    }),
  fetch: () => plugin('script', { source: 'function request() {}', upstreams: ['theirs'] }),
  portal: (at) =>
    plugin('portal', {
      title: 'APIs',
      plans: ['free'],
      mail: { url: `smtp://${at}`, from: 'a@a.example' },
    }),
  Plan: (at) => definition('Plan', quotas(at)),
  Consumer: (at) => definition('Consumer', quotas(at)),
  Webhook: (at) => definition('Webhook', { url: `http://${at}`, events: ['auth-failed'] }),
  'HTTP Sink': (at) => sink({ http: { url: `http://${at}` } }),
  ClickHouse: (at) => sink({ clickhouse: { url: `http://${at}`, table: 't' } }),
  OpenSearch: (at) => sink({ opensearch: { url: `http://${at}`, index: 'i' } }),
  OTLP: (at) => sink({ otlp: { url: `http://${at}` } }),
  Kafka: (at) => sink({ kafka: { brokers: [at], topic: 't' } }),
  PostgreSQL: (at) => sink({ postgres: { url: `postgres://u@${at}/d`, table: 't' } }),
  syslog: (at) => sink({ syslog: { url: `udp://${at}` } }),
  S3: (at) =>
    sink({
      s3: {
        bucket: 'bucket',
        region: 'r',
        endpoint: `http://${at}`,
        accessKeyId: 'k',
        secretAccessKey: KEY,
      },
    }),
  'ACME directory': (at) => acme({ directory: `https://${at}` }),
  'ACME webhook': (at) =>
    acme({ directory: 'https://shop.example', dns: { url: `https://${at}` } }),
}

/** The fields whose names suggest an address. Nothing connects to the `inert` ones, or only where an admin has chosen it. */
export const ADDRESS_FIELDS = {
  dialled:
    `Webhook.url acme.directory alerts.url clickhouse.url dns.server dns.url forward-auth.url http.url jwt.issuers kafka.brokers
    keys.issuer keys.jwks mail.url oauth.tokenUrl oauth2-introspection.url oidc.issuer opensearch.url otlp.url postgres.url s3.endpoint
    syslog.url targets.url`.split(/\s+/),
  inert:
    `AcmeAccount.directory Publication.url adopt.url forward-auth.loginUrl oauth-resource.authorizationServers order.url
    oauth2-introspection.issuers oidc.baseUrl portal.url scopes.plansByIssuer subjects.issuer
    oauth-server.issuer plugins.oauth-server SigningKeySet.issuer TokenIssuer.issuer`.split(/\s+/),
}
