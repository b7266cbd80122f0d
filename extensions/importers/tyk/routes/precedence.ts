import { contains, isLiteral, literalOf, type Region } from './region.ts'
import type { Samples } from './outcomes.ts'

/** A region with routes, and the methods that they name. */
type Placed = {
  readonly region: Region
  readonly samples: Samples
  readonly groups: readonly { readonly methods: readonly string[] | null }[]
}

/** How a region takes precedence over wider ones with the same literal prefix. */
export type Precedence = {
  readonly priority: number
  /** Methods that the wider ones name. The number of conditions counts before the priority, so this region must name them too. */
  readonly methods: readonly string[]
  /** Whether other expressions begin with the same text. */
  readonly hasPeers: boolean
}

const FIRST: Precedence = { priority: 0, methods: [], hasPeers: false }

/** Raftway orders expressions by their literal prefix. If two have the same prefix, the narrower one must win. */
export function precedenceOf(each: Placed, all: readonly Placed[]): Precedence {
  if (isLiteral(each.region)) return FIRST
  const literal = literalOf(each.region)
  const peers = all.filter(
    (other) => other !== each && !isLiteral(other.region) && literalOf(other.region) === literal,
  )
  const wider = peers.filter((other) => isWithin(each, other) && !isWithin(other, each))
  const own = new Set(each.groups.flatMap(({ methods }) => methods ?? []))
  const methods = wider.flatMap(({ groups }) => groups.flatMap((group) => group.methods ?? []))
  return {
    priority: wider.length,
    methods: [...new Set(methods)].filter((method) => !own.has(method)),
    hasPeers: peers.length > 0,
  }
}

function isWithin({ samples }: Placed, { region }: Placed): boolean {
  return samples.every((sample) => contains(region, sample))
}
