// The syntax of placeholders in files of definitions. Scripts and web pages use `${name}` too, so other names than those in capitals
// count only if they have a default, or if a variable of that name is set.

/** `${NAME}` or `${NAME:-default}`. Captures the name and the default. */
export const VARIABLE = /\$\{([A-Za-z_]\w*)(?::-([^{}\n]*))?\}/g

/** The start of what is replaced or reported whichever variables are set, including `${NAME:?}`, `${env:NAME}` and `${{ env "NAME" }}`. */
export const PLACEHOLDER =
  /\$\{(?:[A-Z][A-Z0-9_]*(?:\}|:|[-?=+](?!\s))|[A-Za-z_]\w*:[-?=+]|env:|env\.[A-Z]|\{\s*(?:env|secrets|vars|[A-Z][A-Z0-9_]*)\b)/g

/** Returns a copy of a JSON value for a file: `$${NAME}` there is read as the text `${NAME}`. */
export function escapePlaceholders<T>(value: T): T {
  return mapTexts(value, (text) => text.replaceAll(PLACEHOLDER, '$$$&'))
}

const ESCAPE = new RegExp(String.raw`\$(?=${PLACEHOLDER.source})`, 'g')

/** Reverses `escapePlaceholders`. */
export function unescapePlaceholders<T>(value: T): T {
  return mapTexts(value, (text) => text.replaceAll(ESCAPE, ''))
}

/** Changes all texts in a JSON value, including keys. */
function mapTexts<T>(value: T, change: (text: string) => string): T {
  if (value === undefined) return value
  return JSON.parse(JSON.stringify(value), (_, each: unknown) => {
    if (typeof each === 'string') return change(each)
    if (each === null || typeof each !== 'object' || Array.isArray(each)) return each
    return Object.fromEntries(Object.entries(each).map(([key, part]) => [change(key), part]))
  }) as T
}
