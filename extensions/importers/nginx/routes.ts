import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { PLACE } from '../source.ts'
import { beginning, buildRewrite, wholePath, type Address } from './address.ts'
import { certificateCheck } from './certificates.ts'
import { enumerateCases, UnsupportedError, type Case } from './conditions.ts'
import { closed, buildPiece } from './content.ts'
import type { Piece, Search, Server } from './piece.ts'
import {
  expressionsFor,
  isIncomplete,
  locate,
  readLocations,
  longestPrefix,
  type Location,
} from './paths/locations.ts'
import type { Directive } from './read/parse.ts'
import { place, placeExact, type Item, type Placement } from './paths/placement.ts'
import { sizeLimit, type Context } from './protection.ts'
import { closest, holding, nestScope, setting, type Scope } from './read/scope.ts'
import { forgetGroups, runScript, type Decision, type Region } from './script.ts'
import { constantText, type RequestFacts, type MapBlock, type Evaluation } from './values.ts'
import { same } from '../parts/values.ts'
import { reportTargetRedirects } from './read/internal-locations.ts'

/** What all servers of a configuration share. */
export type SharedSettings = Context & {
  readonly maps: ReadonlyMap<string, MapBlock>
  /** Variables that some `set` assigns. */
  readonly declared: ReadonlySet<string>
}

const NOT_FOUND: Piece = { special: 'missing', plugins: { reply: { status: 404 } } }
const SEARCHES_MAX = 10
/** Each level is an API that calls the next one. */
const NESTED_MAX = 3

/** The routes of one server, for the requests that `known` describes. */
export class ServerRoutes {
  readonly #scope: Scope
  readonly #known: RequestFacts
  readonly #shared: SharedSettings
  readonly #locations: readonly Location[]
  readonly #pages: ReadonlySet<string>
  #depth = 0
  /** The variables that requests had when they were rewritten. Null: they were not. */
  #inherited: Evaluation['variables'] | null = null

  constructor(scope: Scope, known: RequestFacts, shared: SharedSettings) {
    this.#scope = scope
    this.#known = known
    this.#shared = shared
    this.#locations = readLocations(scope, shared.remarks)
    reportTargetRedirects(scope.directives, shared.remarks)
    this.#pages = new Set(errorPagesIn(scope.directives))
  }

  /** What happens to requests before a location is found. */
  front(): readonly Case<Piece>[] {
    const region: Region = { type: 'below', text: '' }
    return this.#cases(this.#scope.directives[0]?.place ?? '', (run, server) => {
      if (this.#scope.directives.some(({ name }) => name === 'missing_file'))
        return closed('a missing file')
      // The script runs its `set` directives itself.
      run.variables.clear()
      const decision = runScript(this.#scope, region, run)
      if (decision.type !== 'serve' && decision.type !== 'search') {
        return buildPiece(decision, region, run, server)
      }
      const { address } = decision
      const at = this.#scope.directives[0]?.place ?? ''
      if (address === null) return { nested: this.locations() }
      return {
        rewrite: buildRewrite(address, run.known, at),
        nested: this.#after(address, run, at),
      }
    })
  }

  /** The routes of all locations. `start`: only those for paths that begin with it. */
  locations(start = ''): readonly Placement<Piece>[] {
    return this.#locations.flatMap((location) => {
      const { kind, text } = location
      const isMet = text.startsWith(start) || (kind === 'prefix' && start.startsWith(text))
      if (!isMet) return []
      if (kind === 'exact') return placeExact(text, this.#items(location))
      return kind === 'prefix' ? [...this.#below(location), ...this.#withSlash(location)] : []
    })
  }

