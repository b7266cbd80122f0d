import type { ComponentChildren } from 'preact'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { kindSpecs } from '#shared/definitions/kinds.ts'
import { Problem } from '../components/notice.tsx'
import type { Column } from '../components/table.tsx'
import { LazyEditor } from '../editor/lazy-editor.tsx'
import type { DefinitionList } from '../shell/definitions.ts'
import { Tabs } from '../components/tabs.tsx'
import { docsHref } from '../shell/docs.ts'
import {
  listExtensions,
  NO_TRAFFIC,
  type PageProps,
  type TrafficByName,
  type Starter,
} from '../shell/extensions.tsx'
import { go, href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { DefinitionView } from './definition-view.tsx'
import { DeleteButton } from './delete-button.tsx'
import { SearchList } from './search-list.tsx'

type PageKind = 'Upstream' | 'Certificate' | 'Plan'

/** Used in place of a definition name. No name begins with `+`. */
export const ADD = '+new'

const PARTS = { '': 'Overview', edit: 'Edit' }

/** `Add an Upstream` */
export function addTitle(kind: string): string {
  if (kind === 'Defaults') return 'Add Defaults'
  return `Add ${/^[AEIOU]/.test(kind) ? 'an' : 'a'} ${kind}`
}

type KindPageProps<Spec> = Pick<PageProps, 'path'> & {
  readonly kind: PageKind
  readonly list: ComponentChildren
  /** Ways to add one, after those of extensions. The first is the default. */
  readonly starters?: readonly Starter[]
  /** The overview of one definition. */
  readonly children: (definition: DefinitionResponse<Spec>) => ComponentChildren
}

/** `#/KINDS`: the list. `#/KINDS/NAME`: the overview of one definition, and its editor. */
export function KindPage<Spec>({
  kind,
  path: [name, part = ''],
  list,
  starters: own = [],
  children,
}: KindPageProps<Spec>) {
  const { plural } = kindSpecs()[kind]
  if (name === undefined) return <>{list}</>
  const leave = (): void => go([plural])
  if (name === ADD) {
    const starters = [...listExtensions().flatMap((each) => each.starters?.[kind] ?? []), ...own]
    const starter = starters.find(({ path }) => path === part) ?? starters[0]
    return (
      <>
        <nav aria-label="Breadcrumb" class="place">
          <a href={href([plural])}>{kind}s</a>
        </nav>
        <h1 tabIndex={-1}>{addTitle(kind)}</h1>
        {starters.length === 0 ? null : (
          <Tabs
            label="Source"
            tabs={starters.map(({ path, title }) => ({
              title,
              href: href([plural, ADD, path]),
              isCurrent: path === starter?.path,
            }))}
          />
        )}
        <LazyEditor
          key={part}
          kind={kind}
          name={null}
          onSaved={leave}
          {...(starter && { template: { kind, name: '', spec: starter.spec } })}
        />
      </>
    )
  }
  const actions = () => (
    <div class="actions">
      <DeleteButton kind={kind} name={name} onDeleted={leave}>
        Gateways stop using it immediately. It cannot be deleted while other definitions depend on
        it.
      </DeleteButton>
      <a class="button" href={href(['history'], { kind, name })}>
        History
      </a>
    </div>
  )
  return (
    <DefinitionView key={name} parts={PARTS} {...{ kind, name, part, actions }}>
      {children}
    </DefinitionView>
  )
}

type KindListProps<Row> = Pick<PageProps, 'query'> & {
  readonly kind: PageKind
  readonly list: DefinitionList<unknown>
  /** `words`: what a search may find, in lower case. */
  readonly rows: readonly (Row & { readonly name: string; readonly words: string })[]
  /** The columns after the name. */
  readonly columns: readonly Column<Row>[]
  readonly traffic?: TrafficByName
  /** The page of the documentation that introduces the kind. */
  readonly docs: string
}

/** The searchable list of a kind, or an introduction while it is empty. */
export function KindList<Row extends { readonly name: string }>(props: KindListProps<Row>) {
  const {
    kind,
    query,
    list: { isComplete, error },
    rows,
    columns,
    traffic = NO_TRAFFIC,
    docs,
  } = props
  const { plural, summary } = kindSpecs()[kind]
  const name: Column<Row> = {
    id: 'name',
    title: 'Name',
    cell: (row) => <a href={href([plural, row.name])}>{row.name}</a>,
    sort: (row) => row.name,
  }
  return (
    <>
      <div class="title">
        <h1 tabIndex={-1}>{kind}s</h1>
        {useMay('write') ? (
          <a class="button primary" href={href([plural, ADD])}>
            {addTitle(kind)}
          </a>
        ) : null}
      </div>
      {error === null ? null : <Problem error={error} />}
      {isComplete && rows.length === 0 ? (
        <div class="empty">
          <h2>No {kind}s yet</h2>
          <p>
            {summary}{' '}
            <a href={docsHref(docs)} target="_blank" rel="noreferrer">
              Read the guide
            </a>
          </p>
        </div>
      ) : (
        <SearchList
          noun={kind}
          placeholder={`Search ${kind}s`}
          search={query['q'] ?? ''}
          total={rows.length}
          columns={[name, ...columns]}
          {...{ rows, isComplete, traffic }}
        />
      )}
    </>
  )
}

/** Links to definitions of one kind. `plural`: the first part of their address. */
export function Links({
  plural,
  names,
}: {
  readonly plural: string
  readonly names: readonly string[]
}) {
  if (names.length === 0) return <span class="muted">None</span>
  return (
    <>
      {names.flatMap((name, at) => [
        at === 0 ? '' : ', ',
        <a key={name} href={href([plural, name])}>
          {name}
        </a>,
      ])}
    </>
  )
}
