import { lazy } from '#shared/base/lazy.ts'
import { kindNames, parseKind, kindSpecs, writerOf, type Kind } from '#shared/definitions/kinds.ts'
import { suggest } from '#shared/text/suggest.ts'
import { UsageError } from '../command/failures.ts'

/** The kinds that users write. Help, suggestions and completion leave the others out. */
export const writableKinds = lazy(() => kindNames().filter((kind) => writerOf(kind) === null))

/** A definition that a command line refers to. */
export type Reference = { readonly kind: Kind; readonly name: string }

/**
 * Parses a kind argument: `Api`, `api` or `apis`. Throws UsageError with a suggestion, which may also be one of the other words
 * allowed there.
 */
export function readKind(text: string, others: readonly string[] = []): Kind {
  const kind = parseKind(text)
  if (kind !== null) return kind
  const known = writableKinds().flatMap((name) => [name.toLowerCase(), kindSpecs()[name].plural])
  const meant = suggest(text, [...known, ...others])
  const hint =
    meant === null
      ? `expected one of ${[...writableKinds(), ...others].join(', ')}`
      : `did you mean "${meant}"?`
  throw new UsageError(`unknown kind "${text}", ${hint}`)
}

/** Returns the kind and the name in `KIND NAME` or `KIND/NAME`. Throws UsageError if there are two names. */
export function splitReference<Word extends string | undefined>(
  first: Word,
  second: string | undefined,
): readonly [kind: Word | string, name: string | undefined] {
  const [, kind, name] = /^([^/]+)\/(.+)$/s.exec(first ?? '') ?? []
  if (kind === undefined) return [first, second]
  if (second !== undefined) throw new UsageError(`unexpected argument "${second}" after ${first}`)
  return [kind, name]
}

/** Parses `KIND NAME` or `KIND/NAME`. Throws UsageError. */
export function readReference(first: string, second?: string): Reference {
  const [word, name] = splitReference(first, second)
  const kind = readKind(word)
  if (name === undefined) throw new UsageError(`specify a name, as in ${word}/NAME`)
  return { kind, name }
}
