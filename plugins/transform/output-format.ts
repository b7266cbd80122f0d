import type { OutputFormat } from './template/syntax.ts'

/** The default content type of a body. */
export const CONTENT_TYPE_DEFAULT = 'application/json'

/** How values are escaped in a body of a content type. */
export function outputFormat(contentType: string): OutputFormat {
  const type = mediaType(contentType)
  if (isJsonType(type)) return 'json'
  if (isXmlType(type)) return 'xml'
  if (type === 'application/x-www-form-urlencoded') return 'form'
  if (type === 'text/html' || type === XHTML) return 'html'
  return type === 'text/csv' ? 'csv' : 'text'
}

/** A content type in lower case, without its parameters. */
export function mediaType(contentType: string): string {
  return (contentType.split(';', 1)[0] ?? '').trim().toLowerCase()
}

export function isJsonType(type: string): boolean {
  return type === 'application/json' || type.endsWith('+json')
}

/** XML with data. XHTML is a page, and SVG a picture. */
export function isXmlType(type: string): boolean {
  if (type === 'application/xml' || type === 'text/xml') return true
  return type.startsWith('application/') && type.endsWith('+xml') && type !== XHTML
}

const XHTML = 'application/xhtml+xml'
