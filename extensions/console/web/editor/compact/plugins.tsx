import type { PluginForm } from '#shared/registry/form.ts'
import { useEffect, useRef, useState } from 'preact/hooks'
import { isObject, asObject } from '#shared/text/json.ts'
import { useDefinitions } from '../../shell/definitions.ts'
import { useForm } from '../form/form-context.ts'
import { withCode } from '../form/with-code.tsx'
import { listAlternatives, valueAt } from '../schema/schema.ts'
import { firstValue } from '../schema/shape.ts'
import { aboutPlugin, Catalog } from './catalog.tsx'
import {
  CompactForm,
  OtherIssues,
  Pruned,
  type Control,
  type ControlProps,
} from './compact-form.tsx'
import { AddButton, RemoveButton } from './controls.tsx'
import { createControls } from './plugin-forms.ts'
import { usePlugins } from '../../shell/plugins.ts'
import { useCurrency } from '../../shell/session.tsx'
import { pluginText } from './wording.ts'

/** The plugins of a route, an API or Defaults. */
export const PLUGINS: Control = {
  name: 'plugins',
  fits: (value) => value === undefined || isObject(value),
  render: (props) => (
    <Pruned path={props.path}>
      <Plugins {...props} />
    </Pruned>
  ),
}

function Plugins({ path, schema, value }: ControlProps) {
  const currency = useCurrency()
  const { schemas, edit } = useForm()
  const [isAdding, setAdding] = useState(false)
  const [latest, setLatest] = useState<string | null>(null)
  const { properties: all = {} } = listAlternatives(schemas, schema)[0] ?? {}
  const known = usePlugins()
  const find = (name: string) => known?.find((each) => each.name === name)
  const own = asObject(value)
  const added = Object.keys(all).filter((name) => own[name] !== undefined)
  const inherited = useInherited(path).filter(
    ({ name }) => own[name] === undefined || (own[name] !== false && find(name)?.isMerged),
  )
  const add = (name: string): void => {
    setAdding(false)
    setLatest(name)
    const form = find(name)?.form
    const initial = form === undefined ? firstValue(schemas, all[name] ?? {}) : (form.initial ?? {})
    edit({ path: [...path, name], value: initial })
  }
  if (known === null) return null
  return (
    <div class="control-rows">
      {path.includes('routes') ? <h3>Plugins</h3> : null}
      {added.map((name) => (
        <Plugin
          key={name}
          path={[...path, name]}
          schema={all[name] ?? {}}
          value={own[name]}
          isNew={name === latest}
          form={find(name)?.form}
        />
      ))}
      {inherited.map(({ name, from, options }) => (
        <div key={name} class="plugin-head inherited">
          <strong>{name}</strong>
          <span class="muted">
            {[`From ${from}`, pluginText(options, currency)].filter(Boolean).join(': ')}
          </span>
          {own[name] === undefined ? (
            <button
              type="button"
              class="plain"
              onClick={() =>
                edit({ path: [...path, name], value: find(name)?.isMerged ? {} : options })
              }
            >
              {find(name)?.isMerged ? 'Extend' : 'Override'}
              <span class="unseen"> {name}</span>
            </button>
          ) : null}
          <button
            type="button"
            class="plain"
            onClick={() => edit({ path: [...path, name], value: false })}
          >
            Disable<span class="unseen"> {name}</span>
          </button>
        </div>
      ))}
      <OtherIssues path={path} shown={added} />
      <AddButton onClick={() => setAdding(true)}>Add plugin</AddButton>
      {isAdding ? (
        <Catalog plugins={all} added={added} onAdd={add} onClose={() => setAdding(false)} />
      ) : null}
    </div>
  )
}

/** The plugins that apply at `path` without being set there. */
function useInherited(path: ControlProps['path']) {
  const { root } = useForm()
  const [defaults] = useDefinitions<unknown>('Defaults').items
  if (valueAt(root, ['kind']) !== 'Api') return []
  const ofApi = asObject(path.includes('routes') ? valueAt(root, ['spec', 'plugins']) : {})
  // Defaults do not apply to internal APIs.
  const isInternal = valueAt(root, ['spec', 'internal']) === true
  const ofDefaults = asObject(isInternal ? {} : valueAt(defaults, ['spec', 'plugins']))
  return Object.entries({ ...ofDefaults, ...ofApi })
    .filter(([, options]) => options !== false)
    .map(([name, options]) => ({ name, options, from: name in ofApi ? 'the API' : 'Defaults' }))
}

function Plugin({
  isNew,
  form,
  ...props
}: ControlProps & { readonly isNew: boolean; readonly form: PluginForm | undefined }) {
  const card = useRef<HTMLDivElement>(null)
  // Plugins are listed in the order in which they run, so a new one may be out of sight.
  useEffect(() => {
    if (isNew) card.current?.scrollIntoView({ block: 'nearest' })
  }, [isNew])
  const { path, schema, value } = props
  const { schemas, edit, Value } = useForm()
  const name = String(path.at(-1))
  const controls = isObject(value) && form ? createControls(form.fields) : undefined
  const about = value === false ? 'Disabled here.' : aboutPlugin(schemas, schema).summary
  const options = listAlternatives(schemas, schema)[0] ?? schema
  return (
    <div ref={card} class="plugin" role="group" aria-label={name}>
      <div class="plugin-head">
        <strong>{name}</strong>
        <span class="muted">{withCode(about)}</span>
        <RemoveButton label={`Remove ${name}`} onClick={() => edit({ path, value: undefined })} />
      </div>
      {value === false ? null : controls === undefined ? (
        <Value {...props} schema={options} label={`${name} options`} isRequired isUntitled />
      ) : (
        <CompactForm {...props} controls={controls} label={name} />
      )}
    </div>
  )
}
