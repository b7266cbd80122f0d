import type { ComponentChildren } from 'preact'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { Waiting } from '../components/notice.tsx'
import { Tabs } from '../components/tabs.tsx'
import { LazyEditor } from '../editor/lazy-editor.tsx'
import { useApi } from '../shell/api.ts'
import { go, href } from '../shell/router.ts'
import { Gone } from './gone.tsx'
import { isReadOnly, ManagedNotice, ManagedProvider } from './managed.tsx'
import { Owner } from './ownership.tsx'
import type { Ownership } from '#shared/definitions/ownership.ts'
import type { Labelled } from '#shared/definitions/managed-by.ts'

type DefinitionViewProps<T> = {
  readonly kind: Kind
  readonly name: string
  /** The tabs by their id. The tab `edit` shows the editor, and all others show `children`. */
  readonly parts: Readonly<Record<string, string>>
  readonly part: string
  readonly actions: (definition: T) => ComponentChildren
  readonly children: (definition: T) => ComponentChildren
}

/** The page of one definition. */
export function DefinitionView<T extends Labelled & Ownership & { readonly kind: string }>(
  props: DefinitionViewProps<T>,
) {
  const { kind, name, parts, part, actions, children } = props
  const { plural } = kindSpecs()[kind]
  const title = kind === 'Api' ? 'API' : kind
  const { data, error } = useApi<T>(`v1/${plural}/${encodeURIComponent(name)}`, { on: [kind] })
  const isGone = error?.status === 404
  const tabs = Object.entries(parts).map(([id, text]) => ({
    title: text,
    href: href([plural, name, ...(id === '' ? [] : [id])]),
    isCurrent: id === part,
  }))
  const editor = <LazyEditor kind={kind} name={name} onSaved={() => go([plural, name])} />
  return (
    <ManagedProvider value={isReadOnly(data)}>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href([plural])}>{`${title}s`}</a>
      </nav>
      <div class="title">
        <h1 tabIndex={-1}>{name}</h1>
        {data === null || isGone ? null : actions(data)}
      </div>
      {isGone ? null : <Owner definition={data} />}
      {isGone ? null : <ManagedNotice definition={data} />}
      {isGone ? (
        <Gone kind={kind} name={name} />
      ) : (
        <>
          <Tabs label={`Sections of the ${title}`} tabs={tabs} />
          {data === null ? <Waiting error={error} /> : part === 'edit' ? editor : children(data)}
        </>
      )}
    </ManagedProvider>
  )
}

/** One item of the summary of a definition. */
export function Fact(props: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <div>
      <span class="muted">{props.title}</span>
      <div>{props.children}</div>
    </div>
  )
}
