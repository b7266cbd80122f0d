import {
  declaration,
  type HeaderEdits,
  type HeadersOptions,
} from '../../../plugins/headers/options.ts'
import { says, type Settings } from './settings.ts'
import { withoutEmpty } from '../parts/values.ts'

type Header = { readonly key: string; readonly value?: string | null | undefined }
type Edit = {
  readonly type: 'set' | 'default' | 'remove'
  readonly name: string
  readonly value: string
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
      says(header.value) && edit(header) === null ? [`${list}.${at}`] : [],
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
    request: editsOf([...edits('headers'), ...credentials]),
    response: editsOf([
      ...edits('default_response_headers'),
      ...edits('override_response_headers'),
    ]),
  })
  return says(options) ? options : null
}

function editsOf(edits: readonly Edit[]): HeaderEdits {
  // The last entry for a name wins.
  const last = [...new Map(edits.map((edit) => [edit.name.toLowerCase(), edit])).values()]
  const valuesOf = (wanted: Edit['type']): Record<string, string> =>
    Object.fromEntries(
      last.flatMap(({ type, name, value }) => (type === wanted ? [[name, value]] : [])),
    )
  const remove = last.flatMap(({ type, name }) => (type === 'remove' ? name : []))
  return withoutEmpty({ set: valuesOf('set'), default: valuesOf('default'), remove })
}

const VARIABLE = /\{\{\{\s*headers\.([\w-]+)\s*\}\}\}|\{\{&?\s*headers\.([\w-]+)\s*\}\}/g
/** `{{^headers.x}}text{{/headers.x}}`: for requests without the header. The header's own value may appear next to it. */
const FALLBACK =
  /^(?:\{\{\{?&?\s*headers\.([\w-]+)\s*\}?\}\})?\{\{\^\s*headers\.([\w-]+)\s*\}\}([^{}]*)\{\{\/\s*headers\.\2\s*\}\}(?:\{\{\{?&?\s*headers\.([\w-]+)\s*\}?\}\})?$/

/** Whether the plugin may edit this header. Some are set only by the gateway. */
function isTaken(name: string, value: string): boolean {
  return declaration.options.safeParse({ request: { set: { [name]: value } } }).success
}

function requestEdit({ key: name, value }: Header): Edit | null {
  const text = value ?? ''
  if (!isTaken(name, '')) return null
  const fallback = FALLBACK.exec(text)
  if (fallback !== null) {
    const [, before, missing = '', given = '', after] = fallback
    const isSame = [before, missing, after].every(
      (each) => (each ?? name).toLowerCase() === name.toLowerCase(),
    )
    return isSame && given !== '' ? { type: 'default', name, value: given } : null
  }
  const template = text.replaceAll(
    VARIABLE,
    (_, plain?: string, escaped?: string) => `{{header.${(plain ?? escaped ?? '').toLowerCase()}}}`,
  )
  if (!isTaken(name, template)) return null
  return template === ''
    ? { type: 'remove', name, value: '' }
    : { type: 'set', name, value: template }
}

function plainEdit(type: 'set' | 'default', { key: name, value }: Header): Edit | null {
  const text = value ?? ''
  if (text.includes('{{') || !isTaken(name, text)) return null
  if (text !== '') return { type, name, value: text }
  return type === 'set' ? { type: 'remove', name, value: '' } : null
}
