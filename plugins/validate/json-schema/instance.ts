import type { JsonNode } from '@hyperjump/json-schema/instance/experimental'
import type { ValidationRun } from './run.ts'

/** A value as the library sees it. Unlike the nodes of the library, it creates its children on demand, and charges for loops. */
export class Instance implements JsonNode {
  readonly value: unknown
  readonly run: ValidationRun
  /** The object or array that contains the value under `key`. */
  readonly owner: Instance | null
  readonly key: string | number
  readonly type: JsonNode['type']
  /** Whether the value is the name of a member. */
  isName = false
  #children: JsonNode[] | null = null
  // Only the output formats of the library use these.
  declare readonly baseUri: string
  declare readonly pointer: string
  declare readonly root: JsonNode
  declare readonly annotations: JsonNode['annotations']

  constructor(value: unknown, run: ValidationRun, owner: Instance | null, key: string | number) {
    this.value = value
    this.run = run
    this.owner = owner
    this.key = key
    const type = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value
    // A malformed part of a form is undefined, which matches no type.
    this.type = type as JsonNode['type']
  }

  get loadedCount(): number {
    return this.#children?.length ?? 0
  }

  get children(): JsonNode[] {
    this.#children ??= this.#load()
    this.run.spend(this.#children.length >> 2)
    return this.#children
  }

  #load(): JsonNode[] {
    const { value, run } = this
    if (Array.isArray(value)) {
      run.spend(value.length)
      return value.map((element, at) => new Instance(element, run, this, at))
    }
    const members = Object.entries(value ?? {})
    run.spend(members.length)
    return members.map(([key, member]) => {
      const name = new Instance(key, run, this, key)
      name.isName = true
      const children: JsonNode[] = [name, new Instance(member, run, this, key)]
      return { type: 'property', children } as JsonNode
    })
  }
}
