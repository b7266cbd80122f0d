import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import { exampleOfRegex, SEGMENT_CHARS } from '../../parts/regex-example.ts'
import { isAnySegment, textSegment, type EndpointPath, type Segment } from './endpoint-path.ts'

/** The paths that one route matches. */
export type Region = {
  /** From the beginning of the path. */
  readonly segments: readonly Segment[]
  /** What may follow: nothing, whole segments, or any text. */
  readonly end: 'alone' | 'below' | 'text'
}

/** Stands for a segment that no endpoint names. */
const OTHER = '~other'

const BETWEEN: Segment = { source: '.+', text: null, isDeep: true }

/** Sample strings. Most expressions for a segment match one of them. */
const SAMPLES = [
  OTHER,
  ...'1 a A 12 ab a1 a-1 123 abc 1234 abcd v1 1.0 12345 123456 1234567 12345678 123456789'.split(
    ' ',
  ),
  ...'1234567890 2026-01-31 a@b.example 507f1f77bcf86cd799439011'.split(' '),
  '3f2504e0-4f89-41d3-9a0c-0305e82c3301',
]

/** Returns the regions that begin with the path of an endpoint: the path alone, and what is below it. */
export function findRegions(path: EndpointPath, listen: Region): readonly Region[] {
  const isWhole =
    path.meant.length > listen.segments.length &&
    listen.segments.every(({ source }, at) => path.meant[at]?.source === source)
  const segments = isWhole ? path.meant : [...listen.segments, ...path.meant]
  if (path.hasTail) return [{ segments, end: 'text' }]
  if (path.isEnded) return [{ segments, end: 'alone' }]
  if (segments.length === listen.segments.length) return []
  return [
    // After a trailing slash, any text may follow.
    { segments, end: segments.at(-1)?.text === '' ? 'text' : 'below' },
    { segments, end: 'alone' },
  ]
}

/** Returns the other regions in which Tyk finds an endpoint: `/users` is also in `/users.json` and in `/7/users`. */
export function findWiderRegions(path: EndpointPath, listen: Region): readonly Region[] {
  const [own] = findRegions(path, listen)
  if (own === undefined) return []
  const end = path.isEnded ? 'alone' : 'text'
  const further = { segments: [...listen.segments, BETWEEN, ...path.meant], end } as const
  // After a parameter, any string matches anyway.
  const longer = own.segments.at(-1)?.text === null ? [] : [{ ...own, end } as const]
  return path.isAnchored ? longer : [...longer, further]
}

/** Returns the parts of a region in which Tyk finds an endpoint. It can begin within the segments of the region, or behind them. */
export function findOverlaps(
  path: EndpointPath,
  region: Region,
  listen: Region,
): readonly Region[] {
  const { segments } = region
  const end = path.isEnded ? 'alone' : 'text'
  const last = segments.at(-1)?.text ?? null
  const isOpenEnded = region.end === 'text' && last !== null
  const front = isOpenEnded ? segments.slice(0, -1) : segments
  const starts = path.isAnchored
    ? [0, listen.segments.length]
    : [...segments.keys(), ...(isOpenEnded ? [] : [segments.length])]
  const isIn = (each: Region): boolean => {
    const [sample] = generateSamples(each)
    return path.fits(sample) && contains(region, sample)
  }
  const within = starts.flatMap((start): readonly Region[] => {
    const length = start + path.segments.length
    if (length > segments.length && region.end === 'alone') return []
    if (length < segments.length && path.isEnded) return []
    const narrowed = path.segments.map((wanted, at) => {
      const here = segments[start + at]
      if (here === undefined) return wanted
      if (isOpenEnded && start + at === front.length)
        return last === '' || wanted.text?.startsWith(last) === true ? wanted : here
      if (here.text !== null || isAnySegment(wanted)) return here
      const isPrefix = start + at === length - 1 && !path.isEnded
      if (isPrefix && wanted.text === '') return here
      return isPrefix && wanted.text !== null ? beginning(wanted.text, false) : wanted
    })
    const all = [...segments.slice(0, start), ...narrowed, ...segments.slice(length)]
    return [
      { segments: all, end: length < segments.length || region.end === 'alone' ? region.end : end },
    ]
  })
  const between = isOpenEnded ? beginning(last, true) : BETWEEN
  const behind = { segments: [...front, between, ...path.segments], end } as const
  const all = path.isAnchored || region.end === 'alone' ? within : [...within, behind]
  return [...all, ...spannedBy(path, region)].flatMap((each) => {
    if (isIn(each)) return [each]
    // An expression of the region may allow only some texts behind that of the endpoint.
    const exact = { ...each, segments: each.segments.map(stripFreeText) }
    return isIn(exact) ? [each, exact] : []
  })
}

