import type { FunctionComponent } from 'preact'
import { useState } from 'preact/hooks'
import { Tabs } from '../components/tabs.tsx'
import type { PageProps } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import type { Cluster, Member } from '#shared/api/cluster.ts'
import { Notice, Problem, Waiting } from '../components/notice.tsx'
import { Ago } from '../components/time.tsx'
import { call, download, useApi } from '../shell/api.ts'
import { useMay } from '../shell/session.tsx'
import type { DefinitionPage } from '#shared/api/definitions.ts'
import { Confirm } from '../components/dialog.tsx'
import { TextField } from '../components/field.tsx'
import { formatTime } from '../components/format.ts'
import { Table, type Column } from '../components/table.tsx'
import { toast } from '../components/toast.tsx'
import type { RevocationSpec, TokenSpec } from '#shared/definitions/consumers/access.ts'
import './cluster.css'
import { Members } from './members.tsx'
import { Secrets } from './secrets.tsx'
import { NewToken } from './new-token.tsx'
import { useAction } from '../components/hooks.ts'

const PARTS: readonly {
  readonly path: string
  readonly title: string
  readonly Content: FunctionComponent
}[] = [
  { path: '', title: 'Nodes', Content: Members },
  { path: 'tokens', title: 'Tokens', Content: Tokens },
  { path: 'secrets', title: 'Secrets', Content: Secrets },
  { path: 'backups', title: 'Backups', Content: Backups },
]

/** `#/cluster`: nodes, tokens, Secrets and backups. */
export function ClusterPage({ path }: PageProps) {
  const [part = ''] = path
  const current = PARTS.find((each) => each.path === part)
  return (
    <>
      <h1 tabIndex={-1}>Cluster</h1>
      <Tabs
        label="Sections of the cluster"
        tabs={PARTS.map((each) => ({
          title: each.title,
          href: href(each.path === '' ? ['cluster'] : ['cluster', each.path]),
          isCurrent: each === current,
        }))}
      />
      {current === undefined ? <p>There is no such section.</p> : <current.Content />}
    </>
  )
}

/** Each node's scheduled backups, and a backup download. */
function Backups() {
  const { data, error } = useApi<Cluster>('v1/cluster', { everyMs: 10_000 })
  const mayOperate = useMay('operate')
  if (data === null) return <Waiting error={error} />
  const scheduled = data.members.filter(({ backup }) => backup !== null)
  return (
    <>
      {scheduled.length === 0 ? (
        <Notice type="info">
          Scheduled backups are off. Start nodes with <code>--backup-every 1h --backup-to DIR</code>{' '}
          to enable them.
        </Notice>
      ) : (
        <ul class="rows panel">
          {scheduled.map((member) => (
            <li key={member.name}>
              <span>
                {member.name} <span class="muted">to {member.backup?.to}</span>
              </span>
              <BackupState member={member} />
            </li>
          ))}
        </ul>
      )}
      {mayOperate ? (
        <section class="panel">
          <h2>Take a backup now</h2>
          <p>
            One file with all data of the cluster: definitions, sealed Secrets and token hashes.
            Store it as securely as your keys. <code>raftway backup restore</code> restores it.
          </p>
          <Download />
        </section>
      ) : null}
    </>
  )
}

function Download() {
  const { run, isBusy, error } = useAction(() => download('v1/snapshot', 'raftway.backup'))
  return (
    <>
      {error === null ? null : <Problem error={error} />}
      <p class="actions">
        <button type="button" disabled={isBusy} onClick={run}>
          Download
        </button>
      </p>
    </>
  )
}

function BackupState({ member }: { readonly member: Member }) {
  const { last = null, failure = null } = member.backup ?? {}
  if (failure !== null) {
    return (
      <span class="bad">
        failing since <Ago time={failure.since} />: {failure.reason}
      </span>
    )
  }
  if (last === null) return <span class="muted">none yet</span>
  return (
    <span>
      revision {last.revision}, <Ago time={last.at} />
    </span>
  )
}

