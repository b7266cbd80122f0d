import { ChevronRight } from 'lucide-preact'
import { useState } from 'preact/hooks'
import { isObject, asObject } from '#shared/text/json.ts'
import { hasIssueWithin, useForm } from '../form/form-context.ts'
import { valueAt } from '../schema/schema.ts'
import { CompactForm, OtherIssues, type Control, type ControlProps } from './compact-form.tsx'
import { AddButton, choice, methods, nested, text } from './controls.tsx'
import { PLUGINS } from './plugins.tsx'
import { UPSTREAM } from './upstream.tsx'
import { useCurrency } from '../../shell/session.tsx'
import { pluginText } from './wording.ts'

/** With more routes than this, there is a search field. */
const UNSEARCHED_MAX = 10

const REWRITE = nested('rewrite', null, [
  text('prefix', { label: 'Replace the matched path with', placeholder: 'Unchanged' }),
])

const CONTROLS: readonly Control[] = [
  text('path', { label: 'Path', size: 'large', placeholder: '/orders/' }),
  choice(
    'match',
    { label: 'Match' },
    {
      prefix: 'Path prefix',
      exact: 'Exact path',
      template: 'Template, such as /pets/{id}',
      regex: 'Regular expression',
      'text-prefix': 'Text prefix',
    },
  ),
  methods('all'),
  {
    ...REWRITE,
    fits: (value, siblings) =>
      REWRITE.fits(value, siblings) && valueAt(value, ['to']) === undefined,
  },
  UPSTREAM,
  PLUGINS,
]

/** The routes of an API: one line each, which opens into a form. */
export const ROUTES: Control = {
  name: 'routes',
  fits: (value) => Array.isArray(value) && value.every(isObject),
  render: Routes,
}

function Routes({ path, schema, value }: ControlProps) {
  const { edit } = useForm()
  const routes: readonly unknown[] = Array.isArray(value) ? value : []
  const [open, setOpen] = useState(routes.length === 1 ? 0 : null)
  const [search, setSearch] = useState('')
  const isFound = (route: unknown, at: number): boolean =>
    at === open || JSON.stringify(route).toLowerCase().includes(search.toLowerCase())
  const add = (): void => {
    edit({ path: [...path, routes.length], value: { path: '' } })
    setOpen(routes.length)
  }
  const remove = (at: number): void => {
    edit({ path: [...path, at], value: undefined })
    setOpen(null)
  }
  return (
    <div class="control-rows">
      {routes.length <= UNSEARCHED_MAX && search === '' ? null : (
        <input
          type="search"
          aria-label="Search routes"
          placeholder="Search by path, method or plugin"
          value={search}
          onInput={({ currentTarget }) => setSearch(currentTarget.value)}
        />
      )}
      <div class="routes">
        {routes.map((route, at) =>
          isFound(route, at) ? (
            <Route
              key={at}
              path={[...path, at]}
              schema={schema.items ?? {}}
              value={route}
              isOpen={at === open}
              onToggle={() => setOpen(at === open ? null : at)}
              onRemove={routes.length === 1 ? null : () => remove(at)}
            />
          ) : null,
        )}
      </div>
      <OtherIssues path={path} shown={routes.map((_, at) => String(at))} />
      <AddButton onClick={add}>Add route</AddButton>
    </div>
  )
}

type RouteProps = ControlProps & {
  readonly isOpen: boolean
  readonly onToggle: () => void
  /** Null: an API needs at least one route. */
  readonly onRemove: (() => void) | null
}

function Route({ isOpen, onToggle, onRemove, ...props }: RouteProps) {
  const currency = useCurrency()
  const { issues } = useForm()
  const {
    path,
    match,
    methods: allowed,
    plugins,
    headers,
    query,
    upstream,
    split,
    callers,
  } = asObject(props.value)
  const label = `route ${Number(props.path.at(-1)) + 1}`
  const notes = [
    typeof match === 'string' && match !== 'prefix' ? [match] : [],
    (headers ?? query) === undefined ? [] : ['conditional'],
    callers === undefined ? [] : ['own callers'],
    upstream === undefined ? [] : ['own upstream'],
    split === undefined ? [] : ['split'],
    Object.entries(asObject(plugins)).map(([name, options]) =>
      [name, pluginText(options, currency)].filter(Boolean).join(': '),
    ),
  ].flat()
  return (
    <div class="route" role="group" aria-label={label}>
      {/* Not a button element, so that it also works in the disabled form of a read-only token. */}
      <details open={isOpen}>
        <summary
          onClick={(event) => {
            event.preventDefault()
            onToggle()
          }}
        >
          <ChevronRight size={16} aria-hidden="true" />
          <span class="route-methods">{Array.isArray(allowed) ? allowed.join(' ') : 'ANY'}</span>
          <code>{typeof path === 'string' && path !== '' ? path : 'New route'}</code>
          {notes.map((note) => (
            <span key={note} class="badge">
              {note}
            </span>
          ))}
          {hasIssueWithin(issues, props.path) ? <span class="badge bad">has an issue</span> : null}
        </summary>
        {isOpen ? (
          <CompactForm {...props} controls={CONTROLS} label={label}>
            {onRemove === null ? null : (
              <button type="button" class="plain danger" onClick={onRemove}>
                Remove route
              </button>
            )}
          </CompactForm>
        ) : null}
      </details>
    </div>
  )
}
