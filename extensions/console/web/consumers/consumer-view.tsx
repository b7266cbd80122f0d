import { useState } from 'preact/hooks'
import { Confirm } from '../components/dialog.tsx'
import { toast } from '../components/toast.tsx'
import { DeleteButton } from '../definitions/delete-button.tsx'
import { savedText } from '../editor/save/rollout-notice.tsx'
import { saveDefinition } from '../editor/save/write.ts'
import { Panels } from '../shell/extensions.tsx'
import { useDefinitions } from '../shell/definitions.ts'
import { go } from '../shell/router.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { CONSUMERS } from '#shared/api/consumers.ts'
import { TextField } from '../components/field.tsx'
import { mergeEntitlements } from '#shared/callers/entitlements.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { Links } from '../definitions/kind-page.tsx'
import { AccessRules } from './access.tsx'
import { Usage } from './usage.tsx'
import { changeCredential, credentialState, type StoredConsumer } from './consumer.ts'
import { StateBadge } from './consumer-list.tsx'
import { Keys } from './keys.tsx'
import { NewSecret } from './new-secret.tsx'
import { userPart } from '#shared/definitions/comparable.ts'
import { DefinitionView, Fact } from '../definitions/definition-view.tsx'
import { isReadOnly, useMayEdit } from '../definitions/managed.tsx'
import { useMay } from '../shell/session.tsx'

const PARTS = { '': 'Overview', edit: 'Edit' }

/** Everything about one Consumer. */
export function ConsumerView({ name, part }: { readonly name: string; readonly part: string }) {
  const mayWrite = useMay('write')
  const actions = (consumer: StoredConsumer) =>
    mayWrite && !isReadOnly(consumer) ? <Actions consumer={consumer} /> : null
  return (
    <DefinitionView kind="Consumer" parts={PARTS} {...{ name, part, actions }}>
      {(consumer) => <Overview consumer={consumer} />}
    </DefinitionView>
  )
}

function Overview({ consumer }: { readonly consumer: StoredConsumer }) {
  const { name, labels = {}, spec = {} } = consumer
  const { keys = [], basic = [] } = spec.credentials ?? {}
  const access = useAccess(spec)
  return (
    <>
      <section class="panel facts">
        <Fact title="State">
          <StateBadge state={credentialState(spec, Date.now())} />
        </Fact>
        {spec.description ? <Fact title="Description">{spec.description}</Fact> : null}
        <Fact title="Plans">
          <Links plural="plans" names={spec.plans ?? []} />
        </Fact>
        <Fact title="Roles">{spec.roles?.join(', ') || 'None'}</Fact>
        <Fact title="Labels">
          {Object.entries(labels)
            .map(([label, value]) => `${label}: ${value}`)
            .join(', ') || 'None'}
        </Fact>
      </section>
      <section class="group">
        <h2>Access</h2>
        <p>{access.text}</p>
        {access.rules === null ? null : <AccessRules rules={access.rules} />}
      </section>
      <Keys consumer={name} keys={keys} />
      <Panels slot="traffic" name={`consumer:${name}`} />
      <Usage consumer={name} apis={access.rules?.map(({ api }) => api) ?? null} />
      <Passwords consumer={name} names={basic.map((each) => each.username)} />
    </>
  )
}

/** Returns what the Plans and keys of a Consumer allow. `rules` is null if they allow every API, or are unknown. */
function useAccess(spec: ConsumerSpec): {
  readonly text: string
  readonly rules: readonly AccessRule[] | null
} {
  const { items, isComplete } = useDefinitions<PlanSpec | undefined>('Plan')
  const plans = new Map(items.map((plan) => [plan.name, plan.spec ?? {}]))
  if (spec.plans?.some((name) => !plans.has(name)) === true)
    return {
      text: isComplete ? 'Its access depends on a Plan that you cannot read.' : '…',
      rules: null,
    }
  const allowed = mergeEntitlements(spec, plans).access?.map(({ rule }) => rule) ?? null
  const { keys = [], ...others } = spec.credentials ?? {}
  const hasOthers = Object.values(others).some((list = []) => list.length > 0)
  if (keys.length > 0 && !hasOthers && keys.every(({ apis }) => apis !== undefined)) {
    const apis = keys.flatMap((key) => key.apis ?? [])
    const rules = allowed?.filter(({ api }) => apis.includes(api)) ?? apis.map((api) => ({ api }))
    return { text: 'Its keys are restricted to these APIs:', rules }
  }
  if (allowed !== null) return { text: 'Its Plans restrict it to these APIs:', rules: allowed }
  return {
    text: 'It may call all APIs that accept it, except those that require a role or label that it does not have.',
    rules: null,
  }
}

/** Disables, enables or deletes a Consumer. */
function Actions({ consumer }: { readonly consumer: StoredConsumer }) {
  // The dialog keeps its question when the Consumer changes, which happens before gateways have the change.
  const [action, setAction] = useState<'Disable' | 'Enable' | null>(null)
  const { name, spec = {}, revision } = consumer
  const offered = spec.enabled === false ? 'Enable' : 'Disable'
  const change = async (): Promise<void> => {
    const next = { ...spec, enabled: action === 'Enable' }
    const definition = { ...userPart(consumer), spec: next }
    toast(savedText(await saveDefinition(definition, { ifRevision: revision })))
  }
  return (
    <div class="actions">
      <DeleteButton kind="Consumer" name={name} onDeleted={() => go(['consumers'])}>
        Its keys stop working immediately.
      </DeleteButton>
      <button type="button" onClick={() => setAction(offered)}>
        {offered}
      </button>
      {action !== null ? (
        <Confirm
          title={`${action} ${name}?`}
          action={action}
          isDanger={action === 'Disable'}
          onConfirm={change}
          onClose={() => setAction(null)}
        >
          <p>
            {action === 'Disable'
              ? 'All its requests are rejected until you enable it again. Its keys are kept.'
              : 'Its keys work again.'}
          </p>
        </Confirm>
      ) : null}
    </div>
  )
}

type PasswordResponse = ResponseOf<typeof CONSUMERS.setPassword>

type PasswordsProps = { readonly consumer: string; readonly names: readonly string[] }

/** User names for basic authentication. The node generates the passwords. */
function Passwords({ consumer, names }: PasswordsProps) {
  const mayWrite = useMayEdit()
  const [isAdding, setAdding] = useState(false)
  const [revoked, setRevoked] = useState<string | null>(null)
  const [made, setMade] = useState<PasswordResponse | null>(null)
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
        <p class="muted">None. They are needed only for APIs with the basic-auth plugin.</p>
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
  readonly onMade: (made: PasswordResponse) => void
  readonly onClose: () => void
}

function SetPassword({ consumer, onMade, onClose }: SetPasswordProps) {
  const [username, setUsername] = useState('')
  const set = async (): Promise<void> =>
    onMade(await changeCredential<PasswordResponse>(consumer, 'POST passwords', { username }))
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
