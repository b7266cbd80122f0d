import { useState } from 'preact/hooks'
import type { History, Revision } from '#shared/api/config.ts'
import { Waiting } from '../components/notice.tsx'
import { Ago } from '../components/time.tsx'
import { DifferenceList } from '../history/differences.tsx'
import { useApi } from '../shell/api.ts'
import { href } from '../shell/router.ts'
import { useIsManaged } from '../definitions/managed.tsx'

const CHANGES_SHOWN = 25

/** The latest changes of an API, each with its differences. */
export function ApiHistory({ name }: { readonly name: string }) {
  const { data, error } = useApi<History>(
    `v1/history?kind=Api&name=${encodeURIComponent(name)}&limit=${CHANGES_SHOWN}`,
    { on: ['Api'] },
  )
  if (data === null) return <Waiting error={error} />
  return (
    <>
      {data.items.length === 0 ? (
        <p class="empty">The history has no changes of this API.</p>
      ) : null}
      <div class="api-changes">
        {data.items.map((change, at) => (
          <Change key={change.revision} {...{ name, change }} isLatest={at === 0} />
        ))}
      </div>
      {data.cursor === null ? null : (
        <p>
          <a href={href(['history'], { kind: 'Api', name })}>Show older changes</a>
        </p>
      )}
    </>
  )
}

type ChangeProps = { readonly name: string; readonly change: Revision; readonly isLatest: boolean }

function Change({ name, change, isLatest }: ChangeProps) {
  const { revision, at, author, message } = change
  const [isOpen, setOpen] = useState(isLatest)
  const isManaged = useIsManaged()
  return (
    <details
      class="panel"
      open={isOpen}
      onToggle={({ currentTarget }) => setOpen(currentTarget.open)}
    >
      <summary>
        <strong>{message ?? `Revision ${revision}`}</strong>{' '}
        <span class="muted">
          <Ago time={at} /> by {author}
        </span>
      </summary>
      {isOpen ? (
        <div class="api-change">
          <DifferenceList
            from={revision - 1}
            to={revision}
            only={new Set([`Api/${name}`])}
            empty="No differences."
          />
          <a href={href(['history', String(revision)])}>
            Open revision {revision} to review {isManaged ? 'it' : 'or revert it'}
          </a>
        </div>
      ) : null}
    </details>
  )
}
