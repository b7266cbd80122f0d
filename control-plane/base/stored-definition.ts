import { hash } from 'node:crypto'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import type { Definition, DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import { inputText } from '#shared/definitions/text.ts'

/** What a route counts on top of its JSON. Compiled, it takes far more memory than its text. */
const ROUTE_BYTES = 256

/** The revisions that the cluster adds to a definition. */
type Numbers = { readonly revision: number; readonly createdRevision: number }

/**
 * A definition without revisions, of which only kind and name are parsed. `text` has exactly the members of
 * `toDefinitionInput`, in their order.
 */
export class UnreadInput {
  readonly kind: Kind
  readonly name: string
  readonly text: string

  constructor(kind: Kind, name: string, text: string) {
    this.kind = kind
    this.name = name
    this.text = text
  }

  read(): DefinitionInput {
    return JSON.parse(this.text) as DefinitionInput // It was checked before it was written.
  }
}

/** Parses an input if that has not happened yet. */
export function readInput(input: DefinitionInput | UnreadInput): DefinitionInput {
  return input instanceof UnreadInput ? input.read() : input
}

/**
 * A definition as a control-plane node keeps it: the exact text, which it hashes, stores and sends to watchers. The
 * text is parsed on first use. Followers rarely need that.
 */
export class StoredDefinition {
  readonly kind: Kind
  readonly name: string
  readonly revision: number
  readonly createdRevision: number
  #text: string
  #digest = ''
  #value: Definition | null

  private constructor(
    { kind, name }: { readonly kind: Kind; readonly name: string },
    { revision, createdRevision }: Numbers,
    known: { readonly text: string; readonly value: Definition | null },
  ) {
    this.kind = kind
    this.name = name
    this.revision = revision
    this.createdRevision = createdRevision
    this.#text = known.text
    this.#value = known.value
  }

  static of(value: Definition): StoredDefinition {
    return new StoredDefinition(value, value, { text: '', value })
  }

  /** Creates the definition that a write stores. */
  static written(input: DefinitionInput | UnreadInput, numbers: Numbers): StoredDefinition {
    const { revision, createdRevision } = numbers
    const isUnread = input instanceof UnreadInput
    const given = isUnread ? input.text : inputText(input)
    const text = `${given.slice(0, -1)},"revision":${revision},"createdRevision":${createdRevision}}`
    const value = isUnread ? null : withRevision(input, numbers)
    return new StoredDefinition(input, numbers, { text, value })
  }

  /** The JSON text of `value`. */
  get text(): string {
    if (this.#text === '') this.#text = JSON.stringify(this.#value)
    return this.#text
  }

  /** SHA-256 of the text, as 32 characters of one byte each: the input of `ConfigHash`. */
  get digest(): string {
    if (this.#digest === '') this.#digest = hash('sha256', this.text, 'latin1')
    return this.#digest
  }

  /** The parsed definition. Always the same object. */
  get value(): Definition {
    this.#value ??= JSON.parse(this.#text) as Definition // It was checked before it was written.
    return this.#value
  }

  toJSON(): Definition {
    return this.value
  }
}

/** Parses the definition of a change. */
export function readChange(change: DefinitionChange<StoredDefinition>): DefinitionChange {
  return change.op === 'delete' ? change : { op: 'put', definition: change.definition.value }
}

type Sized = Pick<StoredDefinition, 'kind' | 'text'> | null

/** What a definition counts against the size limits: the bytes of its JSON without revisions, and more for each route. */
export function sizeOf(definition: Sized): number {
  if (definition === null) return 0
  const { kind, text } = definition
  const bytes = Buffer.byteLength(text) - (text.length - text.lastIndexOf(',"revision":'))
  if (kind !== 'Api' && kind !== 'StagedChange') return bytes
  // Each route has one path. Counting those needs no parsing, and the few others, such as that of a health check, do not matter.
  return bytes + ROUTE_BYTES * (text.match(/"path":"/g)?.length ?? 0)
}

/** The bytes that a change adds, as `sizeOf` counts. Negative if it removes some. */
export function sizeChange({ before, after }: Readonly<Record<'before' | 'after', Sized>>): number {
  return sizeOf(after) - sizeOf(before)
}
