import { findKeyLocations } from '../apis/curl-text.ts'
import { useState } from 'preact/hooks'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { mergeEntitlements } from '#shared/callers/entitlements.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { isUsableBy, KUBERNETES_TEAM } from '#shared/definitions/ownership.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { Field, SelectField, type SelectFieldProps } from '../components/field.tsx'
import { useAction } from '../components/hooks.ts'
import { Notice, Problem } from '../components/notice.tsx'
import { TeamField } from '../definitions/ownership.tsx'
import { saveDefinition } from '../editor/save/write.ts'
import { ApiError, useApi } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { go, href } from '../shell/router.ts'
import { changeCredential, type MadeKey } from './consumer.ts'
import { ApiField } from './keys.tsx'
import { NewSecret } from './new-secret.tsx'

const SUGGESTIONS_MAX = 20

/** An empty `team` is that of the user's token, or the default one. */
type Place = { readonly team: string; readonly groups?: string[] }

/** Adds a Consumer with its first key. With `api`, the key is for that API alone, and the Consumer may already exist. */
export function AddConsumer({ api }: { readonly api: string | null }) {
  const plans = useDefinitions<PlanSpec | undefined>('Plan').items
  const consumers = useDefinitions<ConsumerSpec | undefined>('Consumer').items
  const apis = useDefinitions<ApiSpec>('Api').items
  const [form, setForm] = useState({ name: '', plan: '', team: '', only: api ?? '' })
  const set = (change: object): void => setForm({ ...form, ...change })
  const { name, only } = form
  const called = apis.find((each) => each.name === only)
  const { team, groups }: Place = called === undefined ? { team: form.team } : placeFor(called)
  const usable = plans.filter((each) => team === '' || isUsableBy(each, team))
  const plan = usable.some((each) => each.name === form.plan) ? form.plan : ''
  /** The Consumer that this page has added. If its key fails, the next attempt continues with it. */
  const [added, setAdded] = useState('')
  const [secret, setSecret] = useState<string | null>(null)
  const existing =
    api === null || added === name ? undefined : consumers.find((each) => each.name === name)
  const fresh = { ...(groups && { groups }), ...(plan !== '' && { plans: [plan] }) }
  const spec = existing === undefined ? fresh : (existing.spec ?? {})
  const { run, isBusy, error } = useAction(async () => {
    if (existing === undefined && added !== name) {
      setAdded(name)
      await addConsumer(name, team, spec).catch((reason: unknown) => {
        setAdded('')
        throw reason
      })
    }
    const json = {
      ...(existing === undefined && { name: 'first' }),
      ...(only !== '' && { apis: [only] }),
    }
    setSecret((await changeCredential<MadeKey>(name, 'POST keys', json)).secret ?? null)
  })
  const action =
    existing === undefined ? 'Add the Consumer and create a key' : `Create a key for ${name}`
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(api === null ? ['consumers'] : ['apis', api])}>{api ?? 'Consumers'}</a>
      </nav>
      <h1 tabIndex={-1}>{api === null ? 'Add a Consumer' : `Create a key for ${api}`}</h1>
      <form class="panel narrow" onSubmit={run}>
        <p class="muted">
          Each key belongs to a Consumer: a person or program that calls your APIs.
        </p>
        <NameField
          value={name}
          onInput={(text) => set({ name: text })}
          known={api === null ? null : consumers}
        />
        {only === '' && existing === undefined ? (
          <TeamField value={team} onInput={(text) => set({ team: text })} />
        ) : null}
        {existing === undefined ? (
          <PlanField plans={usable} value={plan} onInput={(text) => set({ plan: text })} />
        ) : null}
        <ApiField value={only} onInput={(text) => set({ only: text })} />
        <Denied {...{ spec, plans, only }} />
        {error === null ? null : <Problem error={error} />}
        <div class="actions">
          <button type="submit" class="primary" disabled={isBusy}>
            {isBusy ? 'Waiting for the gateways …' : action}
          </button>
        </div>
      </form>
      {secret === null ? null : <NewKey {...{ name, secret }} api={only} />}
    </>
  )
}

/**
 * The team and the groups that a new Consumer needs for an API. The APIs of Kubernetes accept only Consumers that list their
 * groups. These stay in the default team, which has the Plans.
 */
