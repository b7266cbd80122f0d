import { useState } from 'preact/hooks'
import { Dialog } from '../../components/dialog.tsx'
import { TextField } from '../../components/field.tsx'
import { formsOf } from '../schema/schema.ts'
import type { FormField } from '../schema/shape.ts'
import { useForm } from './form-context.ts'
import { withCode } from './with-code.tsx'

export type AddDialogProps = {
  readonly title: string
  readonly fields: readonly FormField[]
  readonly onAdd: (name: string) => void
  readonly onClose: () => void
}

/** A searchable list of what can be added, with a description of each item. */
export function AddDialog({ title, fields, onAdd, onClose }: AddDialogProps) {
  const { schemas } = useForm()
  const [search, setSearch] = useState('')
  const words = search.toLowerCase().split(/\s+/)
  const options = fields
    .map(({ name, schema }) => ({
      name,
      about: schema.description ?? formsOf(schemas, schema)[0]?.description ?? '',
    }))
    .filter(({ name, about }) =>
      words.every((word) => `${name} ${about}`.toLowerCase().includes(word)),
    )
  return (
    <Dialog title={title} onClose={onClose}>
      {fields.length > 8 ? (
        <TextField label="Search" type="search" value={search} onInput={setSearch} />
      ) : null}
      <ul class="options" aria-label={title}>
        {options.map(({ name, about }) => (
          <li key={name}>
            <button type="button" onClick={() => onAdd(name)}>
              <strong>{name}</strong>
              <span>{withCode(about)}</span>
            </button>
          </li>
        ))}
      </ul>
      {options.length === 0 ? <p class="muted">No matches.</p> : null}
    </Dialog>
  )
}
