import { isUtf8 } from 'node:buffer'
import { parseJsonBody, splitMultipart, type JsonBody } from 'raftway/content'
import { isJsonType, type MediaType } from 'raftway/http'
import type { ValidationRun } from './json-schema/run.ts'
import { collectTypes } from './json-schema/text-values.ts'
import type { BodyMedia } from './openapi/request-body.ts'
import { formValue, splitForm } from './form-values.ts'

/** The default `bodyBytesMax` of `validate`. @limit Request validation */
export const VALIDATED_BYTES_DEFAULT = 1_024 * 1_024
/** The default `bodyBytesMax` of `validate` for multipart forms and plain text. @limit Request validation */
const VALIDATED_FORM_BYTES_DEFAULT = 16 * 1_024 * 1_024
/** The cost of reading a line of JSON Lines, and a part of a multipart form. */
const [LINE_STEPS, PART_STEPS] = [10, 60]

/** Turns the bytes of a body into values for the schema. */
export type BodyReader = {
  /** Applies unless the plugin has a `bodyBytesMax`. */
  readonly bytesMax: number
  /** Whether the values are converted from text. */
  readonly isForm?: true
  readonly read: (bytes: Buffer, run: ValidationRun) => JsonBody
}

const LINES = /^application\/(jsonl|x-jsonl|ndjson|x-ndjson|json-seq)$/

/**
 * Returns how to read a body of a type. `passes`: the description permits any content. Null: there is no way to check such
 * a body.
 */
export function bodyReaderFor(
  { type, parameters }: MediaType,
  media: BodyMedia,
): BodyReader | 'passes' | null {
  if (media.schema === null && media.itemSchema === null) return 'passes'
  // A target would decode different characters than this gateway.
  if (!/^(utf-?8|us-ascii)?$/i.test(parameters.get('charset') ?? '')) return null
  if (isJsonType(type)) return { bytesMax: VALIDATED_BYTES_DEFAULT, read: parseJsonBody }
  if (LINES.test(type)) return { bytesMax: VALIDATED_BYTES_DEFAULT, read: readLines }
  if (type === 'application/x-www-form-urlencoded') {
    const read: BodyReader['read'] = (bytes, run) =>
      isUtf8(bytes)
        ? { values: [formValue(splitForm(bytes.toString()), media, true, run)] }
        : { fault: 'is not UTF-8' }
    return { bytesMax: VALIDATED_BYTES_DEFAULT, isForm: true, read }
  }
  if (type === 'multipart/form-data') {
    const boundary = parameters.get('boundary') ?? ''
    const read: BodyReader['read'] = (bytes, run) => {
      const parts = splitMultipart(bytes, boundary, () => run.spend(PART_STEPS))
      if (parts === null) return { fault: 'is not well-formed multipart/form-data' }
      const texts = parts.map((part) => ({
        ...part,
        raw: part.content.toString(part.isFile ? 'latin1' : 'utf8'),
      }))
      return { values: [formValue(texts, media, false, run)] }
    }
    return { bytesMax: VALIDATED_FORM_BYTES_DEFAULT, isForm: true, read }
  }
  // JSON Schema cannot describe binary data.
  if (media.schema === null || !mayBeText(collectTypes(media.schema))) return null
  return type.startsWith('text/') ? TEXT : 'passes'
}

const TEXT: BodyReader = {
  bytesMax: VALIDATED_FORM_BYTES_DEFAULT,
  read: (bytes) => ({ values: [bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1')] }),
}

function mayBeText(types: ReadonlySet<string>): boolean {
  return types.size === 0 || types.has('string')
}

/** Reads JSON Lines and JSON text sequences (RFC 7464) as a list. */
function readLines(bytes: Buffer, run: ValidationRun): JsonBody {
  const items: unknown[] = []
  // oxlint-disable-next-line no-control-regex -- it begins each item of a sequence
  for (const line of bytes.toString('latin1').split(/[\n\x1e]/)) {
    if (line.trim() === '') continue
    run.spend(LINE_STEPS)
    const parsed = parseJsonBody(Buffer.from(line, 'latin1'))
    if ('fault' in parsed) return { ...parsed, fault: `has a line that ${parsed.fault}` }
    if (parsed.values.length > 1) return { fault: 'has a line with a duplicate name' }
    items.push(parsed.values[0])
  }
  return { values: [items] }
}
