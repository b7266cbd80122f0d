import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { asObject, type JsonObject } from '#shared/text/json.ts'
import { FormProvider, useForm } from '../form/form-context.ts'
import { AddDialog } from '../form/value-input.tsx'
import { withCode } from '../form/with-code.tsx'
import { listAlternatives, valueAt, type Path, type Schema } from '../schema/schema.ts'
import { firstValue } from '../schema/shape.ts'
import type { Edit } from '../text/edit-text.ts'

/** What a control gets: one field of an object. */
export type ControlProps = {
  readonly path: Path
  readonly schema: Schema
  readonly value: unknown
}

/** A purpose-built input for one field of an object. */
export type Control = {
  readonly name: string
  /** Whether it can show the value without loss. Otherwise the generated form shows the field. `value` is undefined if unset. */
  readonly fits: (value: unknown, siblings: JsonObject) => boolean
  /** The field allows more than the control offers, so "More settings" lists it too. */
  readonly isPartial?: boolean
  readonly render: (props: ControlProps) => ComponentChildren
}

type CompactFormProps = ControlProps & {
  readonly controls: readonly Control[]
  /** What "More settings" is for, for screen readers. Omitted: there is no such button. */
  readonly label?: string
  /** The only fields to show. Omitted: all. */
  readonly only?: readonly string[]
  /** Buttons after the controls. */
  readonly children?: ComponentChildren
}

/**
 * An object as a row of purpose-built controls. Each edits only its own field. All other fields that are set follow as the generated
 * form, so nothing is hidden or lost.
 */
export function CompactForm(props: CompactFormProps) {
  const { path, schema, value, controls, label, only, children } = props
  const { schemas, edit, Value } = useForm()
  /** Fields for which the user chose the generated form. */
  const [generated, setGenerated] = useState<readonly string[]>([])
  const members = asObject(value)
  const { properties = {} } =
    listAlternatives(schemas, schema).find((form) => form.properties) ?? {}
  const fields = Object.entries(properties)
    .filter(([name]) => only?.includes(name) ?? true)
    .map(([name, each]) => ({ name, schema: each, isRequired: false }))
  const isGenerated = (name: string) => generated.includes(name) && members[name] !== undefined
  const shown = controls.filter(
    ({ name, fits }) => name in properties && !isGenerated(name) && fits(members[name], members),
  )
  const controlOf = (name: string) => shown.find((control) => control.name === name)
  const rest = fields.filter(({ name }) => !controlOf(name) && members[name] !== undefined)
  const more = fields.filter(({ name }) =>
    controlOf(name) ? controlOf(name)?.isPartial : members[name] === undefined,
  )
  const propsOf = (name: string): ControlProps => ({
    path: [...path, name],
    schema: properties[name] ?? {},
    value: members[name],
  })
  const add = (name: string): void => {
    const field = propsOf(name)
    if (field.value === undefined)
      edit({ path: field.path, value: firstValue(schemas, field.schema) })
    setGenerated([...generated, name])
  }
  return (
    <div class="compact">
      <div class="controls">
        {shown.map(({ name, render: Render }) => (
          <Render key={name} {...propsOf(name)} />
        ))}
        {rest.map(({ name }) => (
          <div key={name} class="control-generated">
            <Value label={name} {...propsOf(name)} isRequired={false} />
          </div>
        ))}
        <div class="control-actions">
          {label === undefined ? null : <MoreSettings {...{ label }} fields={more} onAdd={add} />}
          {children}
        </div>
      </div>
      {only === undefined ? (
        <OtherIssues path={path} shown={[...shown, ...rest].map(({ name }) => name)} />
      ) : null}
    </div>
  )
}

type MoreSettingsProps = Pick<Parameters<typeof AddDialog>[0], 'fields' | 'onAdd'> & {
  readonly label: string
}

function MoreSettings({ label, fields, onAdd }: MoreSettingsProps) {
  const [isOpen, setOpen] = useState(false)
  if (fields.length === 0) return null
  return (
    <>
      <button type="button" class="plain" onClick={() => setOpen(true)}>
        More settings<span class="unseen"> for {label}</span>
      </button>
      {isOpen ? (
        <AddDialog
          title={`More settings for ${label}`}
          fields={fields}
          onAdd={(name) => {
            setOpen(false)
            onAdd(name)
          }}
          onClose={() => setOpen(false)}
        />
      ) : null}
    </>
  )
}

/** The issues of an object itself, and of its fields that have no input. */
export function OtherIssues(props: { readonly path: Path; readonly shown: readonly string[] }) {
  const { issues } = useForm()
  const prefix = `${props.path.join('.')}.`
  const others = issues
    .filter(({ path }) => `${path}.`.startsWith(prefix))
    .map(({ path, message }) => ({ field: path.slice(prefix.length), message }))
    .filter(({ field }) => !props.shown.includes(field.split('.')[0] ?? ''))
  return (
    <>
      {others.map(({ field, message }) => (
        <p key={field + message} class="field-error">
          {withCode(field === '' ? message : `\`${field}\` ${message}`)}
        </p>
      ))}
    </>
  )
}

/** Within it, removing the last member of the object or list at `path` removes that too. */
export function Pruned({
  path,
  children,
}: {
  readonly path: Path
  readonly children: ComponentChildren
}) {
  const form = useForm()
  const edit = (change: Edit): void => {
    const parent = change.path.slice(0, -1)
    const isChild = parent.join('.') === path.join('.')
    const others = Object.keys(Object(valueAt(form.root, parent))).filter(
      (name) => name !== String(change.path.at(-1)),
    )
    const isLast = change.value === undefined && isChild && others.length === 0
    form.edit(isLast ? { path, value: undefined } : change)
  }
  return <FormProvider value={{ ...form, edit }}>{children}</FormProvider>
}