type Row = Omit<TokenSpec, 'hash'> & { readonly name: string; readonly isRevoked: boolean }

/** Lists, creates and revokes API tokens. A token's value is shown only once. */
function Tokens() {
  const tokens = useApi<DefinitionPage<TokenSpec>>('v1/tokens?limit=1000', { on: ['Token'] })
  const revocations = useApi<DefinitionPage<RevocationSpec>>('v1/revocations?limit=1000', {
    on: ['Revocation'],
  })
  const [asked, setAsked] = useState<string | null>(null)
  const [isMaking, setMaking] = useState(false)
  const mayOperate = useMay('operate')
  if (tokens.data === null || revocations.data === null)
    return <Waiting error={tokens.error ?? revocations.error} />
  const revoked = new Set(revocations.data.items.map(({ spec }) => spec.token))
  const rows: readonly Row[] = [
    { name: 'bootstrap', role: 'admin' as const, description: 'The first token of the cluster' },
    ...tokens.data.items.map(({ name, spec }) => ({ name, ...spec })),
  ].map((row) => ({ ...row, isRevoked: revoked.has(row.name) }))
  const action: Column<Row> = {
    id: 'actions',
    title: 'Actions',
    cell: ({ name, isRevoked }) =>
      isRevoked ? null : (
        <button type="button" class="plain danger" onClick={() => setAsked(name)}>
          Revoke
        </button>
      ),
  }
  return (
    <>
      {mayOperate ? (
        <div class="actions">
          <button type="button" class="primary" onClick={() => setMaking(true)}>
            Create token
          </button>
        </div>
      ) : null}
      <Table
        label="Tokens"
        rows={rows}
        columns={mayOperate ? [...COLUMNS, action] : COLUMNS}
        keyOf={({ name }) => name}
        empty="There are no tokens."
      />
      {isMaking ? <NewToken onClose={() => setMaking(false)} /> : null}
      {asked === null ? null : <Revoke name={asked} onClose={() => setAsked(null)} />}
    </>
  )
}

function Revoke({ name, onClose }: { readonly name: string; readonly onClose: () => void }) {
  const [reason, setReason] = useState('')
  const revoke = async (): Promise<void> => {
    const spec = { token: name, ...(reason === '' ? {} : { reason }) }
    await call(`PUT v1/revocations/${encodeURIComponent(name)}`, { json: { spec } })
    toast(`Token ${name} was revoked.`)
  }
  return (
    <Confirm title={`Revoke ${name}`} action="Revoke" isDanger onConfirm={revoke} onClose={onClose}>
      <p>Every node rejects the token immediately. This cannot be undone.</p>
      <TextField label="Reason" value={reason} onInput={setReason} />
    </Confirm>
  )
}

const COLUMNS: readonly Column<Row>[] = [
  { id: 'name', title: 'Name', cell: ({ name }) => name, sort: ({ name }) => name },
  { id: 'role', title: 'Role', cell: ({ role }) => role, sort: ({ role }) => role },
  { id: 'state', title: 'State', cell: tokenState },
  { id: 'limits', title: 'Limited to', cell: limitsText, isWide: true },
  { id: 'end', title: 'Ends with', cell: ({ lastFour }) => lastFour ?? '', isWide: true },
  {
    id: 'description',
    title: 'Description',
    cell: ({ description }) => description ?? '',
    isWide: true,
  },
]

function tokenState({ isRevoked, expiresAt }: Row) {
  if (isRevoked) return <span class="badge bad">revoked</span>
  if (expiresAt === undefined) return <span class="badge good">valid</span>
  if (Date.parse(expiresAt) <= Date.now()) return <span class="badge">expired</span>
  return <span class="badge good">until {formatTime(expiresAt)}</span>
}

function limitsText({ kinds = [], groups = [], team }: Row): string {
  const teams = team === undefined ? [] : [`team ${team}`]
  return [...teams, ...kinds, ...groups.map((group) => `group ${group}`)].join(', ')
}
