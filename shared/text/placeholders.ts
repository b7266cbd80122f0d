// The syntax of placeholders in files of definitions. Scripts and web pages use `${name}` too, so other names than those in capitals
// count only if they have a default, or if a variable of that name is set.

/** `${NAME}` or `${NAME:-default}`. Captures the name and the default. */
export const VARIABLE = /\$\{([A-Za-z_]\w*)(?::-([^{}\n]*))?\}/g

/** The start of what is replaced or reported whichever variables are set, including `${NAME:?}`, `${env:NAME}` and `${{ env "NAME" }}`. */
export const PLACEHOLDER =
  /\$\{(?:[A-Z][A-Z0-9_]*(?:\}|:|[-?=+](?!\s))|[A-Za-z_]\w*:[-?=+]|env:|env\.[A-Z]|\{\s*(?:env|secrets|vars|[A-Z][A-Z0-9_]*)\b)/g

/** Returns a copy of a JSON value for a file: `$${NAME}` there is read as the text `${NAME}`. */
export function escapePlaceholders<T>(value: T): T {
  return JSON.parse(JSON.stringify(value), (_, each: unknown) => {
    if (typeof each === 'string') return escapeText(each)
    if (each === null || typeof each !== 'object' || Array.isArray(each)) return each
    return Object.fromEntries(Object.entries(each).map(([key, part]) => [escapeText(key), part]))
  }) as T
}

function escapeText(text: string): string {
  return text.replaceAll(PLACEHOLDER, '$$$&')
}
