import type { CertificateStatus } from '#shared/api/certificates.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { CertificateSpec } from '#shared/definitions/certificate.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { formatAgo, formatSentence, formatSome, formatTime } from '../components/format.ts'
import { Notice, Waiting } from '../components/notice.tsx'
import type { Column } from '../components/table.tsx'
import { useApi } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { Panels, type PageProps } from '../shell/extensions.tsx'
import { Fact } from './definition-view.tsx'
import { KindList, KindPage } from './kind-page.tsx'

/** `#/certificates`: the Certificates, with their hosts and expiry. */
export function CertificatesPage({ path, query }: PageProps) {
  return (
    <KindPage<CertificateSpec>
      kind="Certificate"
      path={path}
      starters={STARTERS}
      list={<CertificateList query={query} />}
    >
      {(certificate) => <CertificateOverview {...certificate} />}
    </KindPage>
  )
}

const STARTERS = [
  { path: 'upload', title: 'Upload', spec: { certificate: '', key: '' } },
  { path: 'store', title: 'From a store', spec: { hosts: [''], from: { file: '' } } },
]

function useStatus() {
  return useApi<{ items: readonly CertificateStatus[] }>('v1/certificate-status', {
    on: ['Certificate'],
  })
}

type Row = CertificateStatus & { readonly groups: string }

function CertificateList({ query }: Pick<PageProps, 'query'>) {
  const definitions = useDefinitions<CertificateSpec>('Certificate')
  const { data, error } = useStatus()
  const specs = new Map(definitions.items.map(({ name, spec }) => [name, spec]))
  const rows = (data?.items ?? []).map((status) => ({
    ...status,
    groups: specs.has(status.name) ? groupsText(specs.get(status.name)) : '',
    words: [status.name, status.issuer, ...status.hosts].join(' ').toLowerCase(),
  }))
  const list = { ...definitions, isComplete: data !== null, error }
  return (
    <KindList kind="Certificate" docs="guides/tls" columns={COLUMNS} {...{ query, list, rows }} />
  )
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'expiry',
    title: 'Expiry',
    cell: (row) => <Expiry {...row} />,
    sort: ({ validTo = '' }) => validTo,
  },
  { id: 'source', title: 'Renewal', cell: (row) => <Renewal {...row} /> },
  { id: 'hosts', title: 'Hosts', cell: ({ hosts }) => formatSome(hosts, 2), isWide: true },
  {
    id: 'issuer',
    title: 'Issuer',
    cell: ({ issuer = '' }) => issuer,
    sort: ({ issuer = '' }) => issuer,
    isWide: true,
  },
  { id: 'groups', title: 'Groups', cell: ({ groups }) => groups, isWide: true },
]

function groupsText(spec: CertificateSpec | undefined): string {
  return (spec?.groups ?? [DEFAULT_GROUP]).join(', ').replace('*', 'all')
}

const TONES = {
  valid: 'good',
  expiring: 'warning',
  expired: 'bad',
  'not yet valid': 'bad',
  pending: 'warning',
}

const SOURCES: Readonly<Record<string, string>> = {
  vault: 'Vault',
  file: 'File',
  env: 'Environment',
}

/** Where the cluster gets the contents of a Certificate or a Secret, and whether that fails. */
export function Renewal({ source, error }: Pick<CertificateStatus, 'source' | 'error'>) {
  if (source === undefined) return <>Manual</>
  const title = SOURCES[source] ?? source.toUpperCase()
  if (error === undefined) return <>{title}</>
  return (
    <span class="badge bad" title={error.message}>
      {title}: failing
    </span>
  )
}

function Expiry({ state, validTo }: CertificateStatus) {
  if (state === 'pending' || validTo === undefined)
    return <span class="badge warning">pending</span>
  const text = `${state === 'expired' ? 'expired' : 'expires'} ${formatAgo(validTo)}`
  return (
    <span class={`badge ${TONES[state]}`} title={formatTime(validTo)}>
      {state === 'not yet valid' ? state : text}
    </span>
  )
}

const CLIENTS = { ask: 'Optional', require: 'Required' }

function CertificateOverview({ name, spec }: DefinitionResponse<CertificateSpec>) {
  const { data, error } = useStatus()
  const status = data?.items.find((each) => each.name === name)
  if (status === undefined) return <Waiting error={error} />
  return (
    <>
      <section class="panel facts">
        <Fact title="State">
          <Expiry {...status} />
        </Fact>
        <Fact title="Hosts">
          {[...status.hosts, ...(spec.default === true ? ['all others'] : [])].join(', ')}
        </Fact>
        <Fact title="Gateway groups">{groupsText(spec)}</Fact>
        <Fact title="Minimum TLS version">{spec.minVersion ?? '1.2'}</Fact>
        <Fact title="Client certificates">
          {spec.clients === undefined ? 'Not requested' : CLIENTS[spec.clients.mode]}
        </Fact>
      </section>
      {status.source === undefined ? null : <RenewalFacts {...status} />}
      {status.validFrom === undefined || status.validTo === undefined ? null : (
        <section class="panel facts">
          <Fact title="Issuer">{status.issuer}</Fact>
          <Fact title="Valid from">{formatTime(status.validFrom)}</Fact>
          <Fact title="Valid until">{formatTime(status.validTo)}</Fact>
          <Fact title="SHA-256 fingerprint">
            <code>{status.fingerprint}</code>
          </Fact>
        </section>
      )}
    </>
  )
}

function RenewalFacts(status: CertificateStatus) {
  const { name, error, renewsAt } = status
  return (
    <>
      <section class="panel facts">
        <Fact title="Renewal">
          <Renewal {...status} />
        </Fact>
        {renewsAt === undefined ? null : (
          <Fact title="Planned renewal">{formatTime(renewsAt)}</Fact>
        )}
        {error === undefined ? null : <Fact title="Failing since">{formatTime(error.since)}</Fact>}
        {error?.retryAt === undefined ? null : (
          <Fact title="Next attempt">{formatTime(error.retryAt)}</Fact>
        )}
      </section>
      {error === undefined ? null : <Notice type="error">{formatSentence(error.message)}</Notice>}
      <Panels slot="renewal" name={name} />
    </>
  )
}
