import { useState } from 'preact/hooks'
import { unreachable } from '#shared/base/assert.ts'
import { firstValue, classifyShape, type FormField } from '../schema/shape.ts'
import { listAlternatives, type Path, type Schema } from '../schema/schema.ts'
import { Dialog } from '../../components/dialog.tsx'
import { TextField } from '../../components/field.tsx'
import {
  ChoiceInput,
  NumberInput,
  RawInput,
  SwitchInput,
  TextInput,
  type InputProps,
} from './inputs.tsx'
import { ListForm } from './list-form.tsx'
import { useForm } from './form-context.ts'
import { withCode } from './with-code.tsx'
import { asObject } from '#shared/text/json.ts'

/** The input for a value, by its shape. */
export function ValueInput(props: InputProps) {
  const { input, label, path, form, value } = props
  const shape = classifyShape(form)
  switch (shape.type) {
    case 'text':
      return <TextInput {...props} isLong={shape.isLong} />
    case 'number':
      return <NumberInput {...props} min={shape.min} max={shape.max} />
    case 'switch':
      return <SwitchInput {...props} />
    case 'choice':
      return <ChoiceInput {...props} values={shape.values} />
    case 'constant':
      return <span id={input.id} />
    case 'fields':
      return <FieldsForm path={path} fields={shape.fields} value={value} label={label} />
    case 'list':
      return <ListForm {...props} element={shape.element} />
    case 'map':
      return <MapForm {...{ label, path, value }} member={shape.member} />
    case 'anything':
      return <RawInput {...props} />
    default:
      return unreachable(shape)
  }
}

type MapFormProps = {
  readonly label: string
  readonly path: Path
  readonly member: Schema
  readonly value: unknown
}

/** Values under names that the user chooses, such as labels and headers. */
function MapForm({ label, path, member, value }: MapFormProps) {
  const { schemas, edit, Value } = useForm()
  const [name, setName] = useState('')
  const members = asObject(value)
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

/** Optional fields that a form shows even while they are empty, by the last named step of the path. */
const ALWAYS: Readonly<Record<string, readonly string[]>> = {
  spec: ['hosts', 'upstream'],
}

type FieldsFormProps = {
  readonly label: string
  readonly path: Path
  readonly fields: readonly FormField[]
  readonly value: unknown
}

/** The fields of an object: those that are set or required. All others can be added from a list that explains them. */
function FieldsForm({ label, path, fields, value }: FieldsFormProps) {
  const { schemas, edit, Value } = useForm()
  const [isAdding, setAdding] = useState(false)
  const members = asObject(value)
  const order = fields.map(({ name }) => name)
  const always = ALWAYS[String(path.findLast((step) => typeof step === 'string'))] ?? []
  const isShown = ({ name, isRequired }: FormField): boolean =>
    isRequired || members[name] !== undefined || always.includes(name)
  const hidden = fields.filter((field) => !isShown(field))
  const strange = Object.keys(members).filter((name) => !order.includes(name))
  const add = (name: string): void => {
    const field = fields.find((each) => each.name === name)
    if (field !== undefined)
      edit({ path: [...path, name], value: firstValue(schemas, field.schema) })
    setAdding(false)
  }
  return (
    <div class="fields">
      {fields.filter(isShown).map(({ name, schema, isRequired }) => (
        <Value
          key={name}
          label={name}
          path={[...path, name]}
          schema={schema}
          value={members[name]}
          isRequired={isRequired}
          staysShown={isRequired || always.includes(name)}
        />
      ))}
      {strange.length === 0 ? null : <p class="muted">Only in the YAML: {strange.join(', ')}</p>}
      {hidden.length === 0 ? null : (
        <button type="button" class="add" onClick={() => setAdding(true)}>
          Add setting<span class="unseen"> to {label}</span>
        </button>
      )}
      {isAdding ? (
        <AddDialog
          title={`Add a setting to ${label}`}
          fields={hidden}
          onAdd={add}
          onClose={() => setAdding(false)}
        />
      ) : null}
    </div>
  )
}

type AddDialogProps = {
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
      about: schema.description ?? listAlternatives(schemas, schema)[0]?.description ?? '',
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
