import { useState } from 'preact/hooks'
import type { ApiKey } from '#shared/api/consumers.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { Confirm } from '../components/dialog.tsx'
import { SelectField, TextField, type SelectFieldProps } from '../components/field.tsx'
import { formatAgo, formatSome } from '../components/format.ts'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import { toast } from '../components/toast.tsx'
import { useDefinitions } from '../shell/definitions.ts'
import { useKeyUses } from '../shell/extensions.tsx'
import { StateBadge } from './consumer-list.tsx'
import { changeCredential, keyText, credentialState, type MadeKey } from './consumer.ts'
import { NewSecret } from './new-secret.tsx'
import { useMayEdit } from '../definitions/managed.tsx'

type PendingAction = { readonly action: 'create' | 'rotate' | 'revoke'; readonly key: string }

/** The API keys of a Consumer, which can be created, rotated and revoked. */
export function Keys({
  consumer,
  keys,
}: {
  readonly consumer: string
  readonly keys: readonly ApiKey[]
}) {
  const mayWrite = useMayEdit()
  const uses = useKeyUses(consumer)
  const [asked, setAsked] = useState<PendingAction | null>(null)
  const [made, setMade] = useState<MadeKey | null>(null)
  const props = { consumer, onMade: setMade, onClose: () => setAsked(null) }
  return (
    <section class="group">
      <div class="title">
        <h2>API keys</h2>
        {mayWrite ? (
          <button type="button" onClick={() => setAsked({ action: 'create', key: '' })}>
            Create key
          </button>
        ) : null}
      </div>
      <Table
        label="API keys"
        rows={keys}
        columns={columns(setAsked, uses).filter(({ id }) => mayWrite || id !== 'actions')}
        keyOf={({ name }) => name}
        empty="No keys yet."
        sortParameter="keys"
      />
      {asked?.action === 'create' ? <CreateKey {...props} /> : null}
      {asked?.action === 'rotate' ? <RotateKey {...props} name={asked.key} /> : null}
      {asked?.action === 'revoke' ? (
        <Confirm
          title={`Revoke the key ${asked.key}?`}
          action="Revoke"
          isDanger
          onConfirm={async () => {
            await changeCredential(consumer, `DELETE keys/${encodeURIComponent(asked.key)}`)
            toast(`The key ${asked.key} was revoked.`)
          }}
          onClose={props.onClose}
        >
          <p>Requests with this key get 401 immediately. This cannot be undone.</p>
        </Confirm>
      ) : null}
      {made?.secret === undefined ? null : (
        <NewSecret
          title={`Key ${made.key?.name ?? ''} of ${consumer}`}
          secret={made.secret}
          onClose={() => setMade(null)}
        />
      )}
    </section>
  )
}

function columns(
  ask: (asked: PendingAction) => void,
  uses: ReadonlyMap<string, string> | null,
): readonly Column<ApiKey>[] {
  const lastUsed: Column<ApiKey> = {
    id: 'used',
    title: 'Last used',
    cell: ({ name }) => {
      const time = uses?.get(name)
      return time === undefined ? 'no record' : <Ago time={time} />
    },
    sort: ({ name }) => uses?.get(name) ?? '',
  }
  return [
    { id: 'name', title: 'Name', cell: ({ name }) => name, sort: ({ name }) => name },
    { id: 'key', title: 'Key', cell: (key) => <code>{keyText(key)}</code>, isWide: true },
    { id: 'apis', title: 'APIs', cell: ({ apis }) => formatSome(apis ?? ['All']), isWide: true },
    {
      id: 'state',
      title: 'State',
      cell: (key) => <StateBadge state={credentialState(key, Date.now())} />,
    },
    {
      id: 'created',
      title: 'Created',
      cell: ({ createdAt }) => (createdAt === undefined ? '' : <Ago time={createdAt} />),
      sort: ({ createdAt = '' }) => createdAt,
      isWide: true,
    },
    {
      id: 'expires',
      title: 'Expires',
      cell: ({ expiresAt }) => (expiresAt === undefined ? 'never' : formatAgo(expiresAt)),
      sort: ({ expiresAt = '9' }) => expiresAt,
      isWide: true,
    },
    ...(uses === null ? [] : [lastUsed]),
    {
      id: 'actions',
      title: 'Actions',
      cell: ({ name }) => (
        <>
          <button
            type="button"
            class="plain"
            aria-label={`Rotate ${name}`}
            onClick={() => ask({ action: 'rotate', key: name })}
          >
            Rotate
          </button>{' '}
          <button
            type="button"
            class="plain danger"
            aria-label={`Revoke ${name}`}
            onClick={() => ask({ action: 'revoke', key: name })}
          >
            Revoke
          </button>
        </>
      ),
    },
  ]
}

