import { useState } from 'preact/hooks'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { CLUSTER } from '#shared/api/cluster.ts'
import { Copy } from '../components/copy.tsx'
import { Dialog } from '../components/dialog.tsx'
import { SelectField, TextField } from '../components/field.tsx'
import { splitList } from '../components/format.ts'
import { Notice, Problem } from '../components/notice.tsx'
import { TeamField } from '../definitions/ownership.tsx'
import { ApiError, call } from '../shell/api.ts'
import { useAction } from '../components/hooks.ts'

const ROLES = [
  { value: 'viewer', title: 'viewer: read-only access' },
  { value: 'editor', title: 'editor: write access, except to Teams and tokens' },
  { value: 'admin', title: 'admin: full access' },
  { value: 'gateway', title: 'gateway: lets a gateway connect' },
  { value: 'node', title: 'node: lets a node join' },
]

const DAY_MS = 86_400_000
const LIVES = [
  { value: '1', title: '1 day' },
  { value: '30', title: '30 days' },
  { value: '365', title: '1 year' },
  { value: '', title: 'No expiry' },
]

type Form = {
  readonly name: string
  readonly role: string
  readonly days: string
  readonly team: string
  readonly groups: string
  readonly description: string
}

const EMPTY: Form = {
  name: '',
  role: 'viewer',
  days: '30',
  team: '',
  groups: '',
  description: '',
}

/** Creates a token, and shows it once. */
export function NewToken({ onClose }: { readonly onClose: () => void }) {
  const [form, setForm] = useState(EMPTY)
  const [token, setToken] = useState<string | null>(null)
  const { run, error } = useAction(async () => {
    const line = `POST v1/tokens/${encodeURIComponent(form.name)}/issue`
    const json = { spec: buildSpec(form) }
    const made = await call<ResponseOf<typeof CLUSTER.issueToken>>(line, { json })
    setToken(made.token ?? '')
  })
  if (token !== null) {
    return (
      <Dialog title={`Token ${form.name}`} onClose={onClose}>
        <Notice type="warning">Store it now. It cannot be shown again.</Notice>
        <Copy label="Token" text={token} />
      </Dialog>
    )
  }
  const actions = (
    <button type="submit" form="new-token" class="primary">
      Create
    </button>
  )
  return (
    <Dialog title="Create token" cancel="Cancel" actions={actions} onClose={onClose}>
      <form id="new-token" onSubmit={run}>
        <Fields form={form} onChange={setForm} error={error} />
      </form>
      {error === null ? null : <Problem error={error} />}
    </Dialog>
  )
}

type FieldsProps = {
  readonly form: Form
  readonly onChange: (form: Form) => void
  readonly error: unknown
}

function Fields({ form, onChange, error }: FieldsProps) {
  const set = (member: keyof Form) => (value: string) => onChange({ ...form, [member]: value })
  const issues = error instanceof ApiError ? error.issues : []
  const issueOf = (path: string) => issues.find((issue) => issue.path === path)?.message
  return (
    <>
      <TextField
        label="Name"
        placeholder="ci"
        value={form.name}
        onInput={set('name')}
        isRequired
        error={issueOf('name')}
      />
      <SelectField label="Role" value={form.role} onInput={set('role')} choices={ROLES} />
      <SelectField label="Valid for" value={form.days} onInput={set('days')} choices={LIVES} />
      {isForUsers(form) ? (
        <TeamField
          none="All teams"
          hint="With a team, the token can neither see nor change the definitions of others."
          value={form.team}
          onInput={set('team')}
          error={issueOf('spec.team')}
          hasKubernetes
        />
      ) : null}
      {form.role === 'gateway' ? (
        <TextField
          label="Gateway groups"
          placeholder="shop, public"
          hint="The groups that a gateway may join. Leave empty for the group “default”."
          value={form.groups}
          onInput={set('groups')}
          error={issues.find(({ path }) => path.startsWith('spec.groups'))?.message}
        />
      ) : null}
      <TextField label="Description" value={form.description} onInput={set('description')} />
    </>
  )
}

/** Gateway and node tokens have fixed permissions. */
function isForUsers({ role }: Form): boolean {
  return role === 'viewer' || role === 'editor'
}

function buildSpec(form: Form): Readonly<Record<string, unknown>> {
  const { role, days, team, description } = form
  const groups = splitList(form.groups)
  return {
    role,
    ...(groups.length > 0 && role === 'gateway' ? { groups } : {}),
    ...(team !== '' && isForUsers(form) ? { team } : {}),
    ...(days === ''
      ? {}
      : { expiresAt: new Date(Date.now() + Number(days) * DAY_MS).toISOString() }),
    ...(description.trim() === '' ? {} : { description: description.trim() }),
  }
}