function placeFor(api: DefinitionResponse<ApiSpec>): Place {
  if (api.team !== KUBERNETES_TEAM) return { team: api.team ?? '' }
  return { team: '', groups: [...(api.spec.groups ?? [DEFAULT_GROUP])] }
}

type PlanFieldProps = Pick<SelectFieldProps, 'value' | 'onInput'> & {
  readonly plans: readonly { readonly name: string }[]
}

function PlanField({ plans, ...field }: PlanFieldProps) {
  if (plans.length === 0) return null
  const choices = [
    { value: '', title: 'None' },
    ...plans.map(({ name }) => ({ value: name, title: name })),
  ]
  return (
    <SelectField
      label="Plan"
      hint="What the Consumer may call, and how often."
      {...field}
      choices={choices}
    />
  )
}

type DeniedProps = {
  readonly spec: ConsumerSpec
  readonly plans: readonly DefinitionResponse<PlanSpec | undefined>[]
  readonly only: string
}

/** Warns if the Plans of the Consumer do not allow the API that the key is for. */
function Denied({ spec, plans, only }: DeniedProps) {
  const { access } = mergeEntitlements(
    spec,
    new Map(plans.map((each) => [each.name, each.spec ?? {}])),
  )
  const isDenied = only !== '' && access?.some(({ rule }) => rule.api === only) === false
  if (!isDenied) return null
  return (
    <Notice type="warning">
      The key will get 403, because no Plan of this Consumer allows {only}.
    </Notice>
  )
}

type NameProps = {
  readonly value: string
  readonly onInput: (name: string) => void
  /** The Consumers to suggest. Null: the name must be new. */
  readonly known: readonly { readonly name: string }[] | null
}

function NameField({ value, onInput, known }: NameProps) {
  const hint = 'Lower-case letters, digits, “-” and “.”. It cannot be changed later.'
  const suggested = known?.filter(({ name }) => name.includes(value)).slice(0, SUGGESTIONS_MAX)
  return (
    <Field
      label="Name of the Consumer"
      hint={known === null ? hint : 'An existing Consumer, or a new name.'}
    >
      {(input) => (
        <>
          <input
            {...input}
            type="text"
            list="consumers"
            placeholder="billing"
            autocomplete="off"
            required
            value={value}
            onInput={({ currentTarget }) =>
              onInput(currentTarget.value.toLowerCase().replaceAll(' ', '-'))
            }
          />
          <datalist id="consumers">
            {suggested?.map(({ name }) => (
              <option key={name} value={name} />
            ))}
          </datalist>
        </>
      )}
    </Field>
  )
}

/** Shows a new key, and where its API expects it. */
function NewKey({ name, secret, api }: Readonly<Record<'name' | 'secret' | 'api', string>>) {
  const { data } = useApi<DefinitionResponse<ApiSpec>>(
    api === '' ? null : `v1/apis/${encodeURIComponent(api)}`,
  )
  const all = [data?.spec, ...(data?.spec.routes ?? [])].map((each) =>
    findKeyLocations(each?.plugins),
  )
  const { header = 'X-Api-Key', query, cookie } = all.find(Boolean) || {}
  const [field] = [header || []].flat()
  const scheme = field?.toLowerCase() === 'authorization' ? 'Bearer ' : ''
  const sentAs =
    field === undefined
      ? { place: query ? 'query parameter' : 'cookie', text: `${query || cookie}=${secret}` }
      : { place: 'header', text: `${field}: ${scheme}${secret}` }
  return (
    <NewSecret
      title={`API key of ${name}`}
      {...{ secret, sentAs }}
      onClose={() => go(['consumers', name])}
    />
  )
}

async function addConsumer(name: string, team: string, spec: ConsumerSpec): Promise<void> {
  try {
    await saveDefinition(
      { kind: 'Consumer', name, ...(team !== '' && { team }), spec },
      { ifRevision: 0 },
    )
  } catch (error) {
    // The node reports a duplicate name as a revision conflict.
    if (!(error instanceof ApiError) || error.code !== 'REVISION_CONFLICT') throw error
    throw new Error(`The Consumer “${name}” already exists. Open it to create another key.`, {
      cause: error,
    })
  }
}