/** Returns regions in which the endpoint is within a segment that spans slashes, and the other segments follow. */
function spannedBy(
  { segments: wanted, isEnded }: EndpointPath,
  { segments, end }: Region,
): readonly Region[] {
  const last = wanted.at(-1)?.text ?? null
  const forms =
    last === null
      ? [wanted, [...wanted, BETWEEN]]
      : [[...wanted.slice(0, -1), beginning(last, true)]]
  // The slash at the end of the endpoint may be the one before the next segment.
  if (last === '') forms.push(wanted.slice(0, -1))
  return segments.flatMap((here, at) => {
    if (!here.isDeep || isEnded) return []
    const [front, rest] = [segments.slice(0, at), segments.slice(at + 1)]
    return forms.flatMap((form) => [
      { segments: [...front, ...form, ...rest], end },
      { segments: [...front, here, ...form, ...rest], end },
    ])
  })
}

/** Returns a segment without the free text before or behind its own. */
function stripFreeText(segment: Segment): Segment {
  if (segment.isDeep) return segment
  const text = segment.start ?? /^\[\^\/\]\*([\w-]+)$/.exec(segment.source)?.[1]
  return text === undefined ? segment : textSegment(text)
}

function beginning(start: string, isDeep: boolean): Segment {
  return { source: `${quoteRegex(start)}${isDeep ? '.*' : '[^/]*'}`, text: null, isDeep, start }
}

/**
 * Returns sample paths that represent the region. For paths below a region, the first sample has an empty segment, so it is not in a
 * region such as `/books/{id}`.
 */
export function generateSamples(region: Region): readonly [string, ...string[]] {
  const variants = region.segments.map(listVariants)
  const length = Math.max(1, ...variants.map((texts) => texts.length)) - 1
  const varied = Array.from({ length }, (_, at) =>
    variants.map((texts) => `/${texts[at + 1] ?? texts[0]}`).join(''),
  )
  const usual = [...samplesWith(region, generateSample), ...varied] as const
  if (!region.segments.some(({ isDeep }) => isDeep)) return usual
  const spanning = (segment: Segment): string => {
    const compiled = compileRegex(`^(?:${segment.source})$`)
    return compiled.ok && compiled.regex.test(SEVERAL) ? SEVERAL : generateSample(segment)
  }
  return [...usual, ...samplesWith(region, spanning)]
}

/** Represents several segments, some of them empty, so that no parameter matches. */
const SEVERAL = `/${OTHER}//${OTHER}/`

function samplesWith(
  { segments, end }: Region,
  textOf: (segment: Segment) => string,
): readonly [string, ...string[]] {
  const path = segments.map((segment) => `/${textOf(segment)}`).join('')
  if (end === 'alone') return [path === '' ? '/' : path]
  const below = path.endsWith('/') ? path : `${path}/`
  // An expression also matches the path itself. A literal region has an exact route if that path is treated differently.
  const own = isLiteral({ segments, end }) ? [] : [path]
  const longer = end === 'text' ? [`${path}${OTHER}`] : []
  return [
    `${below}/${OTHER}`,
    below,
    `${below}${OTHER}`,
    `${below}${OTHER}/${OTHER}/`,
    ...own,
    ...longer,
  ]
}

function generateSample({ text, source, start }: Segment): string {
  if (text !== null) return text
  if (start !== undefined) return `${start}${OTHER}`
  const compiled = compileRegex(`^(?:${source})$`)
  if (!compiled.ok) return OTHER
  const example = exampleOfRegex(source)
  // The default samples might match other endpoints by accident.
  const first = source.startsWith('[^/]*') ? `~${example}` : OTHER
  return [first, ...SAMPLES, example].find(compiled.regex.test) ?? OTHER
}

/** Whether a matching sample was found for an endpoint. Without one, no route would get its settings. */
export function hasSample({ meant }: EndpointPath): boolean {
  const region: Region = { segments: meant, end: 'text' }
  return isLiteral(region) || generateSamples(region).some((sample) => contains(region, sample))
}

const VARIANTS = new WeakMap<Segment, readonly string[]>()

