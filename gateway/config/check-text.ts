import { withoutManaged } from '#shared/definitions/managed.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { describeError } from '#shared/base/errors.ts'
import { QUARANTINE_REASON_CHARS_MAX } from '#shared/base/bounds.ts'
import { canonicalJson } from '#shared/text/canonical-json.ts'
import { committedText } from '#shared/definitions/secrets/opened-secret.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'

const NOT_AS_STORED = 'is not in the form that nodes and "raftway apply --to" write'

/** Loads the schemas, and returns `checkText`. */
export async function loadCheckText(): Promise<typeof checkText> {
  await loadSchemas()
  return checkText
}

/**
 * Returns why this version cannot use a definition, or null. Never throws. Loads the schemas and zod. So it is only imported for
 * texts that this version is not known to have validated.
 */
export function checkText(text: string): string | null {
  try {
    return findFault(text)?.slice(0, QUARANTINE_REASON_CHARS_MAX) ?? null
  } catch (error) {
    return `not JSON: ${describeError(error)}`.slice(0, QUARANTINE_REASON_CHARS_MAX)
  }
}

function findFault(text: string): string | null {
  const committed = committedText(text)
  const given = JSON.parse(committed)
  const parsed = parseDefinition(given)
  if (!parsed.ok) return parsed.issues.map(({ path, message }) => `${path}: ${message}`).join('; ')
  // The gateway uses the text, not the result of the check. So the text must have no repeated members, and no short forms.
  const isSame =
    JSON.stringify(committed === text ? given : JSON.parse(text)) === text &&
    (given.spec === parsed.value.spec ||
      canonicalJson(withoutManaged(given).spec) ===
        canonicalJson(withoutManaged(parsed.value).spec))
  return isSame ? null : NOT_AS_STORED
}
