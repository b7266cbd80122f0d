import { dirname, resolve } from 'node:path'
import { parseDefinition } from '../../shared/definitions/parse.ts'
import type { Issue } from '../../shared/errors.ts'
import { withJsonDocuments } from '../../shared/openapi/json-text.ts'
import { memberOf } from '../../shared/text/json.ts'
import { withPart } from '../../shared/openapi/foreign-documents.ts'
import { readText, UnreadableInput } from '../../shared/documents/read-files.ts'
import type { AllowedFiles } from './allowed-files.ts'

/** The files that definitions may name, and the absolute paths of those that they have named. */
export type TextFiles = { readonly allowed: AllowedFiles; readonly used: Set<string> }

type Parsed = ReturnType<typeof parseDefinition>

/** A parsed definition, and the value that it was parsed from, with the texts of its files. */
type WithFiles = {
  readonly parsed: Parsed
  readonly value: unknown
  readonly notes: readonly Issue[]
}

/**
 * Parses a definition from `source`, a file or `<stdin>`. Where a definition needs a text, `{file: PATH}` stands for the text of that
 * file, without the line break at its end. The path is relative to `source`. Adds the absolute path of each file to `used`.
 *
 * The parser reports where a string is expected. So this works for every kind and plugin, and an object that only looks like a file
 * stays as it is.
 */
export async function parseWithFiles(
  given: unknown,
  source: string,
  { allowed, used }: TextFiles,
): Promise<WithFiles> {
  let value = given
  const failed: Issue[] = []
  const notes = new Map<string, Issue>()
  // Each round replaces at least one object by a text, so the loop ends.
  for (;;) {
    const read = withJsonDocuments(value)
    value = read.value
    failed.push(...read.issues)
    for (const note of read.notes) if (!notes.has(note.path)) notes.set(note.path, note)
    const parsed = parseDefinition(value)
    if (failed.length > 0)
      return { parsed: { ok: false, issues: failed }, value, notes: [...notes.values()] }
    const places = parsed.ok ? [] : filesAt(value, parsed.issues)
    if (places.length === 0) return { parsed, value, notes: [...notes.values()] }
    for (const { path, file } of places) {
      const from = resolve(source === '<stdin>' ? '.' : dirname(source), file)
      used.add(from)
      try {
        allowed.check(from)
        const { text } = await readText(from)
        // Editors end a file with a line break, which would be part of a secret.
        value = withPart(value, path, text.replace(/\r?\n$/, ''))
      } catch (error) {
        if (!(error instanceof UnreadableInput)) throw error
        failed.push({ path: path.join('.'), message: error.message })
      }
    }
  }
}

type FileReference = { readonly path: readonly string[]; readonly file: string }

/** Returns the paths that have an issue and contain `{file: PATH}`. */
function filesAt(value: unknown, issues: readonly Issue[]): readonly FileReference[] {
  const found = new Map<string, FileReference>()
  for (const issue of issues) {
    const path = issue.path.split('.')
    const file = fileIn(path.reduce(memberOf, value))
    if (file !== null) found.set(path.join('.'), { path, file })
  }
  return [...found.values()]
}

function fileIn(value: unknown): string | null {
  if (value === null || typeof value !== 'object' || Object.keys(value).join() !== 'file')
    return null
  const file = memberOf(value, 'file')
  return typeof file === 'string' ? file : null
}
