import { Plus, X } from 'lucide-preact'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { isObject } from '#shared/text/json.ts'
import { Field, type InputAttributes } from '../../components/field.tsx'
import { useForm } from '../form/form-context.ts'
import { Lines } from '../form/list-form.tsx'
import type { Path } from '../schema/schema.ts'
import {
  CompactForm,
  OtherIssues,
  Pruned,
  type Control,
  type ControlProps,
} from './compact-form.tsx'

type ControlAppearance = {
  readonly label: string
  /** What applies while the field is unset, or an example. */
  readonly placeholder?: string
  readonly hint?: string
  readonly size?: 'small' | 'medium' | 'large' | 'full'
  readonly isPartial?: boolean
}

type LabeledProps = ControlAppearance & {
  readonly path: Path
  readonly children: (input: InputAttributes) => ComponentChildren
}

/** An input with its label, and the issues at or below its path. */
export function Labeled({ label, hint, size = 'medium', path, children }: LabeledProps) {
  const place = `${path.join('.')}.`
  const found = useForm().issues.filter((issue) => `${issue.path}.`.startsWith(place))
  const error = found.map(({ message }) => message.replaceAll('`', '')).join('; ')
  return (
    <div class={`control control-${size}`}>
      <Field {...{ label, hint }} error={error === '' ? null : error}>
        {children}
      </Field>
    </div>
  )
}

type InputProps = ControlProps & {
  readonly input: InputAttributes
  /** Undefined removes the field. */
  readonly set: (value: unknown) => void
}

/** A control with a label. It shows an unset field, and values that `fits` accepts. */
export function control(
  name: string,
  appearance: ControlAppearance,
  fits: (value: unknown) => boolean,
  Input: (props: InputProps) => ComponentChildren,
): Control {
  return {
    name,
    isPartial: appearance.isPartial ?? false,
    fits: (value) => value === undefined || fits(value),
    render: function Render(props) {
      const { edit } = useForm()
      const set = (value: unknown): void => edit({ path: props.path, value })
      return (
        <Labeled {...appearance} path={props.path}>
          {(input) => <Input {...props} {...{ input, set }} />}
        </Labeled>
      )
    },
  }
}

const isLine = (value: unknown): value is string =>
  typeof value === 'string' && !/[\r\n]/.test(value)
const isNumber = (value: unknown): value is number => typeof value === 'number'

/** One line of text. */
export function text(name: string, appearance: ControlAppearance): Control {
  return control(name, appearance, isLine, ({ input, value, set }) => (
    <input
      {...input}
      type="text"
      value={isLine(value) ? value : ''}
      placeholder={appearance.placeholder}
      autocomplete="off"
      spellcheck={false}
      onInput={({ currentTarget }) => set(currentTarget.value || undefined)}
    />
  ))
}

/** A number. */
export function number(name: string, appearance: ControlAppearance): Control {
  return control(name, { size: 'small', ...appearance }, isNumber, ({ input, value, set }) => (
    <Amount
      {...{ input, set }}
      value={isNumber(value) ? value : undefined}
      appearance={appearance}
    />
  ))
}

type AmountProps = Pick<InputProps, 'input'> & {
  readonly appearance: ControlAppearance
  readonly value: number | undefined
  readonly set: (value: number | undefined) => void
}

/** Keeps what was typed, such as `1.0`, as long as it is the same number. */
function Amount({ input, appearance, value, set }: AmountProps) {
  const [typed, setTyped] = useState('')
  return (
    <input
      {...input}
      type="number"
      min={0}
      step="any"
      value={parseNumber(typed) === value ? typed : (value ?? '')}
      placeholder={appearance.placeholder}
      onInput={({ currentTarget }) => {
        setTyped(currentTarget.value)
        set(parseNumber(currentTarget.value))
      }}
    />
  )
}

function parseNumber(typed: string): number | undefined {
  return typed === '' ? undefined : Number(typed)
}

/** One of a few values, with their titles. The first is the default, unless the field is required. */
export function choice(
  name: string,
  appearance: ControlAppearance & { readonly isRequired?: boolean },
  titles: Readonly<Record<string, string>>,
): Control {
  const [first = ''] = Object.keys(titles)
  const fits = (value: unknown): value is string => isLine(value) && Object.hasOwn(titles, value)
  const unset = appearance.isRequired === true ? '' : first
  return control(name, appearance, fits, ({ input, value, set }) => (
    <select
      {...input}
      value={fits(value) ? value : unset}
      onChange={({ currentTarget }) =>
        set(currentTarget.value === unset ? undefined : currentTarget.value)
      }
    >
      {Object.entries(titles).map(([each, title]) => (
        <option key={each} value={each}>
          {title}
        </option>
      ))}
    </select>
  ))
}

const isLines = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every((each) => isLine(each) && each === each.trim())

/** A list of texts, one per line. */
export function lines(name: string, appearance: ControlAppearance): Control {
  return control(name, { size: 'large', ...appearance }, isLines, ({ input, path, value }) => (
    <Lines
      {...{ input, path }}
      label={appearance.label}
      placeholder={appearance.placeholder ?? ''}
      elements={isLines(value) ? value : []}
      isRemovedEmpty
    />
  ))
}

