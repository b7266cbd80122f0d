// Reads and produces content: JSON, compressed and multipart bodies, templates and regular expressions.

// JSON
export { parseJsonBody, type JsonBody } from './content/json-body.ts'
export { sameJson } from '#shared/routing/same-json.ts'
export { setOwn } from '#shared/text/canonical-json.ts'
export { sizeOfJson } from '#shared/text/json-size.ts'
export {
  isJson,
  isObject,
  memberOf,
  membersOf,
  resolvePointer,
  stepsOf,
  tryParseJson,
  type JsonObject,
} from '#shared/text/json.ts'

// Bodies
export { bodyRules, type BodyRules } from './content/body-rules.ts'
export { splitMultipart } from './content/multipart.ts'
export {
  codingOf,
  isKnownCoding,
  unpacked,
  unpackedAtOnce,
  unpackedOrFault,
  unpackedSync,
} from './content/unpack.ts'
export { workScale } from './content/work-scale.ts'

// Templates
export { rawPathValue } from '#shared/routing/compile/template.ts'
export {
  compileValue,
  UNUSABLE_SECRET,
  variableValue,
  type Value,
} from '#gateway/request/phases/template-value.ts'
export { escaped, quotesAfter, type Escaping } from '#shared/text/error-template.ts'
export { parseValueTemplate, type Variable } from '#shared/text/value-template.ts'

// Regular expressions
export { sizeOfRegex } from '#shared/routing/compile/regex-size.ts'
export { compileRegex, quoteRegex, type Regex } from '#shared/routing/compile/regex.ts'
export { parseRegex, sourceOf, tokenize, type Term } from '#shared/text/regex-syntax.ts'
