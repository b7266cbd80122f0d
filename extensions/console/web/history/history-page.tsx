import { useState } from 'preact/hooks'
import type { PageProps } from '../shell/extensions.tsx'
import type { Cluster } from '#shared/api/cluster.ts'
import type { History, Revision } from '#shared/api/config.ts'
import { Waiting } from '../components/notice.tsx'
import { useApi } from '../shell/api.ts'
import { href, setQuery } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { formatTime } from '../components/format.ts'
import { Fact } from '../definitions/definition-view.tsx'
import { kindNames } from '#shared/definitions/kinds.ts'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import './history.css'
import { DifferenceList, Effect } from './differences.tsx'
import { UndoDialog, type Undo } from './undo-dialog.tsx'
import { kindTitle, mainChanges } from './changes-text.ts'

/** `#/history`: who changed what. `#/history/12`: one revision, with its differences and rollback. */
export function HistoryPage({ path, query }: PageProps) {
  const [revision] = path
  if (revision === undefined) return <RevisionList query={query} />
  return <RevisionView key={revision} revision={Number(revision)} />
}

/** One revision: author, reason, differences, and buttons to undo it. */
function RevisionView({ revision }: { readonly revision: number }) {
  const { data, error } = useApi<History>(
    `v1/history?selfService=true&limit=1&before=${revision + 1}`,
  )
  const { data: cluster } = useApi<Cluster>('v1/cluster', { on: ['*'] })
  const [undo, setUndo] = useState<Undo | null>(null)
  const mayRevert = useMay('write')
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
        {mayRevert && found !== null ? (
          <div class="actions">
            <button
              type="button"
              class="primary"
              onClick={() => setUndo({ type: 'revert', revision })}
            >
              Revert this change
            </button>
            {mayRollBack && revision < current ? (
              <button type="button" onClick={() => setUndo({ type: 'rollback', revision })}>
                Roll back to this revision
              </button>
            ) : null}
            {mayRollBack ? (
              <button
                type="button"
                onClick={() => setUndo({ type: 'rollback', revision: revision - 1 })}
              >
                Roll back to before it
              </button>
            ) : null}
          </div>
        ) : null}
      </div>
      {data === null ? <Waiting error={error} /> : null}
      {data !== null && found === null ? (
        <p class="muted">
          There is no revision {revision}, or you may not see it.{' '}
          <a href={href(['history'])}>Show all revisions</a>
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
      {undo === null ? null : (
        <UndoDialog {...undo} current={current} onClose={() => setUndo(null)} />
      )}
    </>
  )
}

function About({ revision: { author, at, message, origin } }: { readonly revision: Revision }) {
  return (
    <section class="panel facts">
      <Fact title="Message">{message ?? 'None'}</Fact>
      <Fact title="Author">
        <a href={href(['history'], { author })}>{author}</a>
        {origin === undefined ? '' : `, from ${origin.address}`}
      </Fact>
      <Fact title="Time">{formatTime(at)}</Fact>
    </section>
  )
}

const PAGE_ITEMS = 100

const COLUMNS: readonly Column<Revision>[] = [
  {
    id: 'revision',
    title: 'Revision',
    cell: ({ revision }) => <a href={href(['history', String(revision)])}>{revision}</a>,
  },
  { id: 'changes', title: 'Changes', cell: (revision) => <Changes {...revision} /> },
  {
    id: 'message',
    title: 'Message',
    cell: ({ message }) => message && <span title={message}>{message}</span>,
    isWide: true,
  },
  { id: 'author', title: 'Author', cell: ({ author }) => author, isWide: true },
  { id: 'at', title: 'Time', cell: ({ at }) => <Ago time={at} />, isWide: true },
]

function Changes({ changes, revision }: Revision) {
  const [first, ...others] = mainChanges(changes)
  if (first === undefined) return null
  return (
    <>
      <Effect effect={first.effect ?? 'changed'} /> {kindTitle(first.kind)} {first.name}
      {others.length === 0 ? null : (
        <span class="muted" title={`Revision ${revision} lists them`}>
          {' '}
          and {others.length} more
        </span>
      )}
    </>
  )
}

/** Revisions, newest first. The URL holds the filters and the position. */
function RevisionList({ query }: Pick<PageProps, 'query'>) {
  const { kind = '', name = '', before = '', author = '', q = '', selfService = '' } = query
  const filters = { kind, name: kind === '' ? '' : name, author, search: q }
  const parameters = Object.entries({ ...filters, selfService, before, limit: String(PAGE_ITEMS) })
  const path = `v1/history?effects=true&${new URLSearchParams(parameters.filter(([, value]) => value !== '')).toString()}`
  const { data, error } = useApi<History>(path, { on: ['*'] })
  const cursor = data?.cursor ?? null
  const isFiltered = Object.values(filters).some((value) => value !== '')
  const none =
    cursor === null ? 'No revision matches.' : 'No recent revision matches. Older ones may.'
  return (
    <>
      <h1 tabIndex={-1}>History</h1>
      <Filters query={query} shown={data?.items ?? []} />
      {data === null ? (
        <Waiting error={error} />
      ) : (
        <Table
          label="Revisions"
          rows={data.items}
          columns={COLUMNS}
          keyOf={({ revision }) => String(revision)}
          empty={isFiltered || before !== '' ? none : 'Nothing has changed yet.'}
        />
      )}
      <div class="actions">
        {before === '' ? null : (
          <a class="button" href={href(['history'], { ...query, before: null })}>
            Newest
          </a>
        )}
        {cursor === null ? null : (
          <a class="button" href={href(['history'], { ...query, before: cursor })}>
            Older
          </a>
        )}
      </div>
    </>
  )
}

function Filters({
  query,
  shown,
}: Pick<PageProps, 'query'> & { readonly shown: readonly Revision[] }) {
  const { kind = '', name = '', author = '', q = '' } = query
  const recent = useApi<History>(`v1/history?limit=${PAGE_ITEMS}`).data?.items ?? []
  const authors = new Set([author, ...[...recent, ...shown].map((each) => each.author)])
  authors.delete('')
  return (
    <div class="filters">
      <input
        type="search"
        aria-label="Search the history"
        placeholder="Search by message, name or author"
        value={q}
        onInput={({ currentTarget }) => setQuery({ q: currentTarget.value, before: null })}
      />
      <select
        aria-label="Author"
        value={author}
        onChange={({ currentTarget }) => setQuery({ author: currentTarget.value, before: null })}
      >
        <option value="">All authors</option>
        {[...authors].sort().map((each) => (
          <option key={each}>{each}</option>
        ))}
      </select>
      <select
        aria-label="Kind"
        value={kind}
        onChange={({ currentTarget }) =>
          setQuery({ kind: currentTarget.value, name: null, before: null })
        }
      >
        <option value="">All kinds</option>
        {kindNames().map((each) => (
          <option key={each} value={each}>
            {kindTitle(each)}
          </option>
        ))}
      </select>
      {name === '' && author === '' ? <SelfServiceFilter query={query} /> : null}
      {name === '' ? null : (
        <button
          type="button"
          class="chip"
          aria-label={`Remove the filter: ${name}`}
          onClick={() => setQuery({ name: null, before: null })}
        >
          {name} <span aria-hidden="true">×</span>
        </button>
      )}
    </div>
  )
}

/** Sign-ups and other changes by callers of APIs are hidden at first, because there may be thousands. */
function SelfServiceFilter({ query }: Pick<PageProps, 'query'>) {
  return (
    <select
      aria-label="Self-service changes"
      value={query['selfService'] ?? ''}
      onChange={({ currentTarget }) => setQuery({ selfService: currentTarget.value, before: null })}
    >
      <option value="">Without self-service</option>
      <option value="true">With self-service</option>
    </select>
  )
}
