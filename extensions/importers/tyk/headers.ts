import type { Context } from './context.ts'
import type { Field } from './field.ts'
import type { Plugins } from './model.ts'
import { isEditable } from '../parts/editable.ts'
import { withoutEmpty } from '../parts/values.ts'

type Edits = NonNullable<Exclude<Plugins['headers'], false | undefined>['request']>

/** Headers to set, with the place of each value, and headers to remove. */
export type GivenHeaders = {
  readonly set: readonly (readonly [name: string, value: Field])[]
  readonly remove: readonly Field[]
}

/** Returns edits of headers, or null if nothing is edited. Reports what Raftway cannot express. */
export function headerEdits(given: GivenHeaders, context: Context): Edits | null {
  const set: Record<string, string> = {}
  for (const [name, value] of given.set) {
    const text = isEditable(name) ? valueTemplate(value.text, context) : null
    if (text !== null) set[name] = text
    else context.remarks.lost(value, `the header ${name} is not set: ${reasonAgainst(name)}`)
  }
  // Tyk overwrote these, so the target may trust them.
  const unset = given.set.flatMap(([name]) => (Object.hasOwn(set, name) ? [] : name))
  const remove = [...given.remove.map(({ text }) => text), ...unset].filter(isEditable)
  const edits = withoutEmpty({ set, remove })
  return Object.keys(edits).length === 0 ? null : edits
}

function reasonAgainst(name: string): string {
  return isEditable(name)
    ? 'its value has a variable that has no counterpart'
    : 'only the gateway sets it; see hostHeader of the upstream'
}

const VARIABLE =
  /\$(tyk_context|tyk_meta|secret_env|secret_conf|secret_vault|secret_consul)\.([A-Za-z0-9_.-]+)/g

/** Turns the variables of Tyk into ours: `$tyk_context.remote_addr`. Null: one of them has no equivalent. */
export function valueTemplate(text: string, context: Context): string | null {
  let isWhole = !text.includes('{{')
  const value = text.replaceAll(VARIABLE, (_, kind: string, name: string) => {
    const found = convertVariable(kind, name, context)
    if (found === null) isWhole = false
    return found ?? ''
  })
  return isWhole ? value : null
}

function convertVariable(kind: string, name: string, { labels, input }: Context): string | null {
  if (kind === 'secret_env') return input.env[name] ?? null
  if (kind === 'tyk_meta') {
    labels.add(name)
    return `{{consumer.labels.${name}}}`
  }
  if (kind !== 'tyk_context') return null
  if (name === 'remote_addr') return '{{client.address}}'
  if (name === 'request_id') return '{{request.id}}'
  const [, part, of = ''] = /^(headers|jwt_claims|request_data)_(.+)$/.exec(name) ?? []
  if (part === 'headers') return `{{header.${of.replaceAll('_', '-').toLowerCase()}}}`
  if (part === 'jwt_claims') return `{{claims.${of}}}`
  return part === 'request_data' ? `{{query.${of}}}` : null
}
