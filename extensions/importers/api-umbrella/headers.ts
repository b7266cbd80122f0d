import { schema, type HeaderEdits, type HeadersOptions } from '#plugins/headers/options.ts'
import { isSet, type Settings } from './settings.ts'
import { withoutEmpty } from '../parts/values.ts'

type Header = { readonly key: string; readonly value?: string | null | undefined }
type Edit = {
  readonly type: 'set' | 'default' | 'remove'
  readonly name: string
  readonly value: string
  /** For `set`: the value if the variables of `value` are empty. */
  readonly fallback?: string
}

/** The header lists in settings, and how to convert an entry. Null: it cannot be expressed. */
const LISTS = {
  headers: (header: Header) => requestEdit(header),
  default_response_headers: (header: Header) => plainEdit('default', header),
  override_response_headers: (header: Header) => plainEdit('set', header),
} as const

/** Reports unsupported headers by their location in the settings. */
export function lostHeaders(settings: Settings): readonly string[] {
  return Object.entries(LISTS).flatMap(([list, edit]) =>
    (settings[list as keyof typeof LISTS] ?? []).flatMap((header, at) =>
      isSet(header.value) && edit(header) === null ? [`${list}.${at}`] : [],
    ),
  )
}

/** Options of the plugin `headers`. Null: nothing changes. `authorization`: the template of credentials for the target. */
export function headersOptions(
  settings: Settings,
  authorization: string | null,
): HeadersOptions | null {
  const edits = (list: keyof typeof LISTS): readonly Edit[] =>
    (settings[list] ?? []).flatMap((header): Edit | readonly Edit[] => {
      // API Umbrella overwrote the header, so the value of the sender must not pass.
      const isOverwritten = list !== 'default_response_headers' && isTaken(header.key, '')
      return (
        LISTS[list](header) ??
        (isOverwritten ? { type: 'remove', name: header.key, value: '' } : [])
      )
    })
  const credentials: readonly Edit[] =
    authorization === null ? [] : [{ type: 'set', name: 'Authorization', value: authorization }]
  const options = withoutEmpty({
    request: convertEdits([...edits('headers'), ...credentials]),
    response: convertEdits([
      ...edits('default_response_headers'),
      ...edits('override_response_headers'),
    ]),
  })
  return isSet(options) ? options : null
}

function convertEdits(edits: readonly Edit[]): HeaderEdits {
  // The last entry for a name wins.
  const last = [...new Map(edits.map((edit) => [edit.name.toLowerCase(), edit])).values()]
  const valuesOf = (wanted: Edit['type']): Record<string, string> =>
    Object.fromEntries(
      last.flatMap(({ type, name, value }) => (type === wanted ? [[name, value]] : [])),
    )
  const remove = last.flatMap(({ type, name }) => (type === 'remove' ? name : []))
  const fallbacks = last.flatMap(({ name, fallback }) =>
    fallback ? [[name, fallback] as const] : [],
  )
  const defaults = { ...valuesOf('default'), ...Object.fromEntries(fallbacks) }
  return withoutEmpty({ set: valuesOf('set'), default: defaults, remove })
}

const VARIABLE = /\{\{\{\s*headers\.([\w-]+)\s*\}\}\}|\{\{&?\s*headers\.([\w-]+)\s*\}\}/g
/** A Mustache section. `{{#headers.x}}` is for requests with the header, and `{{^headers.x}}` for those without it. */
const SECTION = /\{\{([#^])\s*headers\.([\w-]+)\s*\}\}(.*?)\{\{\/\s*headers\.\2\s*\}\}/g
const OWN_VALUE = /\{\{\{\s*\.\s*\}\}\}|\{\{&?\s*\.\s*\}\}/g

/** Whether the plugin may edit this header. Some are set only by the gateway. */
function isTaken(name: string, value: string): boolean {
  return schema.safeParse({ request: { set: { [name]: value } } }).success
}

function requestEdit({ key: name, value }: Header): Edit | null {
  const text = value ?? ''
  if (!isTaken(name, '')) return null
  const [section, ...others] = Array.from(text.matchAll(SECTION), ([, , header = '']) =>
    header.toLowerCase(),
  )
  if (section !== undefined)
    return others.every((each) => each === section) ? sectionEdit(name, text, section) : null
  const template = convertTemplate(text)
  if (!isTaken(name, template)) return null
  return template === ''
    ? { type: 'remove', name, value: '' }
    : { type: 'set', name, value: template }
}

function convertTemplate(text: string): string {
  return text.replaceAll(
    VARIABLE,
    (_, plain?: string, escaped?: string) => `{{header.${(plain ?? escaped ?? '').toLowerCase()}}}`,
  )
}

/** Converts a text whose sections all depend on one header. A template has no value without its variables, so the fallback applies. */
function sectionEdit(name: string, text: string, header: string): Edit | null {
  const variable = `{{header.${header}}}`
  const rendered = (kept: '#' | '^'): string =>
    convertTemplate(
      text.replaceAll(SECTION, (_, type: string, __, body: string) =>
        type === kept ? body.replaceAll(OWN_VALUE, `{{headers.${header}}}`) : '',
      ),
    )
  const [value, fallback] = [rendered('#'), rendered('^').replaceAll(variable, '')]
  if (!isTaken(name, value) || !isTaken(name, fallback)) return null
  if (header === name.toLowerCase() && [variable, ''].includes(value) && fallback !== '')
    return { type: 'default', name, value: fallback }
  const isOnlyVariable = value.includes(variable) && !value.replaceAll(variable, '').includes('{{')
  return isOnlyVariable ? { type: 'set', name, value, fallback } : null
}

function plainEdit(type: 'set' | 'default', { key: name, value }: Header): Edit | null {
  const text = value ?? ''
  if (text.includes('{{') || !isTaken(name, text)) return null
  if (text !== '') return { type, name, value: text }
  return type === 'set' ? { type: 'remove', name, value: '' } : null
}
