import { describeError } from '#shared/base/errors.ts'
import { objectKey, type KubeObject } from '../../discovery/kubernetes/informer.ts'
import { translateIngresses } from '../ingress/ingresses.ts'
import { PLUGINS_ANNOTATION } from '../ingress/plugins.ts'
import { RESOURCES, type Ingress, type KindName, type Objects, type Route } from '../objects.ts'
import { translateGateways } from './gateways.ts'
import { byAge, buildCondition, Fault, objectId, Output, type Source } from './output.ts'

/** `standIn` replaces the object. Null: it is left out. */
type Failure = { readonly message: string; readonly standIn: KubeObject | null }

/** Routes come last, so that a route is blamed rather than a Gateway or a Service that others use too. */
const KINDS = (Object.keys(RESOURCES) as KindName[]).toSorted(
  (a, b) => Number(servesRequests(a)) - Number(servesRequests(b)),
)

/**
 * Translates all objects, and isolates each one that makes the translation throw. It finds them by bisection, so no step of the
 * translation needs its own guard. Known faults never get here: they are a `Fault` in a status.
 */
export class Translator {
  #failures = new WeakMap<KubeObject, Failure>()

  /** Tries the isolated objects again in the next translation. The cause may have been an object that they refer to. */
  retry(): void {
    this.#failures = new WeakMap()
  }

  /** Translates all objects to definitions, statuses and data planes. */
  translate(objects: Objects): Output {
    // Each round replaces an object or leaves one out, so the loop ends.
    for (;;) {
      const output = attempt(this.#usable(objects))
      if (output instanceof Output) return this.#withFailures(objects, output)
      this.#isolateOne(objects, output)
    }
  }

  #usable(objects: Objects): Objects {
    const hasFailed = (object: KubeObject): boolean => this.#failures.has(object)
    const isClean = KINDS.every((kind) => !objects[kind].values().some(hasFailed))
    return isClean ? objects : this.#collectObjects(listSources(objects))
  }

  #collectObjects(sources: readonly Source[]): Objects {
    const maps = new Map(KINDS.map((kind) => [kind, new Map<string, KubeObject>()]))
    for (const { kind, object } of sources) {
      const { standIn = object } = this.#failures.get(object) ?? {}
      if (standIn !== null) maps.get(kind)?.set(objectKey(object), standIn)
    }
    return Object.fromEntries(maps) as unknown as Objects // Each map has the objects of its kind.
  }

  /** Blames the last object of the shortest list that fails. Of two objects that fail only together, that is the newer one. */
  #isolateOne(objects: Objects, cause: Fault): void {
    const sources = listSources(objects)
    let [passing, failing, fault] = [0, sources.length, cause]
    while (failing - passing > 1) {
      const middle = (passing + failing) >>> 1
      const result = attempt(this.#collectObjects(sources.slice(0, middle)))
      if (result instanceof Output) passing = middle
      else [failing, fault] = [middle, result]
    }
    const source = sources[failing - 1]
    const known = source && this.#failures.get(source.object)
    if (source === undefined || known?.standIn === null) throw new Error(fault.message)
    this.#failures.set(source.object, {
      message: known?.message ?? fault.message,
      standIn: known === undefined ? standInFor(source) : null,
    })
  }

  #withFailures(objects: Objects, output: Output): Output {
    for (const kind of KINDS) {
      for (const object of objects[kind].values()) {
        const failure = this.#failures.get(object)
        if (failure !== undefined) report(output, { kind, object }, failure.message)
      }
    }
    return output
  }
}

function attempt(objects: Objects): Output | Fault {
  try {
    const output = new Output()
    translateGateways(objects, output)
    translateIngresses(objects, output)
    return output
  } catch (error) {
    return new Fault('Invalid', `Raftway cannot translate it: ${describeError(error)}`)
  }
}

function listSources(objects: Objects): readonly Source[] {
  return KINDS.flatMap((kind) =>
    [...objects[kind].values()].sort(byAge).map((object) => ({ kind, object })),
  )
}

function servesRequests(kind: KindName): boolean {
  return kind === 'Ingress' || kind.endsWith('Route')
}

/** Keeps only the matches, whose requests then fail. Otherwise a route without the object's plugins could get them. */
function standInFor({ kind, object }: Source): KubeObject | null {
  if (kind === 'Ingress') {
    const annotations = { ...object.metadata.annotations, [PLUGINS_ANNOTATION]: '(unavailable)' }
    const { spec } = object as Ingress // By its kind.
    const closed = { metadata: { ...object.metadata, annotations }, spec: { ...spec, tls: [] } }
    return closed
  }
  if (!servesRequests(kind)) return null
  const { metadata, spec } = object as Partial<Route> & KubeObject // By its kind.
  const rules = Array.isArray(spec?.rules) ? spec.rules : []
  const closed = {
    metadata,
    spec: { ...spec, rules: rules.map((each) => ({ matches: each?.matches })) },
  }
  return closed
}

/** Every kind gets an Event, and those with conditions also a status. */
function report(output: Output, source: Source, message: string): void {
  const { kind } = source
  output.events.push({ ...source, reason: 'Invalid', message })
  const fault = new Fault(kind.endsWith('Route') ? 'UnsupportedValue' : 'Invalid', message)
  const conditions = [buildCondition('Accepted', fault)]
  const { parents = [] } = output.statuses.get(objectId(source))?.status ?? {}
  if (kind.endsWith('Route'))
    output.setStatus(source, {
      parents: parents.map(({ parentRef }) => ({ parentRef, conditions })),
    })
  else if (['GatewayClass', 'Gateway', 'ListenerSet', 'RoutePlugins'].includes(kind))
    output.setStatus(source, { conditions })
}