  /** The routes for a new address. */
  #after(address: Address, run: Evaluation, at: string): readonly Placement<Piece>[] {
    if (this.#depth >= NESTED_MAX)
      throw new UnsupportedError(at, 'leads to an endless chain of locations')
    const outer = this.#inherited
    this.#inherited = new Map(run.variables)
    forgetGroups(this.#inherited)
    this.#depth++
    try {
      return this.locations(constantText(address.path, run.known) ?? beginning(address.path))
    } finally {
      this.#depth--
      this.#inherited = outer
    }
  }

  #below(location: Location): readonly Placement<Piece>[] {
    const items = [...expressionsFor(location, this.#locations), location].flatMap((each) =>
      this.#items(each),
    )
    return place(
      location.text,
      items,
      (longer) => longestPrefix(longer, this.#locations) === location,
    )
  }

  /** `/x` leads to `/x/` where a target serves `/x/`. */
  #withSlash(location: Location): readonly Placement<Piece>[] {
    const { outer, scope, text } = location
    const short = text.slice(0, -1)
    const isProxied = scope.directives.some(({ name }) =>
      /^(?:proxy|grpc|fastcgi|uwsgi|scgi|memcached)_pass$/.test(name),
    )
    const isTaken = this.#locations.some(
      (other) =>
        other.text === short &&
        (other.kind === 'exact' || (other.kind === 'prefix' && other.outer === outer)),
    )
    if (!text.endsWith('/') || short === '' || !isProxied || isTaken) return []
    // The enclosing location may not match this path.
    if (outer !== null && !short.startsWith(outer.text)) return []
    const spot = { path: short, match: 'exact' } as const
    if (isInternal(location) && this.#depth === 0) {
      return [{ spot, value: { plugins: { reply: { status: 404 } } } }]
    }
    const reply = { redirect: '{{request.origin}}{{request.uri}}', status: 301 }
    return [{ spot, value: { rewrite: { to: text }, plugins: { ...sizeLimit(scope), reply } } }]
  }

