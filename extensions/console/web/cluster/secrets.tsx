import { useState } from 'preact/hooks'
import type { DefinitionPage } from '#shared/api/definitions.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { Confirm } from '../components/dialog.tsx'
import { splitList } from '../components/format.ts'
import { TextField } from '../components/field.tsx'
import { Unknown, Waiting } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { toast } from '../components/toast.tsx'
import type { SecretSpec } from '#shared/definitions/secrets/secret.ts'
import type { SecretStatus } from '#shared/api/certificates.ts'
import { Renewal } from '../definitions/certificates-page.tsx'
import { hasOwnership, listTeamColumns, TeamField, useTeams } from '../definitions/ownership.tsx'
import { call, useApi } from '../shell/api.ts'
import { useMay } from '../shell/session.tsx'
import { savedText } from '../editor/save/rollout-notice.tsx'
import { saveDefinition } from '../editor/save/write.ts'
import { userPart } from '#shared/definitions/comparable.ts'
import { teamOf } from '#shared/definitions/ownership.ts'
import { hasManager, managedBy } from '#shared/definitions/managed-by.ts'

type Secret = DefinitionResponse<SecretSpec>

type PendingAction =
  | { readonly what: 'write'; readonly secret: Secret | null }
  | { readonly what: 'share'; readonly secret: Secret }
  | { readonly what: 'delete'; readonly name: string }

/** Values that definitions use by name. They can be replaced, but nobody can read them. */
export function Secrets() {
  const { data, error } = useApi<DefinitionPage<SecretSpec>>('v1/secrets?limit=1000', {
    on: ['Secret'],
  })
  const statuses = useApi<{ items: readonly SecretStatus[] }>('v1/secret-status', {
    on: ['Secret'],
  })
  const [asked, setAsked] = useState<PendingAction | null>(null)
  const mayWrite = useMay('write')
  const hasTeams = useTeams().length > 0
  if (data === null) return <Waiting error={error} />
  const close = (): void => setAsked(null)
  const rotation = data.items.some(({ spec }) => spec.from !== undefined)
    ? [createRotationColumn(statuses.data?.items ?? null)]
    : []
  const columns = COLUMNS.toSpliced(1, 0, ...listTeamColumns(data.items), ...rotation)
  const action: Column<Secret> = {
    id: 'actions',
    title: 'Actions',
    cell: (secret) =>
      hasManager(secret) ? (
        <span class="muted">Managed by {managedBy(secret)?.manager}</span>
      ) : (
        <>
          {secret.spec.from === undefined ? (
            <button type="button" class="plain" onClick={() => setAsked({ what: 'write', secret })}>
              Replace
            </button>
          ) : null}
          {hasTeams || hasOwnership(secret) ? (
            <button type="button" class="plain" onClick={() => setAsked({ what: 'share', secret })}>
              Share
            </button>
          ) : null}
          <button
            type="button"
            class="plain danger"
            onClick={() => setAsked({ what: 'delete', name: secret.name })}
          >
            Delete
          </button>
        </>
      ),
  }
  return (
    <>
      {mayWrite ? (
        <div class="actions">
          <button
            type="button"
            class="primary"
            onClick={() => setAsked({ what: 'write', secret: null })}
          >
            Add a Secret
          </button>
        </div>
      ) : null}
      <Table
        label="Secrets"
        rows={data.items}
        columns={mayWrite ? [...columns, action] : columns}
        keyOf={({ name }) => name}
        empty="No Secrets yet. Definitions refer to Secrets by name, which keeps their values out of your files."
      />
      {asked?.what === 'write' ? <WriteSecret secret={asked.secret} onClose={close} /> : null}
      {asked?.what === 'share' ? <ShareSecret secret={asked.secret} onClose={close} /> : null}
      {asked?.what === 'delete' ? <DeleteSecret name={asked.name} onClose={close} /> : null}
    </>
  )
}

