import { useState } from 'preact/hooks'
import { canonicalJson } from '#shared/text/canonical-json.ts'
import { isObject, asObject } from '#shared/text/json.ts'
import { useForm } from '../form/form-context.ts'
import { OtherIssues, type Control, type ControlProps } from './compact-form.tsx'
import { AddButton, RemoveButton } from './controls.tsx'

const ACTIONS = {
  set: 'Set',
  add: 'Append',
  default: 'Set if missing',
  replace: 'Replace if present',
  remove: 'Remove',
}

type Rule = { readonly action: string; readonly name: string; readonly value: string }

/** The edits of the plugin `headers` to requests or responses, one row each. */
export function headerRules(name: string, title: string): Control {
  return {
    name,
    fits: (value) => value === undefined || isRules(value),
    render: (props) => <HeaderRules {...props} title={title} noun={`${name} header`} />,
  }
}

function isRules(value: unknown): boolean {
  return (
    isObject(value) &&
    Object.entries(value).every(
      ([action, headers]) =>
        Object.hasOwn(ACTIONS, action) &&
        (action === 'remove' ? Array.isArray(headers) : isObject(headers)) &&
        Object.values(Object(headers)).every((each) => typeof each === 'string'),
    )
  )
}

function toRules(edits: unknown): readonly Rule[] {
  return Object.entries(asObject(edits)).flatMap(([action, headers]) =>
    Array.isArray(headers)
      ? headers.map((name) => ({ action, name: String(name), value: '' }))
      : Object.entries(asObject(headers)).map(([name, value]) => ({
          action,
          name,
          value: String(value),
        })),
  )
}

/** Omits rules without a name. Of two rules for the same header, the first counts. */
function toEdits(rules: readonly Rule[]): object | undefined {
  const named = rules.filter((rule) => rule.name !== '' && !isRepeated(rule, rules))
  const entries = Object.keys(ACTIONS).flatMap((action) => {
    const own = named.filter((rule) => rule.action === action)
    if (own.length === 0) return []
    const pairs = own.map(({ name, value }) => [name, value] as const)
    return [[action, action === 'remove' ? own.map(({ name }) => name) : Object.fromEntries(pairs)]]
  })
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

function isRepeated(rule: Rule, rules: readonly Rule[]): boolean {
  return (
    rule.name !== '' &&
    rules.find(({ action, name }) => action === rule.action && name === rule.name) !== rule
  )
}

function HeaderRules({
  path,
  value,
  title,
  noun,
}: ControlProps & Readonly<Record<'title' | 'noun', string>>) {
  const { edit } = useForm()
  // Rows keep their position and may be incomplete, as long as they amount to the value.
  const [typed, setTyped] = useState(() => toRules(value))
  const [mine, stored] = [typed, toRules(value)].map((each) => canonicalJson(toEdits(each) ?? null))
  const rules = mine === stored ? typed : toRules(value)
  const change = (next: readonly Rule[]): void => {
    setTyped(next)
    edit({ path, value: toEdits(next) })
  }
  return (
    <div class="control-rows" role="group" aria-label={title}>
      <h3>{title}</h3>
      {rules.map((rule, at) => (
        <RuleRow
          key={at}
          rule={rule}
          label={`${noun} ${at + 1}`}
          error={
            isRepeated(rule, rules) ? 'This row repeats an earlier one, and is not saved.' : null
          }
          onChange={(next) => change(next === null ? rules.toSpliced(at, 1) : rules.with(at, next))}
        />
      ))}
      <OtherIssues path={path} shown={[]} />
      <AddButton onClick={() => setTyped([...rules, { action: 'set', name: '', value: '' }])}>
        Add {noun}
      </AddButton>
    </div>
  )
}

type RuleRowProps = {
  readonly rule: Rule
  readonly label: string
  readonly error: string | null
  /** Null removes the rule. */
  readonly onChange: (rule: Rule | null) => void
}

function RuleRow({ rule, label, error, onChange }: RuleRowProps) {
  const input = (field: 'name' | 'value', title: string, placeholder: string) => (
    <input
      type="text"
      aria-label={`${title} of ${label}`}
      value={rule[field]}
      placeholder={placeholder}
      autocomplete="off"
      spellcheck={false}
      onInput={({ currentTarget }) => onChange({ ...rule, [field]: currentTarget.value })}
    />
  )
  return (
    <div class="header-rule">
      <select
        aria-label={`Action of ${label}`}
        value={rule.action}
        onChange={({ currentTarget }) => onChange({ ...rule, action: currentTarget.value })}
      >
        {Object.entries(ACTIONS).map(([action, title]) => (
          <option key={action} value={action}>
            {title}
          </option>
        ))}
      </select>
      {input('name', 'Name', 'Header name')}
      {rule.action === 'remove' ? <span /> : input('value', 'Value', 'Text, or {{consumer.name}}')}
      <RemoveButton label={`Remove ${label}`} onClick={() => onChange(null)} />
      {error === null ? null : <p class="field-error">{error}</p>}
    </div>
  )
}
