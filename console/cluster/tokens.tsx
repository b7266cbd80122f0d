import { useState } from 'preact/hooks'
import type { DefinitionPage } from '../../shared/api/definitions.ts'
import { Confirm } from '../components/dialog.tsx'
import { TextField } from '../components/field.tsx'
import { formatTime } from '../components/format.ts'
import { Waiting } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { toast } from '../components/toast.tsx'
import type { RevocationSpec, TokenSpec } from '../../shared/definitions/consumers/access.ts'
import { call, useApi } from '../shell/api.ts'
import { useMay } from '../shell/session.tsx'
import { NewToken } from './new-token.tsx'

type Row = Omit<TokenSpec, 'hash'> & { readonly name: string; readonly isRevoked: boolean }

/** Lists, creates and revokes API tokens. A token's value is shown only once. */
export function Tokens() {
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
            New token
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
      <TextField label="Why" value={reason} onInput={setReason} />
    </Confirm>
  )
}

const COLUMNS: readonly Column<Row>[] = [
  { id: 'name', title: 'Name', cell: ({ name }) => name, sort: ({ name }) => name },
  { id: 'role', title: 'Role', cell: ({ role }) => role, sort: ({ role }) => role },
  { id: 'state', title: 'State', cell: stateOf },
  { id: 'limits', title: 'Limited to', cell: limitsText, isWide: true },
  { id: 'end', title: 'Ends with', cell: ({ lastFour }) => lastFour ?? '', isWide: true },
  {
    id: 'description',
    title: 'Description',
    cell: ({ description }) => description ?? '',
    isWide: true,
  },
]

function stateOf({ isRevoked, expiresAt }: Row) {
  if (isRevoked) return <span class="badge bad">revoked</span>
  if (expiresAt === undefined) return <span class="badge good">valid</span>
  if (Date.parse(expiresAt) <= Date.now()) return <span class="badge">expired</span>
  return <span class="badge good">until {formatTime(expiresAt)}</span>
}

function limitsText({ kinds = [], scope }: Row): string {
  const labels = Object.entries(scope?.labels ?? {}).map(([key, value]) => `${key}=${value}`)
  return [...kinds, ...labels].join(', ')
}