const COLUMNS: readonly Column<Secret>[] = [
  { id: 'name', title: 'Name', cell: ({ name }) => name, sort: ({ name }) => name },
  {
    id: 'hosts',
    title: 'May be sent to',
    cell: ({ spec }) => spec.hosts?.join(', ') ?? 'any host that a definition specifies',
    isWide: true,
  },
  {
    id: 'description',
    title: 'Description',
    cell: ({ spec }) => spec.description ?? '',
    isWide: true,
  },
  { id: 'revision', title: 'Since revision', cell: ({ revision }) => revision, isNumber: true },
]

type WriteProps = { readonly secret: Secret | null; readonly onClose: () => void }

function WriteSecret({ secret, onClose }: WriteProps) {
  const [name, setName] = useState(secret?.name ?? '')
  const [value, setValue] = useState('')
  const [team, setTeam] = useState('')
  const write = async (): Promise<void> => {
    const guard =
      secret === null ? { 'if-none-match': '*' } : { 'if-match': `"${secret.revision}"` }
    const { labels, sharedWith } = secret ?? {}
    await call(`PUT v1/secrets/${encodeURIComponent(name)}`, {
      headers: guard,
      json: { ...(team !== '' && { team }), sharedWith, labels, spec: { ...secret?.spec, value } },
    })
    toast(`Secret ${name} was saved.`)
  }
  return (
    <Confirm
      title={secret === null ? 'Add a Secret' : `Replace ${secret.name}`}
      action="Save"
      onConfirm={write}
      onClose={onClose}
    >
      <p>The value is encrypted before it is stored. It can be replaced, but never read again.</p>
      {secret === null ? (
        <TextField label="Name" value={name} onInput={setName} isRequired />
      ) : null}
      {secret === null ? <TeamField value={team} onInput={setTeam} /> : null}
      <TextField label="Value" type="password" value={value} onInput={setValue} isRequired />
    </Confirm>
  )
}

function ShareSecret({
  secret,
  onClose,
}: {
  readonly secret: Secret
  readonly onClose: () => void
}) {
  const { name, labels, spec, revision } = secret
  const [team, setTeam] = useState(teamOf(secret))
  const [teams, setTeams] = useState(secret.sharedWith?.join(', ') ?? '')
  const [hosts, setHosts] = useState(spec.hosts?.join(', ') ?? '')
  const write = async (): Promise<void> => {
    const [sharedWith, listed] = [splitList(teams), splitList(hosts)]
    // Without `hosts`, it could be sent anywhere.
    const isLimited = listed.length > 0 || sharedWith.length > 0 || spec.hosts !== undefined
    const next = { ...spec, ...(isLimited && { hosts: listed }) }
    const definition = userPart({ kind: 'Secret', name, team, sharedWith, labels, spec: next })
    toast(savedText(await saveDefinition(definition, { ifRevision: revision })))
  }
  return (
    <Confirm title={`Share ${name}`} action="Save" onConfirm={write} onClose={onClose}>
      <TeamField value={team} onInput={setTeam} />
      <TextField
        label="Shared with"
        hint="Other teams, separated by commas, or * for all. The routes of a team that you remove respond with 503 if they use it."
        value={teams}
        onInput={setTeams}
      />
      <TextField
        label="May be sent to"
        hint="Hosts, separated by commas. A shared Secret is sent nowhere else."
        value={hosts}
        onInput={setHosts}
      />
    </Confirm>
  )
}

function DeleteSecret({ name, onClose }: { readonly name: string; readonly onClose: () => void }) {
  const remove = async (): Promise<void> => {
    await call(`DELETE v1/secrets/${encodeURIComponent(name)}`)
    toast(`Secret ${name} was deleted.`)
  }
  return (
    <Confirm title={`Delete ${name}`} action="Delete" isDanger onConfirm={remove} onClose={onClose}>
      <p>A Secret cannot be deleted while a definition uses it.</p>
    </Confirm>
  )
}

/** `statuses` is null until they have loaded. */
function createRotationColumn(statuses: readonly SecretStatus[] | null): Column<Secret> {
  return {
    id: 'source',
    title: 'Rotation',
    cell: ({ name }) =>
      statuses === null ? (
        <Unknown />
      ) : (
        <Renewal {...statuses.find((each) => each.name === name)} />
      ),
  }
}
