import { FileCode, Send } from 'lucide-preact'
import { useState } from 'preact/hooks'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { Waiting } from '../components/notice.tsx'
import { Tabs } from '../components/tabs.tsx'
import { DeleteButton } from '../definitions/delete-button.tsx'
import { Gone } from '../definitions/gone.tsx'
import { LazyEditor } from '../editor/lazy-editor.tsx'
import { useApi } from '../shell/api.ts'
import { Panels, type PageProps } from '../shell/extensions.tsx'
import { go, href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { ApiHistory } from './api-history.tsx'
import { ApiOverview } from './api-overview.tsx'
import { isForClients } from './api-summary.ts'
import { TargetHealth } from './target-health.tsx'
import { TestRequest } from './test-request.tsx'
import { isReadOnly, ManagedNotice, ManagedProvider } from '../definitions/managed.tsx'
import { Owner } from '../definitions/ownership.tsx'

const TABS = {
  '': 'Overview',
  routes: 'Routes',
  plugins: 'Plugins',
  upstream: 'Upstream',
  requests: 'Requests',
  history: 'History',
}

type PartProps = Pick<PageProps, 'query'> & { readonly part: string }

/** One API. `part` is a tab, `edit` for the whole definition, or `explain` to test a request. */
export function ApiPage({ name, part, query }: PartProps & { readonly name: string }) {
  const path = `v1/apis/${encodeURIComponent(name)}`
  const { data, error } = useApi<DefinitionResponse<ApiSpec>>(path, { on: ['Api'] })
  const mayWrite = useMay('write') && !isReadOnly(data)
  const isGone = error?.status === 404
  const tabs = Object.entries(TABS).map(([id, title]) => ({
    title,
    href: href(['apis', name, ...(id === '' ? [] : [id])]),
    isCurrent: id === part,
  }))
  return (
    <ManagedProvider value={isReadOnly(data)}>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['apis'])}>APIs</a>
      </nav>
      <div class="title">
        <h1 tabIndex={-1}>{name}</h1>
        {data === null || isGone ? null : (
          <div class="actions">
            <a class="button" href={href(['apis', name, 'edit'], { as: 'yaml' })}>
              <FileCode size={16} aria-hidden="true" />
              {mayWrite ? 'Edit definition' : 'View definition'}
            </a>
            {isForClients(data.spec) ? (
              <a class="button" href={href(['apis', name, 'explain'])}>
                <Send size={16} aria-hidden="true" />
                Test a request
              </a>
            ) : null}
            <DeleteButton kind="Api" name={name} onDeleted={() => go(['apis'])}>
              Gateways stop serving it immediately. Its clients get 404.
            </DeleteButton>
          </div>
        )}
      </div>
      {isGone ? null : <Owner definition={data} />}
      {isGone ? null : <ManagedNotice definition={data} />}
      {isGone ? (
        <Gone kind="Api" name={name} />
      ) : (
        <>
          <Tabs label="Sections of the API" tabs={tabs} />
          {data === null ? <Waiting error={error} /> : <Part api={data} {...{ part, query }} />}
        </>
      )}
    </ManagedProvider>
  )
}

function Part({ api, part, query }: PartProps & { readonly api: DefinitionResponse<ApiSpec> }) {
  const { name, spec } = api
  // After a save, a new editor starts from the saved version.
  const [saves, setSaves] = useState(0)
  switch (part) {
    case 'routes':
    case 'plugins':
    case 'upstream':
      return (
        <>
          {part === 'upstream' ? <TargetHealth api={api} /> : null}
          {part === 'plugins' ? <PluginScope api={api} /> : null}
          <LazyEditor
            key={saves}
            kind="Api"
            name={name}
            section={part}
            onSaved={() => setSaves(saves + 1)}
          />
        </>
      )
    case 'edit':
      return <LazyEditor kind="Api" name={name} onSaved={() => go(['apis', name])} />
    case 'explain':
      return (
        <>
          <h2>Test a request</h2>
          <TestRequest {...{ query, spec }} />
        </>
      )
    case 'requests':
      return <Panels slot="api-requests" name={name} />
    case 'history':
      return <ApiHistory name={name} />
    default:
      return <ApiOverview api={api} />
  }
}

function PluginScope({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const count = api.spec.routes.filter(({ plugins = {} }) => Object.keys(plugins).length > 0).length
  const own = count === 1 ? '1 route has its own plugins' : `${count} routes have their own plugins`
  return (
    <p class="muted">
      Plugins here apply to every route of this API.{' '}
      {count === 0 ? 'To add one to a single route, open' : `${own}: see`}{' '}
      <a href={href(['apis', api.name, 'routes'])}>Routes</a>.
    </p>
  )
}
