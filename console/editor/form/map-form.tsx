import { useState } from 'preact/hooks'
import { isJsonObject, type Path, type Schema } from '../schema/schema.ts'
import { firstValue } from '../schema/shape.ts'
import { useForm } from './form-context.ts'

export type MapFormProps = {
  readonly label: string
  readonly path: Path
  readonly member: Schema
  readonly value: unknown
}

/** Values under names that the user chooses, such as labels and headers. */
export function MapForm({ label, path, member, value }: MapFormProps) {
  const { schemas, edit, Value } = useForm()
  const [name, setName] = useState('')
  const members = isJsonObject(value) ? value : {}
  const isNew = name.trim() !== '' && members[name.trim()] === undefined
  const add = (): void => {
    if (!isNew) return
    edit({ path: [...path, name.trim()], value: firstValue(schemas, member) })
    setName('')
  }
  return (
    <div class="fields">
      {Object.entries(members).map(([key, each]) => (
        <Value
          key={key}
          label={key}
          path={[...path, key]}
          schema={member}
          value={each}
          isRequired={false}
        />
      ))}
      <div class="map-new">
        <input
          type="text"
          aria-label={`New name in ${label}`}
          placeholder="name"
          value={name}
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
          onKeyDown={(event) => {
            if (event.key !== 'Enter') return
            event.preventDefault()
            add()
          }}
        />
        <button type="button" class="add" disabled={!isNew} onClick={add}>
          Add to {label}
        </button>
      </div>
    </div>
  )
}
