import { useState } from 'preact/hooks'
import { Confirm } from '../components/dialog.tsx'
import { Waiting } from '../components/notice.tsx'
import { Tabs } from '../components/tabs.tsx'
import { toast } from '../components/toast.tsx'
import { DeleteButton } from '../definitions/delete-button.tsx'
import { Gone } from '../definitions/gone.tsx'
import { LazyEditor } from '../editor/lazy-editor.tsx'
import { savedText } from '../editor/save/rollout-notice.tsx'
import { saveDefinition } from '../editor/save/write.ts'
import { Panels } from '../shell/extensions.tsx'
import { useApi } from '../shell/api.ts'
import { go, href } from '../shell/router.ts'
import { stateOf, type StoredConsumer } from './consumer.ts'
import { useMay } from '../shell/session.tsx'
import { StateBadge } from './consumer-list.tsx'
import { Keys } from './keys.tsx'
import { Passwords } from './passwords.tsx'
import { Usage } from './usage.tsx'

const PARTS = [
  { id: '', title: 'Keys and limits' },
  { id: 'edit', title: 'Edit' },
] as const

/** Everything about one Consumer. */
export function ConsumerView({ name, part }: { readonly name: string; readonly part: string }) {
  const path = `v1/consumers/${encodeURIComponent(name)}`
  const { data, error } = useApi<StoredConsumer>(path, { on: ['Consumer'] })
  const isGone = error?.status === 404
  const mayWrite = useMay('write')
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['consumers'])}>Consumers</a>
      </nav>
      <div class="title">
        <h1 tabIndex={-1}>{name}</h1>
        {data === null || isGone || !mayWrite ? null : <Actions consumer={data} />}
      </div>
      {isGone ? (
        <Gone kind="Consumer" name={name} />
      ) : (
        <>
          <Tabs
            label="Sections of the Consumer"
            tabs={PARTS.map(({ id, title }) => ({
              title,
              href: href(['consumers', name, ...(id === '' ? [] : [id])]),
              isCurrent: id === part,
            }))}
          />
          {data === null ? <Waiting error={error} /> : null}
          {data !== null && part === 'edit' ? (
            <LazyEditor kind="Consumer" name={name} onSaved={() => go(['consumers', name])} />
          ) : null}
          {data !== null && part !== 'edit' ? <Overview consumer={data} /> : null}
        </>
      )}
    </>
  )
}

function Overview({ consumer }: { readonly consumer: StoredConsumer }) {
  const { name, labels = {}, spec = {} } = consumer
  return (
    <>
      <section class="panel facts">
        <div>
          <span class="muted">State</span>
          <div>
            <StateBadge state={stateOf(spec, Date.now())} />
          </div>
        </div>
        <div>
          <span class="muted">Plans</span>
          <div>{spec.plans?.join(', ') || 'none'}</div>
        </div>
        <div>
          <span class="muted">Roles</span>
          <div>{spec.roles?.join(', ') || 'none'}</div>
        </div>
        <div>
          <span class="muted">Labels</span>
          <div>
            {Object.entries(labels)
              .map(([label, value]) => `${label}: ${value}`)
              .join(', ') || 'none'}
          </div>
        </div>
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
