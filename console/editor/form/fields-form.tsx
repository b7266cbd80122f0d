import { useState } from 'preact/hooks'
import { isJsonObject, type Path } from '../schema/schema.ts'
import { firstValue, type FormField } from '../schema/shape.ts'
import { AddDialog } from './add-dialog.tsx'
import { useForm } from './form-context.ts'

/** Optional fields that a form shows even while they are empty, by the last named step of the path. */
const ALWAYS: Readonly<Record<string, readonly string[]>> = {
  spec: ['hosts', 'upstream', 'plugins', 'targets', 'plans', 'access', 'limits', 'quotas'],
  routes: ['methods'],
}

export type FieldsFormProps = {
  readonly label: string
  readonly path: Path
  readonly fields: readonly FormField[]
  readonly value: unknown
}

/** The fields of an object: those that are set or required. All others can be added from a list that explains them. */
export function FieldsForm({ label, path, fields, value }: FieldsFormProps) {
  const { schemas, edit, Value } = useForm()
  const [isAdding, setAdding] = useState(false)
  const members = isJsonObject(value) ? value : {}
  const order = fields.map(({ name }) => name)
  const always = ALWAYS[String(path.findLast((step) => typeof step === 'string'))] ?? []
  const isShown = ({ name, isRequired }: FormField): boolean =>
    isRequired || members[name] !== undefined || always.includes(name)
  const hidden = fields.filter((field) => !isShown(field))
  const strange = Object.keys(members).filter((name) => !order.includes(name))
  const isPlugins = path.at(-1) === 'plugins'
  const what = isPlugins ? 'Add a plugin' : 'Add a setting'
  const where = isPlugins ? '' : ` to ${label}`
  const add = (name: string): void => {
    const field = fields.find((each) => each.name === name)
    if (field !== undefined)
      edit({ path: [...path, name], value: firstValue(schemas, field.schema), order })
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
          {what}
          <span class="unseen">{where}</span>
        </button>
      )}
      {isAdding ? (
        <AddDialog
          title={what + where}
          fields={hidden}
          onAdd={add}
          onClose={() => setAdding(false)}
        />
      ) : null}
    </div>
  )
}
