// Values of Kong's transformers may have small expressions of Lua: `Bearer $(headers.apikey)`.

import { missingIn } from './placeholders.ts'

/** A value, followed by its fallbacks if it is empty. The list is never empty. */
export type Alternatives = readonly [string, ...string[]]

const EXPRESSION = /\$\(((?:[^()]|\([^()]*\))*)\)/g
const CAPTURE = /^uri_captures(?:\.([A-Za-z_]\w*)|\[\s*["']?(\w+)["']?\s*\])$/

/**
 * Translates a value with expressions into templates. `pathNames` are the parameters of the route's path. Null: it has Lua that no
 * template can express.
 */
export function translateToTemplates(
  text: string,
  pathNames: ReadonlySet<string>,
): Alternatives | null {
  if (text.includes('{{') || missingIn(text).length > 0) return null
  const [, only] = /^\$\((.*)\)$/.exec(text.trim()) ?? []
  if (only !== undefined && !only.includes('$(')) {
    const operands = only
      .split(/\s+or\s+/)
      .map((operand) => convertVariable(operand.trim(), pathNames))
    const [first, ...others] = operands.filter((operand) => operand !== null)
    if (first === undefined || others.length + 1 < operands.length) return null
    return [first, ...others]
  }
  let isKnown = true
  const template = text.replaceAll(EXPRESSION, (_all, expression: string) => {
    const variable = convertVariable(expression.trim(), pathNames)
    isKnown &&= variable !== null
    return variable ?? ''
  })
  return isKnown && !template.includes('$(') ? [template] : null
}

/** Returns `{{header.NAME}}` and the like. A constant text stays. */
function convertVariable(operand: string, pathNames: ReadonlySet<string>): string | null {
  const [, kind, dotted, quoted] =
    /^(headers|query_params)(?:\.([A-Za-z_]\w*)|\[\s*["']([^"']+)["']\s*\])$/.exec(operand) ?? []
  const name = dotted ?? quoted
  // In Lua a name with a dot before it has no hyphen: `headers.x_tenant` is the header X-Tenant.
  if (kind === 'headers' && name !== undefined) {
    return `{{header.${name.toLowerCase().replaceAll('_', '-')}}}`
  }
  if (kind === 'query_params' && name !== undefined) return `{{query.${name}}}`
  const capture = convertCapture(operand)
  if (capture !== null && pathNames.has(capture)) return `{{path.${capture}}}`
  return /^(["'])([^"'{}]*)\1$/.exec(operand)?.[2] ?? null
}

function convertCapture(operand: string): string | null {
  const [, dotted, quoted] = CAPTURE.exec(operand) ?? []
  return dotted ?? quoted ?? null
}

/**
 * Translates a path with `$(uri_captures.NAME)` by `write`, which returns the replacement for a capture. Null: it has something else,
 * or a capture that does not exist.
 */
export function pathWithCaptures(
  text: string,
  write: (capture: string) => string | null,
): string | null {
  let isKnown = true
  const path = text.replaceAll(EXPRESSION, (_all, expression: string) => {
    const capture = convertCapture(expression.trim())
    const written = capture === null ? null : write(capture)
    isKnown &&= written !== null
    return written ?? ''
  })
  return isKnown && !path.includes('$(') && missingIn(path).length === 0 ? path : null
}
