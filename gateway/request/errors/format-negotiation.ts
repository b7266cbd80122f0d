import type { ErrorFormat } from '#shared/text/error-template.ts'
import { listElements } from '../../http/quoted-lists.ts'
import { queryValues } from '#shared/routing/match/query-parameters.ts'

/** The format of an error and its media type. */
export type ChosenFormat = {
  readonly format: ErrorFormat
  readonly type: string
  /** The format depends on the Accept header, so the response needs `Vary: Accept`. */
  readonly isNegotiated: boolean
}

type Media = Omit<ChosenFormat, 'isNegotiated'> & { readonly range: string }

const JSON_FORMAT: Media = { format: 'json', type: 'application/json', range: 'application/*' }

const USUAL: ChosenFormat = { ...JSON_FORMAT, isNegotiated: true }

/** The media types, in order of preference for a wildcard. */
const MEDIA: readonly Media[] = [
  JSON_FORMAT,
  { format: 'xml', type: 'application/xml', range: 'application/*' },
  { format: 'xml', type: 'text/xml', range: 'text/*' },
  { format: 'csv', type: 'text/csv', range: 'text/*' },
  { format: 'html', type: 'text/html', range: 'text/*' },
]

/**
 * Chooses the format of an error: by the extension of the path, else by the first `?format=`, else by Accept, else JSON. A client that
 * accepts only JSON always gets it.
 */
export function negotiateFormat(
  path: string,
  query: string,
  accept: string | undefined,
): ChosenFormat {
  const byUrl =
    named(pathExtension(path)) ??
    named(query.includes('format') ? (queryValues(query, 'format')[0] ?? '') : '')
  if (byUrl === JSON_FORMAT) return fixedFormat('json')
  if (byUrl !== undefined) return acceptsOnlyJson(accept) ? USUAL : { ...byUrl, isNegotiated: true }
  if (accept === undefined || accept === '*/*') return USUAL
  return { ...(accepted(accept) ?? JSON_FORMAT), isNegotiated: true }
}

/** Returns the format of an API whose errors all have the same one. */
export function fixedFormat(format: ErrorFormat): ChosenFormat {
  return { ...(named(format) ?? JSON_FORMAT), isNegotiated: false }
}

function acceptsOnlyJson(accept = ''): boolean {
  const ranges = listElements(accept).filter((item) => parseWeight(item.split(';')) > 0)
  return ranges.length > 0 && ranges.every((item) => /^[^;]*[/+]json\s*(?:;|$)/i.test(item))
}

function named(format: string): Media | undefined {
  return MEDIA.find((media) => media.format === format)
}

/** The text after the last dot of the last segment. Empty without a dot. */
function pathExtension(path: string): string {
  const dot = path.lastIndexOf('.')
  return dot < 0 || path.includes('/', dot) ? '' : path.slice(dot + 1)
}

/** The media type for the supported range with the highest weight; the first one if several are equal (RFC 9110 12.5.1). */
function accepted(accept: string): Media | null {
  let best: Media | null = null
  let bestWeight = 0
  for (const item of listElements(accept)) {
    const [range = '', ...parameters] = item.split(';')
    const weight = parseWeight(parameters)
    if (weight <= bestWeight) continue
    const media = parseMediaRange(range.trim().toLowerCase())
    if (media === undefined) continue
    best = media
    bestWeight = weight
  }
  return best
}

function parseMediaRange(range: string): Media | undefined {
  if (range === '*/*') return JSON_FORMAT
  return MEDIA.find((media) => media.type === range) ?? MEDIA.find((media) => media.range === range)
}

/** The weight of a range. 1 if it is missing or malformed. */
function parseWeight(parameters: readonly string[]): number {
  for (const parameter of parameters) {
    const weight = /^\s*q\s*=\s*([0-9.]+)\s*$/i.exec(parameter)?.[1]
    if (weight !== undefined) return Number.isNaN(Number(weight)) ? 1 : Math.min(1, Number(weight))
  }
  return 1
}
