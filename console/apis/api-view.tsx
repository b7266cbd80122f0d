import type { DefinitionResponse } from '../../shared/api/common.ts'
import type { ApiSpec } from '../../shared/definitions/api.ts'
import { Waiting } from '../components/notice.tsx'
import { Tabs } from '../components/tabs.tsx'
import { DeleteButton } from '../definitions/delete-button.tsx'
import { Gone } from '../definitions/gone.tsx'
import { LazyEditor } from '../editor/lazy-editor.tsx'
import { useApi } from '../shell/api.ts'
import { go, href } from '../shell/router.ts'
import { ApiOverview } from './api-overview.tsx'
import { ExplainForm } from './explain-form.tsx'

export type ApiViewProps = {
  readonly name: string
  readonly part: string
  readonly query: Readonly<Record<string, string>>
}

const PARTS = [
  { id: '', title: 'Overview' },
  { id: 'edit', title: 'Edit' },
  { id: 'explain', title: 'Test a request' },
] as const

/** Everything about one API. */
export function ApiView({ name, part, query }: ApiViewProps) {
  const { data, error } = useApi<DefinitionResponse<ApiSpec>>(
    `v1/apis/${encodeURIComponent(name)}`,
    { on: ['Api'] },
  )
  const isGone = error?.status === 404
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['apis'])}>APIs</a>
      </nav>
      <div class="title">
        <h1 tabIndex={-1}>{name}</h1>
        {data === null || isGone ? null : (
          <DeleteButton kind="Api" name={name} onDeleted={() => go(['apis'])}>
            Gateways stop serving it immediately. Its callers get 404.
          </DeleteButton>
        )}
      </div>
      {isGone ? (
        <Gone kind="Api" name={name} />
      ) : (
        <>
          <Tabs
            label="Sections of the API"
            tabs={PARTS.map(({ id, title }) => ({
              title,
              href: href(['apis', name, ...(id === '' ? [] : [id])]),
              isCurrent: id === part,
            }))}
          />
          {data === null ? <Waiting error={error} /> : <Part {...{ api: data, part, query }} />}
        </>
      )}
    </>
  )
}

type PartProps = {
  readonly api: DefinitionResponse<ApiSpec>
  readonly part: string
  readonly query: Readonly<Record<string, string>>
}

function Part({ api, part, query }: PartProps) {
  if (part === 'edit') {
    return <LazyEditor kind="Api" name={api.name} onSaved={() => go(['apis', api.name])} />
  }
  if (part === 'explain') return <ExplainForm query={query} example={exampleUrl(api.spec)} />
  return <ApiOverview api={api} />
}

function exampleUrl({ hosts = [], routes }: ApiSpec): string {
  const host = hosts[0] === undefined ? '' : `http://${hosts[0].replace(/^\*?\./, 'www.')}`
  return host + (routes[0]?.path ?? '/')
}
