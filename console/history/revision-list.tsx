import type { History, Revision } from '../../shared/api/config.ts'
import { KIND_NAMES } from '../../shared/definitions/kinds.ts'
import { Notice, Waiting } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import { useApi } from '../shell/api.ts'
import { href, setQuery } from '../shell/router.ts'
import { changesText } from './changes-text.ts'

const PAGE_ITEMS = 100

const COLUMNS: readonly Column<Revision>[] = [
  {
    id: 'revision',
    title: 'Revision',
    cell: ({ revision }) => <a href={href(['history', String(revision)])}>{revision}</a>,
  },
  { id: 'changes', title: 'Changed', cell: ({ changes }) => changesText(changes) },
  { id: 'message', title: 'Why', cell: ({ message }) => message ?? '', isWide: true },
  { id: 'author', title: 'By', cell: ({ author }) => author, isWide: true },
  { id: 'at', title: 'When', cell: ({ at }) => <Ago time={at} /> },
]

/** Revisions, newest first. The URL holds the filter and the position. */
export function RevisionList({ query }: { readonly query: Readonly<Record<string, string>> }) {
  const { kind = '', name = '', before = '' } = query
  const parameters = new URLSearchParams({ limit: String(PAGE_ITEMS) })
  if (kind !== '') parameters.set('kind', kind)
  if (kind !== '' && name !== '') parameters.set('name', name)
  if (before !== '') parameters.set('before', before)
  const { data, error } = useApi<History>(`v1/history?${parameters.toString()}`, {
    on: ['*'],
  })
  return (
    <>
      <h1 tabIndex={-1}>History</h1>
      <div class="filters">
        <select
          aria-label="Kind"
          value={kind}
          onChange={({ currentTarget }) =>
            setQuery({ kind: currentTarget.value, name: null, before: null })
          }
        >
          <option value="">All kinds</option>
          {KIND_NAMES.map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
        {kind === '' ? null : (
          <input
            type="search"
            aria-label="Name"
            placeholder={`Name of the ${kind}`}
            value={name}
            onInput={({ currentTarget }) => setQuery({ name: currentTarget.value, before: null })}
          />
        )}
      </div>
      {error === null ? null : <Waiting error={error} />}
      {data === null ? null : (
        <Table
          label="Revisions"
          rows={data.items}
          columns={COLUMNS}
          keyOf={({ revision }) => String(revision)}
          empty={kind === '' ? 'Nothing has changed yet.' : 'Nothing of this kind has changed.'}
        />
      )}
      <div class="actions">
        {before === '' ? null : (
          <a class="button" href={href(['history'], { kind, name })}>
            Newest
          </a>
        )}
        {data?.cursor === null || data?.cursor === undefined ? null : (
          <a class="button" href={href(['history'], { kind, name, before: data.cursor })}>
            Older
          </a>
        )}
      </div>
      {data !== null && data.items.length === 0 && before !== '' ? (
        <Notice type="info">There is nothing older.</Notice>
      ) : null}
    </>
  )
}
