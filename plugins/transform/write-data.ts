import { escaped } from '../../shared/text/error-template.ts'
import { ATTRIBUTE, isObject, RawText, TEXT, textOf } from './values.ts'

/** A value as JSON. Missing values become null. */
export function jsonOf(value: unknown): string {
  if (value instanceof RawText)
    return value.format === 'json' ? value.text : JSON.stringify(value.text)
  return value === undefined ? 'null' : JSON.stringify(value)
}

/** The members of a value as XML elements. Members that begin with "-" become attributes. */
export function xmlOf(value: unknown): string {
  if (!isObject(value)) return escaped(textOf(value), 'xml', false)
  if (Array.isArray(value)) return value.map((item) => element('item', item)).join('')
  return Object.entries(value)
    .map(([name, member]) => {
      if (name === TEXT) return xmlOf(member)
      return name.startsWith(ATTRIBUTE) ? '' : element(name, member)
    })
    .join('')
}

function element(given: string, value: unknown): string {
  if (Array.isArray(value)) return value.map((item) => element(given, item)).join('')
  const name = elementName(given)
  const attributes = isObject(value)
    ? Object.entries(value)
        .filter(([key]) => key.startsWith(ATTRIBUTE))
        .map(
          ([key, text]) => ` ${elementName(key.slice(1))}="${escaped(textOf(text), 'xml', true)}"`,
        )
        .join('')
    : ''
  return `<${name}${attributes}>${xmlOf(value)}</${name}>`
}

/** JSON allows any text as a name, XML does not. */
function elementName(name: string): string {
  const allowed = name.replace(/[^\w.-]/g, '_')
  return /^[A-Za-z_]/.test(allowed) ? allowed : `_${allowed}`
}
