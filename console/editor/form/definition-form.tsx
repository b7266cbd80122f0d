import { formsOf, type Schema } from '../schema/schema.ts'
import { shapeOf } from '../schema/shape.ts'
import { useForm } from './form-context.ts'
import { ValueField } from './value-field.tsx'
import { ValueInput } from './value-input.tsx'
import { membersOf } from '../../../shared/text/json.ts'

export type DefinitionFormProps = {
  /** Schema of a whole definition. */
  readonly schema: Schema
  readonly value: unknown
  /** A definition that exists keeps its name. */
  readonly isNew: boolean
}

/** The whole definition as a form: its name if it is new, the fields of its spec, and labels. */
export function DefinitionForm({ schema, value, isNew }: DefinitionFormProps) {
  const { schemas } = useForm()
  const { name, labels, spec } = schema.properties ?? {}
  const members = membersOf(value)
  const [form] = spec === undefined ? [] : formsOf(schemas, spec)
  if (form === undefined || name === undefined || labels === undefined) return null
  const isFixed = shapeOf(name).type === 'constant'
  return (
    <div class="definition-form">
      {isNew && !isFixed ? (
        <ValueField label="name" path={['name']} schema={name} value={members['name']} isRequired />
      ) : null}
      <ValueInput
        label={String(schema.properties?.['kind']?.const)}
        path={['spec']}
        form={form}
        value={members['spec']}
        input={NO_INPUT}
      />
      <ValueField
        label="labels"
        path={['labels']}
        schema={{ description: 'Names and values to find and group definitions by.', ...labels }}
        value={members['labels']}
        isRequired={members['labels'] === undefined}
      />
    </div>
  )
}

/** The spec has fields, and no input of its own. */
const NO_INPUT = { id: 'spec', 'aria-describedby': undefined, 'aria-invalid': false }