/** Returns unlike texts that a segment matches, so that a rule for `\D+` or `[^.]+` does not seem to cover all of `{id}`. */
function listVariants(segment: Segment): readonly string[] {
  const known = segment.text === null ? VARIANTS.get(segment) : [segment.text]
  if (known !== undefined) return known
  const compiled = compileRegex(`^(?:${segment.source})$`)
  const matches = (text: string): boolean => compiled.ok && compiled.regex.test(text)
  const usual = generateSample(segment)
  const longest = usual + SEGMENT_CHARS.filter((char) => matches(usual + char)).join('')
  const words = segment.source.includes('|') ? (segment.source.match(/[\w-]+/g) ?? []) : []
  const variants = [...new Set([usual, ...[longest, '9', 'z', '.', ...words].filter(matches)])]
  VARIANTS.set(segment, variants)
  return variants
}

/** Whether a path is in the region. */
export function contains(region: Region, path: string): boolean {
  let test = TESTS.get(region)
  if (test === undefined) {
    const compiled = compileRegex(toExpression(region))
    test = compiled.ok ? compiled.regex.test : () => false
    TESTS.set(region, test)
  }
  return test(path)
}

/** Compiling takes longer than a test, and each region is tested with the paths of all others. */
const TESTS = new WeakMap<Region, (path: string) => boolean>()

/** Returns the text with which all paths of the region begin. */
export function literalPrefix({ segments }: Region): string {
  const at = segments.findIndex(({ text }) => text === null)
  const texts = segments.slice(0, at < 0 ? segments.length : at).map(({ text }) => `/${text}`)
  return `${texts.join('')}${at < 0 ? '' : `/${segments[at]?.start ?? ''}`}`
}

/** Whether all paths of the region begin with the same segments. */
export function isLiteral({ segments }: Region): boolean {
  return segments.every(({ text }) => text !== null)
}

/** Returns `path` and `match` of a route for the region. `mayBeTemplate`: a template may win over expressions. */
export function pathOfRegion(
  region: Region,
  mayBeTemplate: boolean,
): Pick<RouteSpec, 'path' | 'match'> {
  const { segments, end } = region
  if (isLiteral(region)) {
    const path = segments.map(({ text }) => `/${text}`).join('') || '/'
    if (end === 'below') return { path }
    return { path, match: end === 'alone' ? 'exact' : 'text-prefix' }
  }
  if (mayBeTemplate && isTemplate(region)) return { path: toTemplate(segments), match: 'template' }
  return { path: toExpression(region), match: 'regex' }
}

/** Whether the region can be a template such as `/books/{id}`. */
function isTemplate({ segments, end }: Region): boolean {
  return end === 'alone' && segments.every((each) => each.text !== null || isAnySegment(each))
}

function toTemplate(segments: readonly Segment[]): string {
  let count = 0
  return segments
    .map(({ text }) => {
      if (text !== null) return `/${text}`
      count += 1
      return count === 1 ? '/{id}' : `/{id${count}}`
    })
    .join('')
}

/** Returns an expression for the segments, from the beginning of the path. */
export function expressionOfSegments(segments: readonly Segment[]): string {
  return segments
    .map(({ text, source }) => `/${text === null ? grouped(source) : quoteRegex(text)}`)
    .join('')
}

/** An expression with alternatives needs a group when something follows it. */
function grouped(source: string): string {
  return source.includes('|') && !/^\([^()]*\)$/.test(source) ? `(${source})` : source
}

function toExpression({ segments, end }: Region): string {
  const start = `^${expressionOfSegments(segments)}`
  if (end === 'text') return start
  if (end === 'alone') return `${start}$`
  // A segment that matches everything up to the next slash needs no terminator.
  const last = segments.at(-1)
  return last !== undefined && isAnySegment(last) ? start : `${start}(/|$)`
}

/** Returns the region of a listen path, which may have parameters: `/shops/{id:[0-9]+}/`. */
export function listenRegion(listenPath: string, isText: boolean): Region {
  const pieces = listenPath.replaceAll(/^\/|\/$/g, '').split(/\/(?![^{]*\})/)
  const segments = pieces.flatMap((piece): readonly Segment[] => {
    if (piece === '') return []
    if (!piece.includes('{')) return [textSegment(piece)]
    const source = piece
      .split(/(\{[^{}]*(?:\{[^{}]*\}[^{}]*)*\})/)
      .map((part) => {
        if (!part.startsWith('{')) return quoteRegex(part)
        const colon = part.indexOf(':')
        const inside = colon < 0 ? '[^/]+' : part.slice(colon + 1, -1)
        return inside.includes('|') ? `(?:${inside})` : inside
      })
      .join('')
    return [{ source, text: null, isDeep: false }]
  })
  return { segments, end: isText && segments.length > 0 ? 'text' : 'below' }
}