type KeyDialogProps = {
  readonly consumer: string
  readonly onMade: (made: MadeKey) => void
  readonly onClose: () => void
}

const DAY_SECONDS = 86_400

const LIFETIMES = [
  { value: '', title: 'Never' },
  { value: String(30 * DAY_SECONDS), title: 'In 30 days' },
  { value: String(90 * DAY_SECONDS), title: 'In 90 days' },
  { value: String(365 * DAY_SECONDS), title: 'In a year' },
]

function CreateKey({ consumer, onMade, onClose }: KeyDialogProps) {
  const [name, setName] = useState('')
  const [ttl, setTtl] = useState('')
  const [api, setApi] = useState('')
  const make = async (): Promise<void> => {
    const json = {
      ...(name === '' ? {} : { name }),
      ...(api === '' ? {} : { apis: [api] }),
      ...(ttl === '' ? {} : { ttlSeconds: Number(ttl) }),
    }
    onMade(await changeCredential<MadeKey>(consumer, 'POST keys', json))
  }
  return (
    <Confirm title="Create key" action="Create" onConfirm={make} onClose={onClose}>
      <TextField
        label="Name"
        hint="What it is for, such as “production”. Leave empty to generate a name."
        value={name}
        onInput={setName}
      />
      <ApiField value={api} onInput={setApi} />
      <SelectField label="Expires" value={ttl} onInput={setTtl} choices={LIFETIMES} />
    </Confirm>
  )
}

/** Selects the API that a new key is restricted to. Empty: none. */
export function ApiField({ value, onInput }: Pick<SelectFieldProps, 'value' | 'onInput'>) {
  const apis = useDefinitions<ApiSpec>('Api').items.filter(({ spec }) => spec.internal !== true)
  const names = new Set([value, ...apis.map(({ name }) => name)])
  names.delete('')
  const choices = [
    { value: '', title: 'All APIs that the Consumer may call' },
    ...[...names].sort().map((name) => ({ value: name, title: `Only ${name}` })),
  ]
  return <SelectField label="Valid for" {...{ value, onInput, choices }} />
}

const OVERLAPS = [
  { value: '0', title: 'Stops working immediately' },
  { value: '3600', title: 'Works for another hour' },
  { value: String(DAY_SECONDS), title: 'Works for another day' },
  { value: String(7 * DAY_SECONDS), title: 'Works for another week' },
]

function RotateKey({
  name,
  consumer,
  onMade,
  onClose,
}: KeyDialogProps & { readonly name: string }) {
  const [overlap, setOverlap] = useState(String(DAY_SECONDS))
  const rotate = async (): Promise<void> => {
    const path = `POST keys/${encodeURIComponent(name)}/rotate`
    const json = { overlapSeconds: Number(overlap) }
    onMade(await changeCredential<MadeKey>(consumer, path, json))
  }
  return (
    <Confirm title={`Rotate the key ${name}`} action="Rotate" onConfirm={rotate} onClose={onClose}>
      <p>A new key replaces it. Callers have time to switch.</p>
      <SelectField label="The old key" value={overlap} onInput={setOverlap} choices={OVERLAPS} />
    </Confirm>
  )
}
