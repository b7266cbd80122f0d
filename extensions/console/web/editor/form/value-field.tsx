import type { ComponentChildren } from 'preact'
import { useId } from 'preact/hooks'
import { listAlternatives, type Path, type Schema, type Schemas } from '../schema/schema.ts'
import {
  listChoices,
  currentForm,
  firstValue,
  isStoredSecret,
  classifyShape,
} from '../schema/shape.ts'
import { RemoveButton } from '../compact/controls.tsx'
import { TARGETS } from '../compact/upstream.tsx'
import { issueAt, useForm, type ValueFieldProps } from './form-context.ts'
import { hasLines } from './list-form.tsx'
import { ValueInput } from './value-input.tsx'
import { withCode } from './with-code.tsx'

/** A value with its name, description and errors. Optional values can be removed. */
export function ValueField(props: ValueFieldProps) {
  const { label, path, schema, value, isRequired, staysShown = false, isUntitled = false } = props
  const { schemas, issues } = useForm()
  const id = useId()
  const forms = listAlternatives(schemas, schema)
  const form = currentForm(forms, value)
  if (form === null) return null
  // Streams, splits and mirrors have upstreams within the generated form.
  const isTargets =
    form.items?.properties?.['weight'] !== undefined &&
    path.at(-1) === TARGETS.name &&
    TARGETS.fits(value, {})
  const error = isTargets ? null : issueAt(issues, path)
  const about = isUntitled ? undefined : (schema.description ?? form.description)
  const describedBy = [about === undefined ? [] : `${id}-hint`, error === null ? [] : `${id}-error`]
  const input = {
    id,
    'aria-describedby': describedBy.flat().join(' ') || undefined,
    'aria-invalid': error !== null,
  }
  const parts: Parts = {
    id,
    label,
    isUntitled,
    hint: about === undefined ? null : <Hint id={`${id}-hint`} text={about} />,
    problem:
      error === null ? null : (
        <p id={`${id}-error`} class="field-error">
          {withCode(error)}
        </p>
      ),
    choice: <FormChoice {...{ label, path, value, forms, form }} />,
    remove: isRequired || value === undefined ? null : <RemoveField {...{ label, path }} />,
    body: isStoredSecret(form) ? (
      <p class="muted">Stored, and never shown. It remains unchanged.</p>
    ) : isTargets ? (
      <TARGETS.render {...{ path, value }} schema={form} />
    ) : (
      <ValueInput
        {...{ input, label, path, form, value }}
        isRemovedEmpty={staysShown && !isRequired}
      />
    ),
  }
  return isGroup(schemas, form) ? <Group {...parts} /> : <Line {...parts} />
}

/** Whether a value has inputs of its own below it. */
function isGroup(schemas: Schemas, form: Schema): boolean {
  const shape = classifyShape(form)
  if (shape.type === 'list') return !hasLines(schemas, shape.element)
  return shape.type === 'fields' || shape.type === 'map'
}

type Parts = {
  readonly id: string
  readonly label: string
  readonly isUntitled: boolean
  readonly hint: ComponentChildren
  readonly problem: ComponentChildren
  readonly choice: ComponentChildren
  readonly remove: ComponentChildren
  readonly body: ComponentChildren
}

function Group({ id, label, isUntitled, hint, problem, choice, remove, body }: Parts) {
  if (isUntitled) {
    return (
      <div role="group" aria-label={label} class="fields">
        {problem}
        {choice}
        {body}
      </div>
    )
  }
  return (
    <div class="value-group" role="group" aria-labelledby={`${id}-label`}>
      <div class="value-head">
        <span id={`${id}-label`} class="value-label">
          {label}
        </span>
        {choice}
        {remove}
      </div>
      {hint}
      {problem}
      {body}
    </div>
  )
}

function Line({ id, label, isUntitled, hint, problem, choice, remove, body }: Parts) {
  return (
    <div class="value">
      <label for={id} class={isUntitled ? 'unseen' : 'value-label'}>
        {label}
      </label>
      <div class="value-body">
        <div class="value-row">
          {choice}
          {body}
          {remove}
        </div>
        {problem}
        {hint}
      </div>
    </div>
  )
}

function RemoveField({ label, path }: { readonly label: string; readonly path: Path }) {
  const { edit } = useForm()
  return <RemoveButton label={`Remove ${label}`} onClick={() => edit({ path, value: undefined })} />
}

/** A field's description from its schema. Text in backticks is rendered as code. */
function Hint({ id, text }: { readonly id: string; readonly text: string }) {
  return (
    <p id={id} class="hint">
      {withCode(text)}
    </p>
  )
}

type FormChoiceProps = {
  readonly label: string
  readonly path: Path
  readonly value: unknown
  readonly forms: readonly Schema[]
  /** The one of `forms` that the value has. */
  readonly form: Schema
}

/** Chooses between several forms of a value, such as a name or a list of settings. */
function FormChoice({ label, path, value, forms, form }: FormChoiceProps) {
  const { schemas, edit } = useForm()
  const alternatives = listChoices(forms)
  if (alternatives.length < 2) return null
  const current = alternatives.findIndex((each) => each.form === form)
  const choose = (at: number): void => {
    const chosen = alternatives[at]?.form
    if (chosen !== undefined) edit({ path, value: converted(firstValue(schemas, chosen), value) })
  }
  return (
    <select
      class="value-form"
      aria-label={`Form of ${label}`}
      value={String(current)}
      onChange={(event) => choose(Number(event.currentTarget.value))}
    >
      {current === -1 ? <option value="-1">as it is</option> : null}
      {alternatives.map(({ title }, at) => (
        <option key={title} value={String(at)}>
          {title}
        </option>
      ))}
    </select>
  )
}

/** Users see a string and a list of strings as the same thing, so the value is kept. */
function converted(first: unknown, before: unknown): unknown {
  if (Array.isArray(first) && typeof before === 'string') return [before]
  const [only] = Array.isArray(before) ? (before as readonly unknown[]) : []
  return typeof first === 'string' && typeof only === 'string' ? only : first
}
