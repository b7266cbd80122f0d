import { toDefinitionInput, type DefinitionInput } from './kinds.ts'

/** Characters of cached definition texts: enough for all writes in progress between log, watchers and disk. */
export const DEFINITION_TEXTS_CHARS_KEPT = 1024 * 1024

/** Caches the newest texts in two halves. When the newer half is full, the older one is dropped. */
let newer = new WeakMap<DefinitionInput, string>()
let older = new WeakMap<DefinitionInput, string>()
let newerChars = 0

/**
 * Returns the exact text of a definition without revisions, on one line, with the members of `toDefinitionInput`.
 *
 * Validation creates the text. Logging, hashing and storing need it moments later, so it is cached for that long.
 */
export function inputText(input: DefinitionInput): string {
  const known = newer.get(input) ?? older.get(input)
  if (known !== undefined) return known
  return JSON.stringify(toDefinitionInput(input))
}

/** Caches the text of a definition. The definition must not change any more. */
export function rememberInput(input: DefinitionInput, text: string): void {
  newer.set(input, text)
  newerChars += text.length
  if (newerChars <= DEFINITION_TEXTS_CHARS_KEPT / 2) return
  older = newer
  newer = new WeakMap()
  newerChars = 0
}
