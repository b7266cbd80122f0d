import { compileRegex } from '#shared/routing/compile/regex.ts'
import { isAnySegment, textSegment, type EndpointPath, type Segment } from './endpoint-path.ts'
import { expressionOfSegments, type Region } from './region.ts'

/**
 * Returns expressions for the paths in a region that a blocked endpoint refuses. Each begins like the region, so that it wins over the
 * region's own route.
 *
 * Tyk searches the endpoint anywhere in the path. The match can begin after the region, or within it: `/lines/old` refuses
 * `/x/lines/old` in the region `/x/lines`.
 */
export function blockedPaths(
  path: EndpointPath,
  region: Region,
  listen: Region,
): readonly string[] {
  const deep = region.segments.findIndex(({ isDeep }) => isDeep)
  if (deep < 0) return pathsIn(path, region, listen)
  // The endpoint may be within a segment that spans slashes, so everything from there on counts.
  const rest: Region = {
    segments: [...region.segments.slice(0, deep), textSegment(region.segments[deep]?.start ?? '')],
    end: 'text',
  }
  return pathsIn(path, rest, listen)
}

function pathsIn(
  { segments: wanted, isAnchored, isEnded, ignoresCase }: EndpointPath,
  region: Region,
  listen: Region,
): readonly string[] {
  const end = isEnded ? '$' : ''
  const found = new Set<string>()
  // The expression as Tyk reads it: a dot is any character.
  const sourceOf = (segments: readonly Segment[]): string => {
    const source = segments.map((segment) => `/${segment.source}`).join('')
    return ignoresCase ? `(?i:${source})` : source
  }
  const starts = isAnchored ? [0, listen.segments.length] : region.segments.keys()
  const last = isEnded ? -1 : wanted.length - 1
  const walk = (front: readonly Segment[], at: number, isNarrower: boolean): void => {
    const here = region.segments[front.length]
    const next = wanted[at]
    if (next === undefined) {
      const isThere = isEnded ? here === undefined : isNarrower
      // The listen path itself may have a slash at its end.
      const slash = isEnded && front.length === listen.segments.length ? '/?' : ''
      if (isThere) found.add(`^${expressionOfSegments(front)}${slash}${end}`)
      return
    }
    if (here === undefined) {
      const anything = next.isDeep && at > 0 ? '(/.*)?' : ''
      const rest = wanted.slice(anything === '' ? at : at + 1)
      found.add(`^${expressionOfSegments(front)}${anything}${sourceOf(rest)}${end}`)
      return
    }
    const isOpenEnded = region.end === 'text' && front.length === region.segments.length - 1
    const whole = isOpenEnded ? longer(here, next) : here
    const both = next.isDeep
      ? whole
      : intersection(whole, next, { isPrefix: at === last, ignoresCase })
    if (both === null) return
    if (next.isDeep) walk([...front, both], at, isNarrower)
    walk([...front, both], at + 1, isNarrower || both !== here || here.text === null)
  }
  for (const start of starts) {
    if (start <= region.segments.length) walk(region.segments.slice(0, start), 0, false)
  }
  if (!isAnchored) {
    const between = region.end === 'text' ? '.*' : '(/.*)?'
    found.add(`^${expressionOfSegments(region.segments)}${between}${sourceOf(wanted)}${end}`)
  }
  return [...found]
}

/** Returns a segment that matches the intersection of both, or a superset of it. Null: the intersection is empty. */
function intersection(
  here: Segment,
  wanted: Segment,
  { isPrefix, ignoresCase }: Readonly<Record<'isPrefix' | 'ignoresCase', boolean>>,
): Segment | null {
  if (here === wanted) return here
  // The open end was written out, and is more specific than the endpoint.
  if (here.text === null)
    return isAnySegment(wanted) || here.source.endsWith('[^/]*') ? here : wanted
  const compiled = compileRegex(
    `^(?${ignoresCase ? 'i' : ''}:${wanted.source})${isPrefix ? '' : '$'}`,
  )
  return !compiled.ok || compiled.regex.test(here.text) ? here : null
}

/** In a region that ends within a segment, more text may follow: `/tracking` also matches `/tracking-old`. */
function longer(here: Segment, wanted: Segment): Segment {
  if (here.text === null) return here
  // A segment without a literal takes the endpoint's value.
  if (here.text === '' || wanted.text?.startsWith(here.text) === true) return wanted
  if (wanted.text !== null) return here
  return { source: `${here.source}[^/]*`, text: null, isDeep: false }
}
