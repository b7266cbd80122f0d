/** A parsed string with variables: `Bearer {{secret.backend}}`. */
type ValueTemplate = readonly (string | TemplateVariable)[]

/** `name` is `header`, `consumer.name` and so on. `of` is the part after it: the name of a header, claim or Secret. */
export type TemplateVariable = { readonly name: string; readonly of: string }

/** Variables that represent a single value. */
const PLAIN = [
  'client.address',
  'consumer.name',
  'claims',
  'request.host',
  'request.id',
  'request.method',
  'request.origin',
  'request.path',
  'request.scheme',
  'request.uri',
]
/** Variables that are followed by a name. */
const NAMED = ['consumer.labels', 'claims', 'header', 'query', 'path', 'secret']

type ParseResult =
  | { readonly ok: true; readonly template: ValueTemplate }
  | { readonly ok: false; readonly reason: string }

/** Parses a template, or describes what is wrong with it in one sentence. */
export function parseValueTemplate(text: string): ParseResult {
  const parts: (string | TemplateVariable)[] = []
  for (let at = 0; at < text.length;) {
    const open = text.indexOf('{{', at)
    if (open !== at) parts.push(text.slice(at, open < 0 ? text.length : open))
    if (open < 0) break
    const variable = variableAt(text, open)
    if (typeof variable === 'string') return { ok: false, reason: variable }
    parts.push(variable)
    at = text.indexOf('}}', open) + 2
  }
  return { ok: true, template: parts }
}

/** The names of the Secrets that a template references. */
export function secretsIn(text: string): readonly string[] {
  const parsed = parseValueTemplate(text)
  if (!parsed.ok) return []
  return parsed.template.flatMap((part) =>
    typeof part === 'object' && part.name === 'secret' ? [part.of] : [],
  )
}

function variableAt(text: string, open: number): TemplateVariable | string {
  const end = text.indexOf('}}', open)
  if (end < 0) return 'has a "{{" that is never closed'
  const inside = text.slice(open + 2, end).trim()
  if (PLAIN.includes(inside)) return { name: inside, of: '' }
  const name = NAMED.find(
    (each) => inside.startsWith(`${each}.`) && inside.length > each.length + 1,
  )
  if (name !== undefined) return { name, of: inside.slice(name.length + 1) }
  const known = [...PLAIN, ...NAMED.map((each) => `${each}.NAME`)].map((each) => `{{${each}}}`)
  return `has the unknown variable {{${inside}}}: expected one of ${known.join(', ')}`
}
