import { COMBINING_KEYWORDS } from './combining-keywords.ts'
import { LIST_KEYWORDS, REST_OF_LISTS } from './list-keywords.ts'
import { OBJECT_KEYWORDS, REST_OF_OBJECTS } from './object-keywords.ts'
import type { CompileKeyword } from './types.ts'
import { VALUE_KEYWORDS } from './value-keywords.ts'

/**
 * The keywords that check values, in the order in which they do: the cheap ones first, and those that need to know what
 * the others have seen at the end.
 */
export const KEYWORDS: readonly (readonly [string, CompileKeyword])[] = [
  ...VALUE_KEYWORDS,
  ...OBJECT_KEYWORDS,
  ...LIST_KEYWORDS,
  ...COMBINING_KEYWORDS,
  ...REST_OF_OBJECTS,
  ...REST_OF_LISTS,
]

/** Keywords that say something without checking values. */
const SILENT_KEYWORDS = [
  '$anchor',
  '$comment',
  '$defs',
  '$dynamicAnchor',
  '$id',
  '$recursiveAnchor',
  '$schema',
  '$vocabulary',
  'additionalItems',
  'contentEncoding',
  'contentMediaType',
  'contentSchema',
  'default',
  'definitions',
  'deprecated',
  'description',
  'discriminator',
  'else',
  'example',
  'examples',
  'externalDocs',
  'id',
  'maxContains',
  'minContains',
  'nullable',
  'readOnly',
  'then',
  'title',
  'writeOnly',
  'xml',
]

export const KEYWORD_NAMES: ReadonlySet<string> = new Set([
  ...KEYWORDS.map(([name]) => name),
  ...SILENT_KEYWORDS,
])
