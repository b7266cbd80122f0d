// @internal For built-in plugins. It may change in any release.
// Reads and produces content: JSON, compressed and multipart bodies, templates and regular expressions.

// JSON
export { parseJsonBody, type JsonBody } from './content/json-body.ts'
export { sameJson } from '#shared/routing/same-json.ts'
export { setOwn } from '#shared/text/canonical-json.ts'
export { sizeOfJson } from './content/json-size.ts'
export {
  isObject,
  getOwnMember,
  asObject,
  resolvePointer,
  splitPointer,
  tryParseJson,
  type JsonObject,
} from '#shared/text/json.ts'

// Bodies
export { bodyRules, type BodyRules } from './content/body-rules.ts'
export { READ_BODY_BYTES_MAX } from '#shared/base/bounds.ts'
export { splitMultipart } from './content/multipart.ts'
export {
  parseContentEncoding,
  isKnownCoding,
  decompress,
  decompressIfSmall,
  decompressOrError,
  decompressSync,
} from './content/unpack.ts'
export { workScale } from './content/work-scale.ts'

// Templates
export { rawPathValue } from '#shared/routing/compile/template.ts'
export {
  compileValue,
  UNUSABLE_SECRET,
  variableValue,
  type CompiledValue,
} from '#gateway/request/phases/template-value.ts'
export { escapeValue, endsInQuotes, type EscapeMode } from '#shared/text/error-template.ts'
export { parseValueTemplate, type TemplateVariable } from '#shared/text/value-template.ts'

// Regular expressions
export { sizeOfRegex } from '#shared/routing/compile/regex-size.ts'
export { compileRegex, quoteRegex, type Regex } from '#shared/routing/compile/regex.ts'
export {
  parseRegex,
  formatRegex,
  tokenizeRegex,
  type RegexTerm,
} from '#shared/text/regex-syntax.ts'
