import { useState } from 'preact/hooks'
import { Confirm } from '../components/dialog.tsx'
import { Notice, Waiting } from '../components/notice.tsx'
import { toast } from '../components/toast.tsx'
import { DeleteButton } from '../definitions/delete-button.tsx'
import { savedText } from '../editor/save/rollout-notice.tsx'
import { saveDefinition } from '../editor/save/write.ts'
import { Panels } from '../shell/extensions.tsx'
import { useApi } from '../shell/api.ts'
import { go } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import type { ResponseOf } from '../../shared/api/contract.ts'
import type { CONSUMERS, ConsumerUsage } from '../../shared/api/consumers.ts'
import { TextField } from '../components/field.tsx'
import { formatAgo, formatCount } from '../components/format.ts'
import { changeCredential, stateOf, type StoredConsumer } from './consumer.ts'
import { StateBadge } from './consumer-list.tsx'
import { Keys } from './keys.tsx'
import { NewSecret } from './new-secret.tsx'
import { DefinitionView, Fact } from '../definitions/definition-view.tsx'

const PARTS = { '': 'Keys and limits', edit: 'Edit' }

/** Everything about one Consumer. */
export function ConsumerView({ name, part }: { readonly name: string; readonly part: string }) {
  const mayWrite = useMay('write')
  const actions = (consumer: StoredConsumer) => (mayWrite ? <Actions consumer={consumer} /> : null)
  return (
    <DefinitionView kind="Consumer" parts={PARTS} {...{ name, part, actions }}>
      {(consumer) => <Overview consumer={consumer} />}
    </DefinitionView>
  )
}

function Overview({ consumer }: { readonly consumer: StoredConsumer }) {
  const { name, labels = {}, spec = {} } = consumer
  return (
    <>
      <section class="panel facts">
        <Fact title="State">
          <StateBadge state={stateOf(spec, Date.now())} />
        </Fact>
        <Fact title="Plans">{spec.plans?.join(', ') || 'none'}</Fact>
        <Fact title="Roles">{spec.roles?.join(', ') || 'none'}</Fact>
        <Fact title="Labels">
          {Object.entries(labels)
            .map(([label, value]) => `${label}: ${value}`)
            .join(', ') || 'none'}
        </Fact>
        <Panels slot="consumer" name={name} />
      </section>
      <Keys consumer={name} keys={spec.credentials?.keys ?? []} />
      <Passwords
        consumer={name}
        names={spec.credentials?.basic?.map((each) => each.username) ?? []}
      />
      <Usage consumer={name} />
    </>
  )
}

/** Disables, enables or deletes a Consumer. */
function Actions({ consumer }: { readonly consumer: StoredConsumer }) {
  const [isAsking, setAsking] = useState(false)
  const { kind, name, labels, spec = {}, revision } = consumer
  const isEnabled = spec.enabled !== false
  const change = async (): Promise<void> => {
    const next = { ...spec, enabled: !isEnabled }
    const definition = { kind, name, ...(labels && { labels }), spec: next }
    toast(savedText(await saveDefinition(definition, { ifRevision: revision })))
  }
  return (
    <div class="actions">
      <button type="button" onClick={() => setAsking(true)}>
        {isEnabled ? 'Disable' : 'Enable'}
      </button>
      <DeleteButton kind="Consumer" name={name} onDeleted={() => go(['consumers'])}>
        Its keys stop working immediately.
      </DeleteButton>
      {isAsking ? (
        <Confirm
          title={`${isEnabled ? 'Disable' : 'Enable'} ${name}?`}
          action={isEnabled ? 'Disable' : 'Enable'}
          isDanger={isEnabled}
          onConfirm={change}
          onClose={() => setAsking(false)}
        >
          <p>
            {isEnabled
              ? 'All its requests are rejected until you enable it again. Its keys are kept.'
              : 'Its keys work again.'}
          </p>
        </Confirm>
      ) : null}
    </div>
  )
}

type Made = ResponseOf<typeof CONSUMERS.setPassword>

type PasswordsProps = { readonly consumer: string; readonly names: readonly string[] }

/** User names for basic authentication. The node generates the passwords. */
function Passwords({ consumer, names }: PasswordsProps) {
  const mayWrite = useMay('write')
  const [isAdding, setAdding] = useState(false)
  const [revoked, setRevoked] = useState<string | null>(null)
  const [made, setMade] = useState<Made | null>(null)
  return (
    <section class="group">
      <div class="title">
        <h2>User names and passwords</h2>
        {mayWrite ? (
          <button type="button" onClick={() => setAdding(true)}>
            Set a password
          </button>
        ) : null}
      </div>
      {names.length === 0 ? (
        <p class="muted">None. APIs with the basic-auth plugin require them.</p>
      ) : (
        <ul class="credentials">
          {names.map((name) => (
            <li key={name}>
              <span>{name}</span>
              {mayWrite ? (
                <button
                  type="button"
                  class="plain danger"
                  aria-label={`Revoke ${name}`}
                  onClick={() => setRevoked(name)}
                >
                  Revoke
                </button>
              ) : null}
            </li>
          ))}
        </ul>
      )}
      {isAdding ? (
        <SetPassword consumer={consumer} onMade={setMade} onClose={() => setAdding(false)} />
      ) : null}
      {revoked === null ? null : (
        <Confirm
          title={`Revoke the password of ${revoked}?`}
          action="Revoke"
          isDanger
          onConfirm={async () => {
            await changeCredential(consumer, `DELETE passwords/${encodeURIComponent(revoked)}`)
            toast(`The password of ${revoked} was revoked.`)
          }}
          onClose={() => setRevoked(null)}
        >
          <p>Requests with this password get 401 immediately.</p>
        </Confirm>
      )}
      {made?.password === undefined ? null : (
        <NewSecret
          title={`Password of ${made.basic.username}`}
          secret={made.password}
          usage="Clients send it with the user name, by HTTP Basic authentication."
          onClose={() => setMade(null)}
        />
      )}
    </section>
  )
}

