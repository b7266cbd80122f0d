import type { PluginInfo } from '#shared/api/config.ts'
import { usePlugins } from '../shell/plugins.ts'
import { useMemo } from 'preact/hooks'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { Notice, Problem } from '../components/notice.tsx'
import type { Column } from '../components/table.tsx'
import { useDefinitions } from '../shell/definitions.ts'
import { href, setQuery } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import {
  summarizeAccess,
  addressText,
  groupsText,
  searchText,
  targetText,
  type Access,
} from './api-summary.ts'
import { ADD, TEST } from './paths.ts'
import { useTraffic } from '../shell/extensions.tsx'
import { SearchList } from '../definitions/search-list.tsx'

type Row = {
  readonly name: string
  readonly address: string
  readonly groups: string
  readonly target: string
  readonly access: Access
  readonly words: string
}

type DefaultsSpec = { readonly plugins?: Readonly<Record<string, unknown>> }

/** All APIs, with search, filters and the traffic of the last hour. */
export function ApiList({ query }: { readonly query: Readonly<Record<string, string>> }) {
  const mayWrite = useMay('write')
  const { items, isComplete, error } = useDefinitions<ApiSpec>('Api')
  const defaults = useDefinitions<DefaultsSpec>('Defaults').items[0]?.spec.plugins
  const traffic = useTraffic('api')
  const plugins = usePlugins()
  const described = useMemo(
    () => (plugins === null ? [] : items.map((item) => describe(item, plugins, defaults))),
    [items, plugins, defaults],
  )
  const { q = '', access = '' } = query
  const rows = useMemo(
    () => described.filter((row) => access === '' || row.access.type === access),
    [described, access],
  )
  const columns = items.some(({ spec }) => spec.groups !== undefined) ? WITH_GROUPS : COLUMNS
  const isEmpty = isComplete && items.length === 0
  return (
    <>
      <div class="title">
        <h1 tabIndex={-1}>APIs</h1>
        <div class="actions">
          <a class="button" href={href(['apis', TEST])}>
            Test a request
          </a>
          {mayWrite ? (
            <a class="button primary" href={href(['apis', ADD])}>
              Add an API
            </a>
          ) : null}
        </div>
      </div>
      {error === null ? null : <Problem error={error} />}
      {isEmpty ? (
        <div class="empty">
          <p>There are no APIs yet. Add one from a URL or from an OpenAPI file.</p>
        </div>
      ) : (
        <SearchList
          noun="API"
          placeholder="Search by name, host, path, target or label:value"
          {...{
            rows,
            isComplete: isComplete && plugins !== null,
            traffic,
            search: q,
            total: items.length,
            columns,
          }}
        >
          <select
            aria-label="Access"
            value={access}
            onChange={({ currentTarget }) => setQuery({ access: currentTarget.value })}
          >
            <option value="">Public and protected</option>
            <option value="open">Public</option>
            <option value="partly">Partly public</option>
            <option value="protected">Protected</option>
          </select>
        </SearchList>
      )}
      {traffic.isOff && traffic.notice !== undefined ? (
        <Notice type="info">{traffic.notice}</Notice>
      ) : null}
    </>
  )
}

function describe(
  { name, labels = {}, spec }: DefinitionResponse<ApiSpec>,
  plugins: readonly PluginInfo[],
  defaults: Readonly<Record<string, unknown>> | undefined,
): Row {
  return {
    name,
    address: addressText(spec),
    groups: groupsText(spec),
    target: targetText(spec),
    access: summarizeAccess(spec, plugins, defaults),
    words: searchText(name, labels, spec),
  }
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'name',
    title: 'Name',
    cell: ({ name }) => <a href={href(['apis', name])}>{name}</a>,
    sort: ({ name }) => name,
  },
  {
    id: 'address',
    title: 'Address',
    cell: ({ address }) => address,
    sort: (row) => row.address,
    isWide: true,
  },
  {
    id: 'target',
    title: 'Target',
    cell: ({ target }) => target,
    sort: ({ target }) => target,
    isWide: true,
  },
  {
    id: 'access',
    title: 'Access',
    cell: ({ access }) => <AccessBadge access={access} />,
    sort: ({ access }) => access.type,
    isWide: true,
  },
]

const WITH_GROUPS = COLUMNS.toSpliced(1, 0, {
  id: 'groups',
  title: 'Groups',
  cell: ({ groups }) => groups,
  sort: ({ groups }) => groups,
  isWide: true,
})

/** Shows how clients authenticate. A public route is a choice, not a risk, so it gets no warning color. */
export function AccessBadge({ access }: { readonly access: Access }) {
  if (access.type === 'open') return <span class="badge">public</span>
  if (access.type === 'internal') return <span class="badge">internal</span>
  const by = access.by.join(', ')
  return access.type === 'partly' ? (
    <span class="badge">{by}, partly public</span>
  ) : (
    <span class="badge good">{by}</span>
  )
}
