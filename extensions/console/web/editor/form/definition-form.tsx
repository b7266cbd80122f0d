import { listAlternatives, type Schema } from '../schema/schema.ts'
import { classifyShape } from '../schema/shape.ts'
import { hasSpecForm, SpecForm, type Section } from '../compact/spec-form.tsx'
import { useTeams } from '../../definitions/ownership.tsx'
import { useForm } from './form-context.ts'
import { ValueField } from './value-field.tsx'
import { ValueInput } from './value-input.tsx'
import { asObject } from '#shared/text/json.ts'

export type DefinitionFormProps = {
  /** Schema of a whole definition. */
  readonly schema: Schema
  readonly value: unknown
  /** A definition that exists keeps its name. */
  readonly isNew: boolean
  /** Shows only this part of an API. */
  readonly section: Section | undefined
}

/** The whole definition as a form: its name if it is new, the fields of its spec, its owner, and labels. */
export function DefinitionForm({ schema, value, isNew, section }: DefinitionFormProps) {
  const { schemas } = useForm()
  const { name, labels, spec } = schema.properties ?? {}
  const members = asObject(value)
  const [form] = spec === undefined ? [] : listAlternatives(schemas, spec)
  if (form === undefined || name === undefined || labels === undefined) return null
  const isFixed = classifyShape(name).type === 'constant'
  const kind = String(schema.properties?.['kind']?.const)
  const specForm = (
    <SpecForm {...{ kind, section }} path={['spec']} schema={form} value={members['spec']} />
  )
  if (section !== undefined) return <div class="definition-form">{specForm}</div>
  return (
    <div class="definition-form">
      {isNew && !isFixed ? (
        <ValueField label="name" path={['name']} schema={name} value={members['name']} isRequired />
      ) : null}
      {hasSpecForm(kind) ? (
        specForm
      ) : (
        <ValueInput
          label={kind}
          path={['spec']}
          form={form}
          value={members['spec']}
          input={NO_INPUT}
        />
      )}
      <OwnerFields {...{ schema, value }} />
      <ValueField
        label="Labels"
        path={['labels']}
        schema={{ description: 'Names and values to find and group definitions by.', ...labels }}
        value={members['labels']}
        isRequired={members['labels'] === undefined}
      />
    </div>
  )
}

const OWNER_LABELS = { team: 'Team', sharedWith: 'Shared with' }

/** A cluster with one team shows only those that are set. */
function OwnerFields({ schema, value }: Pick<DefinitionFormProps, 'schema' | 'value'>) {
  const hasTeams = useTeams().length > 0
  return (
    <>
      {Object.entries(OWNER_LABELS).map(([name, label]) => {
        const [own, given] = [schema.properties?.[name], asObject(value)[name]]
        if (own === undefined || (!hasTeams && given === undefined)) return null
        return (
          <ValueField
            key={name}
            label={label}
            path={[name]}
            schema={own}
            value={given}
            isRequired={false}
            staysShown
          />
        )
      })}
    </>
  )
}

/** The spec has fields, and no input of its own. */
const NO_INPUT = { id: 'spec', 'aria-describedby': undefined, 'aria-invalid': false }
