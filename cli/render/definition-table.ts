import type { CertificateStatus } from '#shared/api/certificates.ts'
import { DEFAULT_CURRENCY } from '#shared/schemas/model-counts.ts'
import { counted } from '../command/output.ts'
import { hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import { unitText } from '../consumers/words.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { kindRules, type Kind } from '#shared/definitions/kinds.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { mergeCallers } from '#shared/definitions/service-identity.ts'
import {
  findProviderDefaults,
  formatDiscovery,
} from '#shared/definitions/upstreams/discovery-providers.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { asObject } from '#shared/text/json.ts'
import { renderTable } from './table.ts'
import { teamOf } from '#shared/definitions/ownership.ts'

/** What nodes report about a Certificate, or a Secret with `from`. */
export type Status = Partial<CertificateStatus>

type Column = {
  readonly head: string
  readonly cell: (definition: DefinitionResponse, status: Status, currency: string) => string
}

/** The columns between name and revision, by kind. A kind without an entry shows its labels. */
const COLUMNS: Readonly<Partial<Record<Kind, readonly Column[]>>> = {
  Team: ['groups', 'hosts', 'targets', 'accept'].map((list) => ({
    head: list.toUpperCase(),
    cell: ({ spec }) => few(listAt(spec, list).map(String)),
  })),
  Api: [
    { head: 'HOSTS', cell: ({ spec }) => formatHosts(spec) },
    { head: 'ROUTES', cell: ({ spec }) => few(listAt(spec, 'routes').map(routeText)) },
    { head: 'UPSTREAM', cell: ({ spec }) => formatUpstreams(spec) },
  ],
  Upstream: [
    { head: 'TARGETS', cell: ({ spec }) => few(listTargets(spec)) },
    { head: 'BALANCE', cell: ({ spec }) => formatBalance(spec) },
  ],
  Listener: [
    { head: 'PORT', cell: ({ spec }) => numberAt(spec, 'port') },
    { head: 'PROTOCOL', cell: ({ spec }) => textAt(spec, 'protocol') },
  ],
  Stream: [
    { head: 'PORT', cell: ({ spec }) => numberAt(spec, 'port') },
    { head: 'SNI', cell: ({ spec }) => few(listAt(spec, 'sni').map(String)) || 'any' },
    { head: 'UPSTREAM', cell: ({ spec }) => formatUpstreams(spec) },
  ],
  Plan: [
    {
      head: 'APIS',
      cell: ({ spec }) => few(listAt(spec, 'access').map((rule) => textAt(rule, 'api'))) || 'all',
    },
    {
      head: 'LIMITS',
      cell: ({ spec }, _, currency) =>
        few(listAt(spec, 'limits').map((each) => limitText(each, currency))),
    },
    {
      head: 'QUOTAS',
      cell: ({ spec }, _, currency) =>
        few(listAt(spec, 'quotas').map((each) => limitText(each, currency))),
    },
    { head: 'PRIORITY', cell: ({ spec }) => numberAt(spec, 'priority') || '0' },
    { head: 'DESCRIPTION', cell: ({ spec }) => textAt(spec, 'description') },
  ],
  Consumer: [
    {
      head: 'STATE',
      cell: ({ spec }) => (memberAt(spec, 'enabled') === false ? 'disabled' : 'enabled'),
    },
    { head: 'PLANS', cell: ({ spec }) => few(listAt(spec, 'plans').map(String)) },
    { head: 'ROLES', cell: ({ spec }) => few(listAt(spec, 'roles').map(String)) },
    {
      head: 'KEYS',
      cell: ({ spec }) =>
        few(listAt(memberAt(spec, 'credentials'), 'keys').map((key) => textAt(key, 'name'))),
    },
    { head: 'EXPIRES', cell: ({ spec }) => textAt(spec, 'expiresAt') || 'never' },
  ],
  Secret: [
    {
      head: 'FINGERPRINT',
      cell: ({ spec }, status) => status.fingerprint ?? textAt(memberAt(spec, 'value'), 'redacted'),
    },
    { head: 'DESCRIPTION', cell: ({ spec }) => textAt(spec, 'description') },
  ],
  Certificate: [
    { head: 'HOSTS', cell: ({ spec }) => certificateHosts(spec) },
    { head: 'EXPIRES', cell: (_, { validTo }) => expiryText(validTo) },
    {
      head: 'CLIENT CERTS',
      cell: ({ spec }) => textAt(memberAt(spec, 'clients'), 'mode') || 'off',
    },
  ],
  Token: [
    { head: 'ROLE', cell: ({ spec }) => textAt(spec, 'role') },
    { head: 'KINDS', cell: ({ spec }) => few(listAt(spec, 'kinds').map(String)) || 'all' },
    { head: 'LAST FOUR', cell: ({ spec }) => textAt(spec, 'lastFour') },
    { head: 'EXPIRES', cell: ({ spec }) => textAt(spec, 'expiresAt') || 'never' },
    { head: 'DESCRIPTION', cell: ({ spec }) => textAt(spec, 'description') },
  ],
  Revocation: [
    { head: 'TOKEN', cell: ({ spec }) => textAt(spec, 'token') },
    { head: 'CERTIFICATE', cell: ({ spec }) => textAt(spec, 'certificate') },
    { head: 'REASON', cell: ({ spec }) => textAt(spec, 'reason') },
  ],
}

const LABELS: readonly Column[] = [
  {
    head: 'LABELS',
    cell: ({ labels = {} }) =>
      Object.entries(labels)
        .map(([label, value]) => `${label}=${value}`)
        .join(', '),
  },
]

const TEAM: Column = { head: 'TEAM', cell: teamOf }

const SHARED: Column = { head: 'SHARED WITH', cell: ({ sharedWith = [] }) => few(sharedWith) }

const SOURCE: Column = { head: 'SOURCE', cell: (_, { source = '' }) => source }

const STATE: Column = {
  head: 'STATE',
  cell: (_, { state, error, renewsAt }) => {
    if (state === undefined) return error === undefined ? '' : 'stale'
    if (error !== undefined) return `${state}, failing`
    return state === 'valid' && renewsAt !== undefined
      ? `valid, renews ${renewsAt.slice(0, 10)}`
      : state
  },
}

const GROUPS: Column = {
  head: 'GROUPS',
  cell: ({ spec }) =>
    few(listAt(spec, 'groups').map(String)) ||
    (memberAt(spec, 'internal') === true ? '' : DEFAULT_GROUP),
}

type TableOptions = {
  /** By name. */
  readonly statuses?: ReadonlyMap<string, Status> | undefined
  readonly currency?: string | undefined
  /** Adds the labels, and cuts no cell at the edge of the terminal. */
  readonly isWide?: boolean
  /** Writes names as `Api/shop`. */
  readonly showsKind?: boolean
}

/** Prints the table of `raftway get`, one row per definition, and the errors of managed ones. */
export function definitionTable(
  kind: Kind,
  definitions: readonly DefinitionResponse[],
  { statuses = new Map(), currency = DEFAULT_CURRENCY, isWide, showsKind }: TableOptions = {},
): string {
  const statusOf = ({ name }: DefinitionResponse): Status => statuses.get(name) ?? {}
  const managed = definitions.some((each) => statusOf(each).source !== undefined)
    ? [SOURCE, STATE]
    : []
  const hasGroups =
    kind !== 'Token' &&
    kind !== 'Team' &&
    definitions.some(({ spec }) => listAt(spec, 'groups').length > 0)
  const hasCallers =
    kind === 'Api' && definitions.some(({ spec }) => memberAt(spec, 'callers') !== undefined)
  const usual = [
    ...(definitions.some(({ team }) => team !== undefined) ? [TEAM] : []),
    ...(definitions.some(({ sharedWith }) => sharedWith !== undefined) ? [SHARED] : []),
    ...(hasGroups ? [GROUPS] : []),
    ...managed,
    ...selectColumns(kind),
    ...(hasCallers ? [CALLERS] : []),
  ]
  const columns = [...new Set([...usual, ...(isWide ? LABELS : [])])]
  const table = renderTable(
    ['NAME', ...columns.map(({ head }) => head), 'REVISION'],
    definitions.map((definition) => [
      showsKind ? `${kind}/${definition.name}` : definition.name,
      ...columns.map(({ cell }) => cell(definition, statusOf(definition), currency)),
      definition.revision,
    ]),
    isWide ? Infinity : undefined,
  )
  const errors = definitions.flatMap((each) => {
    const { error } = statusOf(each)
    if (error === undefined) return []
    const retry = error.retryAt === undefined ? '' : `, next attempt at ${error.retryAt}`
    return `\n${each.name}: ${error.message}\n  since ${error.since}${retry}`
  })
  return errors.length === 0 ? table : `${table.trimEnd()}\n${errors.join('')}\n`
}

function selectColumns(kind: Kind): readonly Column[] {
  const declared = kindRules().get(kind)?.columns
  if (declared === undefined) return COLUMNS[kind] ?? LABELS
  return Object.entries(declared).map(([head, format]) => ({
    head,
    cell: ({ spec }) => format(spec as never, few), // The rules of a kind accept its spec.
  }))
}

const CALLERS: Column = {
  head: 'CALLERS',
  cell({ spec }) {
    const callers = mergeCallers(spec as ApiSpec) // Only APIs have this column.
    return callers === null ? '' : few(callers) || 'none'
  },
}

const SHOWN = 3

function few(texts: readonly string[]): string {
  const more = texts.length - SHOWN
  return texts.slice(0, SHOWN).join(', ') + (more > 0 ? ` +${more}` : '')
}

/** Formats a rate limit or a quota: `600/1m`, `10000/month`, `5000 tokens/1h`, `10 concurrent`. */
function limitText(limit: unknown, currency: string): string {
  if (memberAt(limit, 'limit') === undefined) return `${textAt(limit, 'name')} unlimited`
  const count = textAt(limit, 'count')
  const amount =
    numberAt(limit, 'limit') +
    (count === '' || count === 'requests' ? '' : ` ${unitText(count, currency)}`)
  const period = textAt(limit, 'window') || textAt(limit, 'every') || textAt(limit, 'period')
  if (period === 'forever') return `${amount} in total`
  return period === '' ? `${amount} concurrent` : `${amount}/${period}`
}

function certificateHosts(spec: unknown): string {
  const [certificate, listed] = [textAt(spec, 'certificate'), listAt(spec, 'hosts').map(String)]
  const hosts =
    listed.length > 0 || certificate === '' ? listed : hostsOfCertificate({ certificate })
  return few([...(memberAt(spec, 'default') === true ? ['(default)'] : []), ...hosts])
}

const DAY_MS = 86_400_000

function expiryText(time: string | undefined): string {
  if (time === undefined) return ''
  const end = new Date(time)
  const days = Math.floor((end.getTime() - Date.now()) / DAY_MS)
  const left = days === 0 ? 'within a day' : `in ${counted(days, 'day')}`
  return `${end.toISOString().slice(0, 10)} (${days < 0 ? 'expired' : left})`
}

/** Clients reach neither an internal API nor one with `callers`, under any host. */
function formatHosts(spec: unknown): string {
  if (memberAt(spec, 'internal') === true || memberAt(spec, 'callers') !== undefined) return 'none'
  return few(listAt(spec, 'hosts').map(String)) || 'any'
}

function formatBalance(spec: unknown): string {
  const { balance = 'round-robin' } = findProviderDefaults(asObject(memberAt(spec, 'discover')))
  return textAt(spec, 'balance') || balance
}

function routeText(route: unknown): string {
  const match = textAt(route, 'match')
  return textAt(route, 'path') + (match === '' || match === 'prefix' ? '' : ` (${match})`)
}

function formatUpstreams(spec: unknown): string {
  const all = [spec, ...listAt(spec, 'routes'), ...listAt(memberAt(spec, 'split'), 'branches')].map(
    (part) => {
      const upstream = memberAt(part, 'upstream')
      if (typeof upstream === 'string') return upstream
      const called = textAt(upstream, 'api')
      return called === '' ? few(listTargets(upstream)) : `Api/${called}`
    },
  )
  return few([...new Set(all.filter((text) => text !== ''))])
}

function listTargets(upstream: unknown): string[] {
  const discover = memberAt(upstream, 'discover')
  const listed = listAt(upstream, 'targets').map((target) => textAt(target, 'url'))
  return discover === undefined ? listed : [formatDiscovery(asObject(discover)), ...listed]
}

function memberAt(value: unknown, member: string): unknown {
  if (value === null || typeof value !== 'object') return undefined
  return (value as Readonly<Record<string, unknown>>)[member]
}

function listAt(value: unknown, member: string): readonly unknown[] {
  const list = memberAt(value, member)
  return Array.isArray(list) ? list : []
}

function numberAt(value: unknown, member: string): string {
  const number = memberAt(value, member)
  return typeof number === 'number' ? String(number) : ''
}

function textAt(value: unknown, member: string): string {
  const text = memberAt(value, member)
  return typeof text === 'string' ? text : ''
}
