import type { ComponentChildren } from 'preact'
import { useId } from 'preact/hooks'

/** Attributes that connect an input to its label, hint and error. Spread them: `<input {...input} />`. */
export type InputAttributes = {
  readonly id: string
  readonly 'aria-describedby': string | undefined
  readonly 'aria-invalid': boolean
}

export type FieldProps = {
  readonly label: ComponentChildren
  readonly hint?: ComponentChildren
  /** What is wrong with the value. */
  readonly error?: string | null | undefined
  readonly children: (input: InputAttributes) => ComponentChildren
}

/** An input with its label, a hint, and an inline error. */
export function Field({ label, hint, error = null, children }: FieldProps) {
  const id = useId()
  const about = [hint === undefined ? [] : `${id}-hint`, error === null ? [] : `${id}-error`].flat()
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {children({
        id,
        'aria-describedby': about.length === 0 ? undefined : about.join(' '),
        'aria-invalid': error !== null,
      })}
      {hint === undefined ? null : (
        <p id={`${id}-hint`} class="hint">
          {hint}
        </p>
      )}
      {error === null ? null : (
        <p id={`${id}-error`} class="field-error">
          {error}
        </p>
      )}
    </div>
  )
}

export type TextFieldProps = Omit<FieldProps, 'children'> & {
  readonly value: string
  readonly onInput: (value: string) => void
  readonly type?: 'text' | 'password' | 'search' | 'number' | 'url'
  readonly placeholder?: string
  readonly isRequired?: boolean
}

/** A field for one line of text. */
export function TextField(props: TextFieldProps) {
  const { value, onInput, type = 'text', placeholder, isRequired = false, ...field } = props
  // Preact's types require a single literal for `type`. All of these have the same attributes.
  const kind = { type } as { readonly type: 'text' }
  return (
    <Field {...field}>
      {(input) => (
        <input
          {...input}
          {...kind}
          value={value}
          placeholder={placeholder}
          required={isRequired}
          autocomplete="off"
          spellcheck={false}
          onInput={(event) => onInput(event.currentTarget.value)}
        />
      )}
    </Field>
  )
}

export type SelectFieldProps = Omit<FieldProps, 'children'> & {
  readonly value: string
  readonly onInput: (value: string) => void
  readonly choices: readonly { readonly value: string; readonly title: string }[]
}

/** A field with a few choices. */
export function SelectField({ value, onInput, choices, ...field }: SelectFieldProps) {
  return (
    <Field {...field}>
      {(input) => (
        <select {...input} value={value} onInput={(event) => onInput(event.currentTarget.value)}>
          {choices.map((choice) => (
            <option key={choice.value} value={choice.value}>
              {choice.title}
            </option>
          ))}
        </select>
      )}
    </Field>
  )
}
