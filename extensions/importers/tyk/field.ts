/** A value in a Tyk JSON file, with its location. Values of an unexpected type count as absent. */
export class Field {
  readonly value: unknown
  readonly #file: string
  readonly #path: readonly (string | number)[]

  /** `file`: the part of a location before `#`. Empty if the import has only one file. */
  constructor(value: unknown, file: string, path: readonly (string | number)[] = []) {
    this.value = value
    this.#file = file
    this.#path = path
  }

  /** `apps/orders.json#proxy.listen_path`, or without the file. */
  get place(): string {
    const path = this.#path.join('.')
    return this.#file === '' ? path : path === '' ? this.#file : `${this.#file}#${path}`
  }

  /** Returns a member or item, whether or not it exists. As in Go, names are case-insensitive. */
  at(...names: readonly (string | number)[]): Field {
    let value = this.value
    const path = [...this.#path]
    for (const wanted of names) {
      const name = isJsonObject(value) ? nameIn(value, wanted) : undefined
      value = isJsonObject(value) && name !== undefined ? value[name] : undefined
      path.push(name ?? wanted)
    }
    return new Field(value, this.#file, path)
  }

  get text(): string {
    return typeof this.value === 'string' ? this.value : ''
  }

  get isOn(): boolean {
    return this.value === true
  }

  /** 0 if there is no number. */
  get number(): number {
    return typeof this.value === 'number' && Number.isFinite(this.value) ? this.value : 0
  }

  get items(): readonly Field[] {
    return Array.isArray(this.value) ? this.value.map((_, at) => this.at(at)) : []
  }

  /** The items that are texts, without empty ones. */
  get texts(): readonly string[] {
    return this.items.map(({ text }) => text).filter((text) => text !== '')
  }

  get members(): readonly (readonly [string, Field])[] {
    const { value } = this
    if (!isJsonObject(value) || Array.isArray(value)) return []
    return Object.keys(value).map((name) => [name, this.at(name)])
  }

  /** Whether the value is empty: absent, false, 0, an empty string, or a container of only such values. */
  get isEmpty(): boolean {
    return isEmpty(this.value)
  }
}

type JsonObject = Readonly<Record<string | number, unknown>>

function isJsonObject(value: unknown): value is JsonObject {
  return value !== null && typeof value === 'object'
}

function nameIn(value: JsonObject, wanted: string | number): string | number | undefined {
  if (Object.hasOwn(value, wanted)) return wanted
  return Object.keys(value).find((name) => name.toLowerCase() === String(wanted).toLowerCase())
}

function isEmpty(value: unknown): boolean {
  if (isJsonObject(value)) return Object.values(value).every(isEmpty)
  return value === undefined || value === null || value === false || value === 0 || value === ''
}
