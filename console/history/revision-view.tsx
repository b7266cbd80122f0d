import { useState } from 'preact/hooks'
import type { Cluster } from '../../shared/api/cluster.ts'
import type { History, Revision } from '../../shared/api/config.ts'
import { Waiting } from '../components/notice.tsx'
import { useApi } from '../shell/api.ts'
import { href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { formatTime } from '../components/format.ts'
import { DifferenceList } from './differences.tsx'
import { RollbackDialog } from './rollback-dialog.tsx'

/** One revision: author, reason, differences, and rollback buttons. */
export function RevisionView({ revision }: { readonly revision: number }) {
  const { data, error } = useApi<History>(`v1/history?limit=1&before=${revision + 1}`)
  const { data: cluster } = useApi<Cluster>('v1/cluster', { on: ['*'] })
  const [target, setTarget] = useState<number | null>(null)
  const mayRollBack = useMay('rollback')
  const found = data?.items.find((each) => each.revision === revision) ?? null
  const current = cluster?.revision ?? revision
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['history'])}>History</a>
      </nav>
      <div class="title">
        <h1 tabIndex={-1}>Revision {revision}</h1>
        {mayRollBack && found !== null ? (
          <div class="actions">
            {revision < current ? (
              <button type="button" onClick={() => setTarget(revision)}>
                Roll back to this revision
              </button>
            ) : null}
            <button type="button" onClick={() => setTarget(revision - 1)}>
              Roll back to before it
            </button>
          </div>
        ) : null}
      </div>
      {data === null ? <Waiting error={error} /> : null}
      {data !== null && found === null ? (
        <p class="muted">
          There is no revision {revision}, or you may not see it.{' '}
          <a href={href(['history'])}>All</a>
        </p>
      ) : null}
      {found === null ? null : <About revision={found} />}
      {found === null ? null : (
        <DifferenceList
          from={revision - 1}
          to={revision}
          empty="No differences in the definitions that you may see."
        />
      )}
      {target === null ? null : (
        <RollbackDialog revision={target} current={current} onClose={() => setTarget(null)} />
      )}
    </>
  )
}

function About({ revision }: { readonly revision: Revision }) {
  const { author, at, message, origin, changes } = revision
  return (
    <dl class="about">
      <dt>Why</dt>
      <dd>{message ?? 'No reason was given.'}</dd>
      <dt>By</dt>
      <dd>
        {author}
        {origin === undefined ? '' : `, from ${origin.address}`}
      </dd>
      <dt>When</dt>
      <dd>{formatTime(at)}</dd>
      <dt>What</dt>
      <dd>
        {changes.map(({ kind, name }) => (
          <a key={`${kind}/${name}`} class="chip" href={href(['history'], { kind, name })}>
            {kind} {name}
          </a>
        ))}
      </dd>
    </dl>
  )
}
