import { useState } from 'preact/hooks'
import { PLUGIN_GROUPS } from '#shared/registry/plugin.ts'
import { Dialog } from '../../components/dialog.tsx'
import { TextField } from '../../components/field.tsx'
import { useForm } from '../form/form-context.ts'
import { withCode } from '../form/with-code.tsx'
import { listAlternatives, type Schema, type Schemas } from '../schema/schema.ts'
import { usePlugins } from '../../shell/plugins.ts'

/** The group that a plugin declares, and the first sentence of its summary. */
export function aboutPlugin(schemas: Schemas, schema: Schema) {
  const [form] = listAlternatives(schemas, schema)
  return {
    group: form?.['x-group'] ?? 'Other',
    summary: form?.description?.replace(/\. .*/s, '.') ?? '',
  }
}

type CatalogProps = {
  /** The schemas of all plugins, by name. */
  readonly plugins: Readonly<Record<string, Schema>>
  readonly added: readonly string[]
  readonly onAdd: (name: string) => void
  readonly onClose: () => void
}

/** All plugins that the node knows, including the operator's own, by group. */
export function Catalog({ plugins, added, onAdd, onClose }: CatalogProps) {
  const { schemas } = useForm()
  const [search, setSearch] = useState('')
  const known = usePlugins()
  // The most common plugins have a form, and come first in their group.
  const rank = (name: string): number =>
    known?.some((each) => each.name === name && each.form) ? 0 : 1
  const words = search.toLowerCase().split(/\s+/)
  const found = Object.entries(plugins)
    .map(([name, schema]) => ({ name, ...aboutPlugin(schemas, schema) }))
    .filter((plugin) =>
      words.every((word) => Object.values(plugin).join(' ').toLowerCase().includes(word)),
    )
    .toSorted((a, b) => rank(a.name) - rank(b.name) || a.name.localeCompare(b.name))
  const byGroup = Map.groupBy(found, ({ group }) => group)
  const groups = [...new Set([...PLUGIN_GROUPS, ...byGroup.keys()])].filter((group) =>
    byGroup.has(group),
  )
  return (
    <Dialog title="Add plugin" onClose={onClose} isLarge>
      <TextField
        label="Search"
        type="search"
        placeholder="Name or purpose, such as token"
        value={search}
        onInput={setSearch}
      />
      <div class="catalog">
        {groups.map((group) => (
          <section key={group} aria-label={group}>
            <h3>{group}</h3>
            <ul>
              {byGroup.get(group)?.map(({ name, summary }) => (
                <li key={name}>
                  <button type="button" disabled={added.includes(name)} onClick={() => onAdd(name)}>
                    <strong>
                      {name} {added.includes(name) ? <span class="badge">added</span> : null}
                    </strong>
                    <span class="hint">{withCode(summary)}</span>
                  </button>
                </li>
              ))}
            </ul>
          </section>
        ))}
        {found.length === 0 ? <p class="muted">No plugin matches your search.</p> : null}
      </div>
    </Dialog>
  )
}
