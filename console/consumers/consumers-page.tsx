import { useState } from 'preact/hooks'
import type { PageProps } from '../shell/extensions.tsx'
import { SelectField, TextField } from '../components/field.tsx'
import { Problem } from '../components/notice.tsx'
import { saveDefinition } from '../editor/save/write.ts'
import { ApiError } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { go, href } from '../shell/router.ts'
import { ADD, changeCredential, type MadeKey } from './consumer.ts'
import { ConsumerList } from './consumer-list.tsx'
import { ConsumerView } from './consumer-view.tsx'
import './consumers.css'
import { NewSecret } from './new-secret.tsx'
import { useAction } from '../components/hooks.ts'

/** `#/consumers`: the list. `#/consumers/NAME/PART`: one Consumer. */
export function ConsumersPage({ path, query }: PageProps) {
  const [name, part = ''] = path
  // The page of an API links here to make a key for it.
  if (name === ADD || (name === undefined && query['new'] === 'key')) return <AddConsumer />
  if (name === undefined) return <ConsumerList query={query} />
  return <ConsumerView key={name} name={name} part={part} />
}

/** Adds a Consumer and creates its first API key. */
function AddConsumer() {
  const plans = useDefinitions('Plan').items
  const [name, setName] = useState('')
  const [plan, setPlan] = useState('')
  const [secret, setSecret] = useState<string | null>(null)
  const { run, isBusy, error } = useAction(async () => {
    const spec = plan === '' ? {} : { plans: [plan] }
    await saveDefinition({ kind: 'Consumer', name, spec }, { ifRevision: 0 }).catch(
      (reason: unknown) => {
        throw taken(reason, name)
      },
    )
    const made = await changeCredential<MadeKey>(name, 'POST keys', { name: 'first' })
    setSecret(made.secret ?? null)
  })
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['consumers'])}>Consumers</a>
      </nav>
      <h1 tabIndex={-1}>Add a Consumer</h1>
      <form class="panel narrow" onSubmit={run}>
        <p class="muted">
          A Consumer is a person or program that calls your APIs. To add a key to an existing
          Consumer, <a href={href(['consumers'])}>open it</a>.
        </p>
        <TextField
          label="Name"
          hint="Lower-case letters, digits, “-” and “.”. It cannot be changed later."
          value={name}
          placeholder="billing"
          onInput={(text) => setName(text.toLowerCase().replaceAll(' ', '-'))}
          isRequired
        />
        {plans.length === 0 ? null : (
          <SelectField
            label="Plan"
            hint="What the Consumer may call, and how often."
            value={plan}
            onInput={setPlan}
            choices={[
              { value: '', title: 'None' },
              ...plans.map((each) => ({ value: each.name, title: each.name })),
            ]}
          />
        )}
        {error === null ? null : <Problem error={error} />}
        <div class="actions">
          <button type="submit" class="primary" disabled={isBusy}>
            {isBusy ? 'Waiting for the gateways …' : 'Add the Consumer and create a key'}
          </button>
        </div>
      </form>
      {secret === null ? null : (
        <NewSecret
          title={`API key of ${name}`}
          secret={secret}
          onClose={() => go(['consumers', name])}
        />
      )}
    </>
  )
}

/** The node reports a duplicate name as a revision conflict. Users need to see that the name is taken. */
function taken(error: unknown, name: string): unknown {
  if (!(error instanceof ApiError) || error.code !== 'REVISION_CONFLICT') return error
  return new Error(`The Consumer “${name}” already exists. Open it to create another key.`)
}