type SetPasswordProps = {
  readonly consumer: string
  readonly onMade: (made: Made) => void
  readonly onClose: () => void
}

function SetPassword({ consumer, onMade, onClose }: SetPasswordProps) {
  const [username, setUsername] = useState('')
  const set = async (): Promise<void> =>
    onMade(await changeCredential<Made>(consumer, 'POST passwords', { username }))
  return (
    <Confirm title="Set a password" action="Generate password" onConfirm={set} onClose={onClose}>
      <TextField
        label="User name"
        hint="If it exists, its password is replaced."
        value={username}
        onInput={setUsername}
        isRequired
      />
    </Confirm>
  )
}

type Source = ConsumerUsage['quotas'][number]['from']
type Count = Pick<ConsumerUsage['quotas'][number]['usage'][number], 'key' | 'used' | 'left'>

/** Limits and quotas of a Consumer, and what is left of them. */
function Usage({ consumer }: { readonly consumer: string }) {
  const path = `v1/consumers/${encodeURIComponent(consumer)}/usage`
  const { data, error } = useApi<ConsumerUsage>(path, {
    on: ['Consumer', 'Plan', 'Api'],
    everyMs: 5_000,
  })
  return (
    <section class="group">
      <h2>Limits and quotas</h2>
      {data === null ? <Waiting error={error} /> : <Meters {...data} />}
    </section>
  )
}

function Meters({ quotas, limits, silent }: ConsumerUsage) {
  if (quotas.length + limits.length === 0) {
    return <p class="muted">No limits apply from the Consumer, its Plans or its APIs.</p>
  }
  return (
    <>
      {silent.length === 0 ? null : (
        <Notice type="warning">
          Not included, because they are not responding:{' '}
          {silent.map(({ gateway }) => gateway).join(', ')}
        </Notice>
      )}
      <ul class="meters">
        {quotas.map(({ name, limit, period, from, usage }) => {
          const used = sum(usage)
          const [first] = usage
          return (
            <li key={`${name} ${sourceText(from)}`} class="panel">
              <strong>{name}</strong>
              <Meter label={name} used={used} limit={limit} />
              <span>
                {formatCount(used)} of {formatCount(limit)}
                {period === undefined ? '' : ` a ${period}`} used
              </span>
              <span class="muted">
                {sourceText(from)}
                {first?.endsAt ? `, resets ${formatAgo(first.endsAt)}` : ''}
              </span>
            </li>
          )
        })}
        {limits.map(({ name, limit, count, windowMs, from, usage }) => (
          <li key={`${name} ${sourceText(from)}`} class="panel">
            <strong>{name}</strong>
            {limit === undefined || usage === null ? null : (
              <Meter label={name} used={highest(usage)} limit={limit} />
            )}
            <span>{limitText({ limit, count, windowMs }, usage)}</span>
            <span class="muted">{sourceText(from)}</span>
          </li>
        ))}
      </ul>
    </>
  )
}

function Meter(props: { readonly label: string; readonly used: number; readonly limit: number }) {
  const { label, used, limit } = props
  return (
    <meter
      aria-label={`${label}: used`}
      min={0}
      max={Math.max(1, limit)}
      high={limit * 0.8}
      value={used}
    />
  )
}

function limitText(
  {
    limit,
    count = 'requests',
    windowMs,
  }: { limit: number | undefined; count: string | undefined; windowMs: number | undefined },
  usage: readonly Count[] | null,
): string {
  if (limit === undefined) return 'unlimited'
  const window = windowMs === undefined ? ' at a time' : ` in ${windowMs / 1_000} s`
  if (usage === null) return `${formatCount(limit)} ${count}${window}`
  return `${formatCount(highest(usage))} of ${formatCount(limit)} ${count}${window}`
}

function sum(usage: readonly Count[]): number {
  return usage.reduce((total, { used }) => total + used, 0)
}

/** Gateways count separately, and the one with the highest count rejects first. */
function highest(usage: readonly Count[]): number {
  return usage.reduce((most, { used }) => Math.max(most, used), 0)
}

function sourceText(from: Source): string {
  return from.type === 'consumer'
    ? 'its own'
    : `from ${from.type === 'plan' ? 'Plan' : 'Api'} ${from.name}`
}
