import { NAME_CHARS_MAX } from '#shared/base/bounds.ts'

/** Assigns valid, unique names to the definitions of one kind. */
export class Names {
  readonly #taken: Set<string>
  /** The next number for each name. Thousands of keys may want the same one. */
  readonly #counts = new Map<string, number>()

  constructor(reserved: readonly string[] = []) {
    this.#taken = new Set(reserved)
  }

  /**
   * Returns `wanted` in lower case, with `-` for characters that names cannot have. A name that is taken gets a number.
   * `fallback` is for texts without any letter or digit.
   */
  allocate(wanted: string, fallback: string): string {
    const base = allowedName(wanted) || fallback
    let name = base
    for (let count = this.#counts.get(base) ?? 2; this.#taken.has(name); count++) {
      this.#counts.set(base, count + 1)
      const ending = `-${count}`
      name = `${base.slice(0, NAME_CHARS_MAX - ending.length)}${ending}`
    }
    this.#taken.add(name)
    return name
  }
}

/** Returns the closest allowed name, or an empty string. */
export function allowedName(text: string): string {
  return text
    .toLowerCase()
    .replaceAll(/[^a-z0-9.]+/g, '-')
    .slice(0, NAME_CHARS_MAX)
    .replaceAll(/^[.-]+|[.-]+$/g, '')
}