  #items(location: Location): readonly Item<Piece>[] {
    const { directive, expression, kind, text } = location
    const at = directive?.place ?? ''
    const region: Region =
      expression !== null
        ? { type: 'matching', expression }
        : { type: kind === 'exact' ? 'exact' : 'below', text }
    if (expression?.isExact === false) {
      this.#shared.remarks.lost(
        at,
        'the expression uses syntax that RE2 does not support; other paths may be closed with it',
      )
      const value = { ...closed('this location'), [PLACE]: at }
      return [{ path: expression, conditions: {}, value, place: at }]
    }
    const cases = withOwnRewrite(
      this.#cases(at, (run, server) =>
        isInternal(location) && !server.isRewritten
          ? NOT_FOUND
          : this.#serve(location, { region, address: null }, run, server),
      ),
    )
    const items = (kind === 'prefix' ? withFixedPrefix(cases, text) : cases).map(
      ({ conditions: { path, ...conditions }, value }) => {
        return { path: path ?? expression, conditions, value, place: at }
      },
    )
    if (expression === null) return items
    const inner = this.#locations.filter(({ outer }) => outer === location)
    if (inner.length === 0 && items.every(({ path }) => path === expression)) return items
    // Two expressions for one path need two steps.
    const both = [...inner.flatMap((each) => this.#items(each)), ...cases.map(asItem)]
    const nested = place('', both, () => true)
    return [{ path: expression, conditions: {}, value: { nested, [PLACE]: at }, place: at }]
  }

  #serve(
    location: Location,
    { region, address }: { readonly region: Region; readonly address: Address | null },
    run: Evaluation,
    server: Server,
  ): Piece {
    if (isIncomplete(location)) return closed('a missing file')
    const except = exceptionFor(location, run)
    // Then nginx runs no script of the location.
    const decision: Decision =
      except === null
        ? runScript(location.scope, region, run, address)
        : { type: 'serve', address, isFound: address !== null, captured: null, scope: except }
    const { isUnserved, ...piece } = buildPiece(decision, region, run, server)
    if (isUnserved === true && location.directive !== null) {
      server.remarks.lost(
        location.directive.place,
        'the location responds with 503. Specify an HTTP target',
      )
    }
    return piece.special === 'missing' && piece.plugins === undefined
      ? this.#files(location)
      : piece
  }

  /** A location without files to serve. Without `root`, nginx uses a folder that depends on how it was built. */
  #files({ directive, scope, text }: Location): Piece {
    const { remarks } = this.#shared
    if (directive !== null && this.#pages.has(text)) {
      remarks.note(`${directive.place}: error pages are left out; see \`errors\` of an API`)
      return NOT_FOUND
    }
    const isServing = [...holding(scope)].some(({ args, name }) =>
      name === 'try_files' ? args.at(-1)?.startsWith('@') !== true : /^(?:auto)?index$/.test(name),
    )
    if (directive === null || !isServing || closest(scope, 'root', 'alias').length > 0)
      return NOT_FOUND
    remarks.lost(directive.place, 'serves files from the default folder of nginx. Add `root`')
    return closed('files')
  }

  #cases(at: string, decide: (run: Evaluation, server: Server) => Piece): readonly Case<Piece>[] {
    try {
      return enumerateCases<Piece>(at, (choose) => {
        const run: Evaluation = {
          choose,
          known: this.#known,
          maps: this.#shared.maps,
          declared: this.#shared.declared,
          variables: new Map(this.#inherited),
          remarks: this.#shared.remarks,
          stale: new Set(this.#depth > 0 ? ['request_uri'] : []),
          needsCertificate: false,
        }
        try {
          const sets = this.#inherited === null ? onlySets(this.#scope.directives) : []
          runScript(nestScope(this.#scope, sets), { type: 'below', text: '' }, run)
          const piece = decide(run, this.#server(this.#search(run)))
          return { ...this.#withCertificate(piece, run, at), [PLACE]: at }
        } catch (error) {
          return this.#lost(error)
        }
      })
    } catch (error) {
      return [{ conditions: {}, value: this.#lost(error) }]
    }
  }

  #withCertificate(piece: Piece, { known, needsCertificate }: Evaluation, at: string): Piece {
    // A Certificate covers one label of a wildcard, and a server of nginx any number.
    const isUncovered = known.requiresCertificate && known.host === null && !known.isUnknownHost
    if ((!needsCertificate && !isUncovered) || piece.special !== undefined) return piece
    const check = certificateCheck(this.#scope, this.#shared.read, at)
    // Two authentication plugins of one route are alternatives.
    if (piece.plugins?.['basic-auth'] !== undefined)
      return { plugins: check, nested: [{ spot: { path: '/' }, value: piece }] }
    return { ...piece, plugins: { ...piece.plugins, ...check } }
  }

  #server(search: Search): Server {
    return { ...this.#shared, search, isRewritten: this.#depth > 0 }
  }

  #lost(error: unknown): Piece {
    if (!(error instanceof UnsupportedError)) throw error
    this.#shared.remarks.lost(error.place, error.message)
    return { ...closed('a part of this path'), [PLACE]: error.place }
  }

  #search(run: Evaluation): Search {
    let searches = 0
    const go = (
      location: Location | undefined,
      region: Region,
      address: Address | null,
      at: string,
    ): Piece => {
      if (location === undefined || ++searches > SEARCHES_MAX) {
        throw new UnsupportedError(at, 'leads to no location, or into a loop')
      }
      return this.#serve(location, { region, address }, run, this.#server(search))
    }
    const find = (path: string): Location | undefined =>
      path.startsWith('@')
        ? this.#locations.find(({ text }) => text === path)
        : (locate(path, true, this.#locations) ?? undefined)
    const search: Search = {
      find,
      locations: this.#locations,
      isAuthService: (scope) =>
        this.#locations.some(
          (each) => find(setting(each.scope, 'auth_request') ?? '@')?.scope === scope,
        ),
      location: (name, address, at) => go(find(name), { type: 'below', text: '' }, address, at),
      again: (address, at) => {
        const path = constantText(address.path, run.known)
        const start = path ?? beginning(address.path)
        const location = locate(start, path !== null, this.#locations)
        if (
          location === null ||
          (location !== undefined && readsAddress(location, address, path))
        ) {
          const nested = this.#after(address, run, at)
          return { rewrite: buildRewrite(address, run.known, at), nested }
        }
        const type = path === null ? 'below' : 'exact'
        return go(location, { type, text: start, location: location?.text ?? '' }, address, at)
      },
    }
    return search
  }
}

/** Nested locations inherit `internal`. */
function isInternal(location: Location | null): boolean {
  if (location === null) return false
  return (
    location.scope.directives.some(({ name }) => name === 'internal') || isInternal(location.outer)
  )
}

/** Whether a location matches or parses a rewritten address. Only the routes of an internal API see that address. */
function readsAddress(
  { expression, scope }: Location,
  { query, keepsQuery }: Address,
  path: string | null,
): boolean {
  if (expression !== null && expression.groups.length > 0) return true
  const isQueryChanged = query.length > 0 || !keepsQuery
  const reads = ({ args, block, name }: Directive): boolean =>
    (name === 'rewrite' && path === null) ||
    (name === 'if' &&
      ((path === null && /\$(?:document_)?uri\b/.test(args.join())) ||
        (isQueryChanged && args.join().includes('$arg_')) ||
        (block ?? []).some(reads)))
  return scope.directives.some(reads)
}

/** Requests with methods other than those of `limit_except` get the contents of its block. Null: all others. */
function exceptionFor({ scope }: Location, run: Evaluation): Scope | null {
  const except = scope.directives.find(({ name }) => name === 'limit_except')
  if (except === undefined) return null
  const methods = except.args.map((method) => method.toUpperCase())
  const isFree = run.choose(`except ${except.place}`, [{ methods }, {}]) === 0
  return isFree ? null : nestScope(scope, except.block)
}

/**
 * `rewrite.prefix` replaces all that a route matches. Conditions on the path make that more than the prefix `text` of the location,
 * for all cases but the last one.
 */
export function withFixedPrefix(
  cases: readonly Case<Piece>[],
  text: string,
): readonly Case<Piece>[] {
  if (cases.every(({ conditions }) => conditions.path === undefined)) return cases
  return cases.map(({ conditions, value }, at) => {
    const { prefix, ...others } = value.rewrite ?? {}
    if (prefix === undefined || at === cases.length - 1) return { conditions, value }
    const rewrite = { ...others, regex: `^${quoteRegex(text || '/')}`, to: prefix }
    return { conditions, value: { ...value, rewrite } }
  })
}

/** A case as a list item for all paths. */
export function asItem({ conditions: { path, ...conditions }, value }: Case<Piece>): Item<Piece> {
  return { path: path ?? null, conditions, value, place: value[PLACE] ?? '' }
}

/** A route's `rewrite` leaves non-matching paths unchanged. So two cases that differ only in it are merged. */
function withOwnRewrite(cases: readonly Case<Piece>[]): readonly Case<Piece>[] {
  return cases.reduceRight<readonly Case<Piece>[]>((later, { conditions, value }) => {
    const { path, ...others } = conditions
    const { rewrite, ...rest } = value
    const [next, ...after] = later
    // Edits of the query apply to all paths of a route.
    const isOwn =
      path !== undefined && rewrite?.query === undefined && rewrite?.regex === wholePath(path)
    return isOwn && next !== undefined && same(next, { conditions: others, value: rest })
      ? [{ conditions: others, value }, ...after]
      : [{ conditions, value }, ...later]
  }, [])
}

/** Locations see the variables that the server has set. */
function onlySets(directives: readonly Directive[]): readonly Directive[] {
  return directives.flatMap((directive) => {
    if (directive.name === 'set') return [directive]
    const block = directive.name === 'if' ? onlySets(directive.block ?? []) : []
    return block.length === 0 ? [] : [{ ...directive, block }]
  })
}

function* errorPagesIn(directives: readonly Directive[]): Generator<string> {
  for (const { args, block, name } of directives) {
    if (name === 'error_page') yield args.at(-1) ?? ''
    yield* errorPagesIn(block ?? [])
  }
}
