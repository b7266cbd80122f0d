import type { Path, Schema } from '../schema/schema.ts'
import { alternativesOf, firstValue } from '../schema/shape.ts'
import { useForm } from './form-context.ts'

export type FormChoiceProps = {
  readonly label: string
  readonly path: Path
  readonly value: unknown
  readonly forms: readonly Schema[]
  /** The one of `forms` that the value has. */
  readonly form: Schema
}

/** Chooses between several forms of a value, such as a name or a list of settings. */
export function FormChoice({ label, path, value, forms, form }: FormChoiceProps) {
  const { schemas, edit } = useForm()
  const alternatives = alternativesOf(forms)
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