/** The generated form of a field that is set. Unlike other such fields, it appears at its place among the controls. */
export function generated(name: string): Control {
  return {
    name,
    fits: (value) => value !== undefined,
    render: function Generated(props) {
      const { Value } = useForm()
      return (
        <div class="control-generated">
          <Value {...props} label={name} isRequired={false} />
        </div>
      )
    },
  }
}

const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD', 'OPTIONS']

/** HTTP methods as toggles. `unset` describes what applies while the field is unset, and `usual` are selected then. */
export function methods(
  unset: string,
  {
    offered = METHODS,
    usual = [],
  }: { readonly offered?: readonly string[]; readonly usual?: readonly string[] } = {},
): Control {
  return {
    name: 'methods',
    isPartial: offered === METHODS,
    fits: (value) => value === undefined || isLines(value),
    render: function Methods({ path, value }) {
      const { edit } = useForm()
      const chosen = isLines(value) ? value : usual
      const toggle = (method: string): void => {
        const others = chosen.filter((each) => each !== method)
        const next = chosen.includes(method) ? others : [...chosen, method]
        edit({ path, value: next.length === 0 ? undefined : next })
      }
      return (
        <Labeled
          label={value === undefined ? `Methods (${unset})` : 'Methods'}
          size="large"
          path={path}
        >
          {({ id }) => (
            <div id={id} class="toggles" role="group" aria-label="Methods">
              {[...new Set([...offered, ...chosen])].map((method) => (
                <button
                  key={method}
                  type="button"
                  aria-pressed={chosen.includes(method)}
                  onClick={() => toggle(method)}
                >
                  {method}
                </button>
              ))}
            </div>
          )}
        </Labeled>
      )
    },
  }
}

/** A checkbox for a field that is `usual` while unset. */
export function check(name: string, label: string, usual: 'on' | 'off' = 'off'): Control {
  return {
    name,
    fits: (value) => value === undefined || typeof value === 'boolean',
    render: function Check({ path, value }) {
      const { edit, issues } = useForm()
      const issue = issues.find((each) => each.path === path.join('.'))
      return (
        <div class="control-check">
          <label>
            <input
              type="checkbox"
              checked={value === undefined ? usual === 'on' : value === true}
              onChange={({ currentTarget: { checked } }) =>
                edit({ path, value: checked === (usual === 'on') ? undefined : checked })
              }
            />
            {label}
          </label>
          {issue === undefined ? null : <p class="field-error">{issue.message}</p>}
        </div>
      )
    },
  }
}

/** The controls of an optional object. The object is removed with its last field. */
export function nested(name: string, title: string | null, controls: readonly Control[]): Control {
  return {
    name,
    isPartial: true,
    // An empty object has a meaning that empty inputs would hide: `active: {}` turns health checks on.
    fits: (value) => value === undefined || (isObject(value) && Object.keys(value).length > 0),
    render: (props) => (
      <div
        class={title === null ? 'control control-large' : 'control-section'}
        role="group"
        aria-label={title ?? name}
      >
        {title === null ? null : <h3>{title}</h3>}
        <Pruned path={props.path}>
          <CompactForm {...props} controls={controls} />
        </Pruned>
      </div>
    ),
  }
}

type Rows = {
  /** What one element is called: `target`. */
  readonly noun: string
  readonly controls: readonly Control[]
  /** A new element. */
  readonly create: (elements: readonly unknown[]) => object
}

/** A list of objects, one row each. */
export function rows(name: string, { noun, controls, create }: Rows): Control {
  return {
    name,
    fits: (value) => value === undefined || (Array.isArray(value) && value.every(isObject)),
    render: function List({ path, schema, value }) {
      const { edit } = useForm()
      const elements: readonly unknown[] = Array.isArray(value) ? value : []
      const shown = elements.map((_, at) => String(at))
      return (
        <div class="control-rows">
          {elements.map((element, at) => (
            // Rows have state, which must not pass to the next row after a removal.
            <div
              key={`${at}/${elements.length}`}
              class="control-row"
              role="group"
              aria-label={`${noun} ${at + 1}`}
            >
              <CompactForm
                path={[...path, at]}
                schema={schema.items ?? {}}
                value={element}
                controls={controls}
                label={`${noun} ${at + 1}`}
              >
                <RemoveButton
                  label={`Remove ${noun} ${at + 1}`}
                  onClick={() =>
                    edit({ path: elements.length === 1 ? path : [...path, at], value: undefined })
                  }
                />
              </CompactForm>
            </div>
          ))}
          <OtherIssues {...{ path, shown }} />
          <AddButton
            onClick={() => edit({ path: [...path, elements.length], value: create(elements) })}
          >
            Add {noun}
          </AddButton>
        </div>
      )
    },
  }
}

/** Adds an element to a list. */
export function AddButton(props: {
  readonly onClick: () => void
  readonly children: ComponentChildren
}) {
  return (
    <button type="button" class="add" onClick={props.onClick}>
      <Plus size={14} aria-hidden="true" />
      {props.children}
    </button>
  )
}

/** Removes an element from a list. */
export function RemoveButton({
  label,
  onClick,
}: {
  readonly label: string
  readonly onClick: () => void
}) {
  return (
    <button type="button" class="plain remove" aria-label={label} title={label} onClick={onClick}>
      <X size={16} aria-hidden="true" />
    </button>
  )
}
