import { KIND_NAMES, parseKind, KINDS, type Kind } from '#shared/definitions/kinds.ts'
import { suggest } from '#shared/text/suggest.ts'
import { UsageError } from '#shared/command/failures.ts'

/**
 * Parses a kind argument: `Api`, `api` or `apis`. Throws UsageError with a suggestion, which may also be one of the other words
 * allowed there.
 */
export function readKind(text: string, others: readonly string[] = []): Kind {
  const kind = parseKind(text)
  if (kind !== null) return kind
  const [before = '', name = ''] = text.split('/')
  if (name !== '' && parseKind(before) !== null)
    throw new UsageError(`kind and name are two words: ${before} ${name}`)
  const known = KIND_NAMES.flatMap((name) => [name.toLowerCase(), KINDS[name].plural])
  const meant = suggest(text, [...known, ...others])
  const hint =
    meant === null ? `expected one of ${KIND_NAMES.join(', ')}` : `did you mean "${meant}"?`
  throw new UsageError(`unknown kind "${text}", ${hint}`)
}
