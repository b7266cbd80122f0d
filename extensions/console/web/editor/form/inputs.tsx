import { useLayoutEffect, useState } from 'preact/hooks'
import { parse, stringify } from 'yaml'
import type { InputAttributes } from '../../components/field.tsx'
import { referenceAt } from '../schema/references.ts'
import type { Path, Schema } from '../schema/schema.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import { loadNames } from '../load-names.ts'
import { useForm } from './form-context.ts'
import { useLoaded } from '../../components/hooks.ts'

export type InputProps = {
  readonly input: InputAttributes
  readonly label: string
  readonly path: Path
  readonly form: Schema
  readonly value: unknown
  /** Emptying the input removes the field. */
  readonly isRemovedEmpty?: boolean
}

/** A text input. If it references another definition, names are suggested. */
export function TextInput(props: InputProps & { readonly isLong: boolean }) {
  const { input, path, form, value, isLong, isRemovedEmpty = false } = props
  const { edit } = useForm()
  // Names are loaded only for the fields that the user edits.
  const [isUsed, setUsed] = useState(false)
  const kind = referenceAt(path, [form])
  const text = typeof value === 'string' ? value : ''
  const change = (next: string): void =>
    edit({ path, value: next === '' && isRemovedEmpty ? undefined : next })
  if (isLong || text.includes('\n')) {
    const rows = Math.min(20, Math.max(3, text.split('\n').length + 1))
    return (
      <textarea
        {...input}
        rows={rows}
        value={text}
        spellcheck={false}
        onInput={({ currentTarget }) => change(currentTarget.value)}
      />
    )
  }
  return (
    <>
      <input
        {...input}
        type="text"
        value={text}
        autocomplete="off"
        spellcheck={false}
        list={kind === null ? undefined : `${input.id}-names`}
        onFocus={() => setUsed(true)}
        onInput={({ currentTarget }) => change(currentTarget.value)}
      />
      {kind === null || !isUsed ? null : <NameOptions id={`${input.id}-names`} kind={kind} />}
    </>
  )
}

type NumberInputProps = InputProps & {
  readonly min: number | undefined
  readonly max: number | undefined
}

export function NumberInput({ input, path, form, value, min, max }: NumberInputProps) {
  const { edit } = useForm()
  return (
    <input
      {...input}
      type="number"
      class="value-number"
      min={min}
      max={max}
      step={form.type === 'integer' ? 1 : 'any'}
      value={typeof value === 'number' ? value : ''}
      onInput={({ currentTarget }) => {
        const { valueAsNumber } = currentTarget
        if (!Number.isNaN(valueAsNumber)) edit({ path, value: valueAsNumber })
      }}
    />
  )
}

export function ChoiceInput({
  input,
  path,
  value,
  values,
}: InputProps & { readonly values: readonly string[] }) {
  const { edit } = useForm()
  return (
    <select
      {...input}
      value={typeof value === 'string' ? value : ''}
      onChange={({ currentTarget }) =>
        edit({ path, value: currentTarget.value === '' ? undefined : currentTarget.value })
      }
    >
      {value === undefined ? <option value="">default</option> : null}
      {values.map((each) => (
        <option key={each} value={each}>
          {each}
        </option>
      ))}
    </select>
  )
}

export function SwitchInput({ input, path, value }: InputProps) {
  const { edit } = useForm()
  return (
    <input
      {...input}
      type="checkbox"
      checked={value === true}
      onChange={({ currentTarget }) => edit({ path, value: currentTarget.checked })}
    />
  )
}

/** Any other value, as YAML. Changes apply when the field loses focus. */
export function RawInput({ input, path, value }: InputProps) {
  const { edit } = useForm()
  const [text, setText] = useState('')
  const [error, setError] = useState<string | null>(null)
  const written = value === undefined ? '' : stringify(value)
  // Before the next event, or it would replace what is typed meanwhile.
  useLayoutEffect(() => setText(written), [written])
  const finish = (): void => {
    if (text === written) return
    try {
      edit({ path, value: parse(text) ?? {} })
      setError(null)
    } catch {
      setError('is not valid YAML')
    }
  }
  return (
    <>
      <textarea
        {...input}
        rows={4}
        value={text}
        spellcheck={false}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
        onBlur={finish}
      />
      {error === null ? null : <p class="field-error">{error}</p>}
    </>
  )
}

/** Names of definitions, for an input that suggests them. */
function NameOptions({ id, kind }: { readonly id: string; readonly kind: Kind }) {
  const { data: names } = useLoaded(() => loadNames(kind), kind)
  return (
    <datalist id={id}>
      {names?.map((name) => (
        <option key={name} value={name} />
      ))}
    </datalist>
  )
}
