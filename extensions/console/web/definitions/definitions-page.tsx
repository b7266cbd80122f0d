import type { DefinitionResponse } from '#shared/api/common.ts'
import { kindNames, kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { Notice, Problem } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { Tabs } from '../components/tabs.tsx'
import { LazyEditor } from '../editor/lazy-editor.tsx'
import type { PageProps } from '../shell/extensions.tsx'
import { useApi } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { go, href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { DeleteButton } from './delete-button.tsx'
import { Gone } from './gone.tsx'
import { ADD, addTitle } from './kind-page.tsx'
import { isReadOnly, ManagedNotice, ManagedProvider } from './managed.tsx'
import { listTeamColumns } from './ownership.tsx'

/** Kinds that have a page of their own. */
const ELSEWHERE: readonly Kind[] = [
  'Api',
  'Upstream',
  'Certificate',
  'Plan',
  'Consumer',
  'Secret',
  'Token',
  'Revocation',
]

const SHOWN = kindNames().filter(
  (kind) => !ELSEWHERE.includes(kind) && !('writtenBy' in kindSpecs()[kind]),
)

/** `#/definitions/KINDS/NAME`: the kinds without a page of their own. */
export function DefinitionsPage({ path: [plural, name] }: PageProps) {
  const kind = SHOWN.find((each) => kindSpecs()[each].plural === plural) ?? 'Defaults'
  return name === undefined ? <KindList kind={kind} /> : <OneDefinition kind={kind} name={name} />
}

function KindList({ kind }: { readonly kind: Kind }) {
  const { items, isComplete, error } = useDefinitions(kind)
  const { plural, summary } = kindSpecs()[kind]
  const [only] = 'onlyName' in kindSpecs()[kind] ? items : []
  const mayAdd = useMay(kind === 'Team' ? 'operate' : 'write') && only === undefined
  return (
    <>
      <div class="title">
        <h1 tabIndex={-1}>Other definitions</h1>
        {mayAdd ? (
          <a class="button primary" href={href(['definitions', plural, ADD])}>
            {addTitle(kind)}
          </a>
        ) : null}
      </div>
      <Tabs
        label="Kinds"
        tabs={SHOWN.map((each) => ({
          title: formatTitle(each),
          href: href(['definitions', kindSpecs()[each].plural]),
          isCurrent: each === kind,
        }))}
      />
      <p class="muted">{summary}</p>
      {error === null ? null : <Problem error={error} />}
      <Table
        label={formatTitle(kind)}
        rows={items}
        columns={COLUMNS.toSpliced(1, 0, ...listTeamColumns(items))}
        keyOf={({ name }) => name}
        empty={isComplete ? `No ${formatTitle(kind)} yet.` : 'Loading …'}
      />
    </>
  )
}

const COLUMNS: readonly Column<DefinitionResponse>[] = [
  {
    id: 'name',
    title: 'Name',
    cell: ({ kind, name }) => (
      <a href={href(['definitions', kindSpecs()[kind].plural, name])}>{name}</a>
    ),
    sort: ({ name }) => name,
  },
  {
    id: 'labels',
    title: 'Labels',
    cell: ({ labels = {} }) =>
      Object.entries(labels)
        .map(([label, value]) => `${label}: ${value}`)
        .join(', '),
  },
  {
    id: 'revision',
    title: 'Revision',
    cell: ({ revision }) => revision,
    sort: ({ revision }) => revision,
    isNumber: true,
  },
]

function OneDefinition({ kind, name }: { readonly kind: Kind; readonly name: string }) {
  const { plural } = kindSpecs()[kind]
  const isNew = name === ADD
  const path = isNew ? null : `v1/${plural}/${encodeURIComponent(name)}`
  const { data, error } = useApi<DefinitionResponse>(path, { on: [kind] })
  const isGone = error?.status === 404
  const isForAdmins = !useMay('operate') && kind === 'Team'
  const leave = (): void => go(['definitions', plural])
  return (
    <ManagedProvider value={isReadOnly(data) || isForAdmins}>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['definitions', plural])}>{formatTitle(kind)}</a>
      </nav>
      <div class="title">
        <h1 tabIndex={-1}>{isNew ? addTitle(kind) : name}</h1>
        {data === null || isGone ? null : (
          <DeleteButton kind={kind} name={name} onDeleted={leave}>
            Gateways stop using it immediately. It cannot be deleted while other definitions depend
            on it.
          </DeleteButton>
        )}
      </div>
      {isGone ? null : <ManagedNotice definition={data} />}
      {isForAdmins ? <Notice type="info">Only an admin can change a Team.</Notice> : null}
      {isGone ? (
        <Gone kind={kind} name={name} />
      ) : (
        <LazyEditor kind={kind} name={isNew ? null : name} onSaved={leave} />
      )}
    </ManagedProvider>
  )
}

function formatTitle(kind: Kind): string {
  const { plural } = kindSpecs()[kind]
  return plural.charAt(0).toUpperCase() + plural.slice(1)
}
