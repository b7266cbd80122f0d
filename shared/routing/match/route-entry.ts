import { unreachable } from '../../base/assert.ts'
import { packLiterals, type Literals } from '../bytes.ts'
import type { Pattern, Predicate } from './predicates.ts'
import type { Regex } from '../compile/regex.ts'
import { formatRouteName } from '../../definitions/route-name.ts'
import type { CompiledRoute, RouteSettings } from '../types.ts'

/** `RouteSettings` with what matching and ordering need. Simple routes share one object, which keeps large tables small. */
export type RouteTraits = RouteSettings & {
  /**
   * What may follow the texts: nothing, nothing or more segments, anything, or whatever `regex` allows for the whole
   * path.
   */
  readonly end: 'end' | 'segment' | 'rest' | 'expression'
  /** For a regex route, or a template that the index cannot match. Not null if `end` is `expression`. */
  readonly regex: Regex | null
  /** Null: every method. */
  readonly methods: readonly string[] | null
  readonly headers: readonly Predicate[]
  readonly query: readonly Predicate[]
  readonly priority: number
  /** See `conditionMark`. */
  readonly mark: string
  /** The new prefix or address, for display. Null if the path is unchanged. */
  readonly newAddress: string | null
}

/**
 * A compiled route with everything that matching and ordering need. Immutable. It survives changes that do not affect
 * it.
 */
export class RouteEntry implements CompiledRoute, Literals {
  // Fields that matching reads come first, side by side in memory.
  readonly end: RouteTraits['end']
  readonly slab: DataView
  readonly from: number
  /** Length of `text` in bytes. */
  readonly size: number
  /** A method list counts as one, and so does each header and query parameter. */
  readonly predicateCount: number
  /** The literal text with which every matching path begins. */
  readonly text: string
  /** Literal texts after `text`, each preceded by one whole segment. Empty unless `match` is `template`. */
  readonly further: readonly string[]
  readonly api: string
  readonly at: number
  readonly path: string
  readonly upstreamKey: string
  readonly ownPlugins: CompiledRoute['ownPlugins']
  readonly traits: RouteTraits
  #name: string | null = null
  #shape: string | null = null
  #conditions: string | null = null

  /** `texts` holds `text` and `further`. */
  constructor(
    place: Pick<CompiledRoute, 'api' | 'at' | 'path' | 'upstreamKey' | 'ownPlugins'>,
    texts: readonly [string, ...string[]],
    traits: RouteTraits,
  ) {
    const { slab, from } = packLiterals(texts)
    const { end, headers, methods, query } = traits
    this.end = end
    this.slab = slab
    this.from = from
    this.size = slab.getInt16(from)
    this.predicateCount = (methods === null ? 0 : 1) + headers.length + query.length
    this.text = texts[0]
    this.further = texts.length === 1 ? NO_TEXTS : texts.slice(1)
    this.api = place.api
    this.at = place.at
    this.path = place.path
    this.upstreamKey = place.upstreamKey
    this.ownPlugins = place.ownPlugins
    this.traits = traits
  }

  get name(): string {
    // Created on first use. With a hundred thousand routes, most never need it.
    if (this.#name !== null) return this.#name
    const { mark, match, methods } = this.traits
    return (this.#name = formatRouteName(this.api, { path: this.path, match, methods }, mark))
  }

  /**
   * One character for each segment of a template. It sorts fixed text first, then text with a parameter, then a
   * parameter, and the rest last. Empty for other matches.
   */
  get shape(): string {
    this.#shape ??= this.traits.match === 'template' ? templateShape(this.path) : ''
    return this.#shape
  }

  /**
   * The conditions other than the path, as a string, independent of the order in which they were written. Narrower conditions sort
   * first, so that both routes can be reached.
   */
  get conditions(): string {
    // Cached: among a thousand routes with the same path, each is compared with most others.
    this.#conditions ??= serializeConditions(this.traits)
    return this.#conditions
  }
}

function serializeConditions({ methods, headers, query }: RouteTraits): string {
  const all = [...(methods ?? [])].sort()
  const print = (kind: string, predicates: readonly Predicate[]): readonly string[] =>
    predicates.map(({ name, pattern }) => `${kind} ${name} ${sortedPattern(pattern)}`).sort()
  return [
    `${String(all.length).padStart(3, '0')} ${all.join()}`,
    ...print('header', headers),
    ...print('query', query),
  ].join('\n')
}

function sortedPattern(pattern: Pattern): string {
  switch (pattern.type) {
    case 'exact':
    case 'default':
      return `0 ${pattern.text}`
    case 'prefix':
      // Sorts the longer prefix first.
      return `1 ${pattern.text}\uffff`
    case 'regex':
      return `2 ${pattern.regex.source}`
    case 'present':
    case 'absent':
      return `3 ${pattern.type}`
    default:
      return unreachable(pattern)
  }
}

function templateShape(template: string): string {
  const kinds = template.split('/').map((segment) => {
    if (!segment.includes('{')) return '0'
    if (segment.endsWith('*}')) return '3'
    return /^\{[^}]*\}$/.test(segment) ? '2' : '1'
  })
  return kinds.join('')
}

const NO_TEXTS: readonly string[] = []
