import { hash } from 'node:crypto'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import type { PatternSpec } from '#shared/schemas/pattern.ts'
import { objectKey, type KubeObject } from '../../discovery/kubernetes/informer.ts'
import { NAME_CHARS_MAX } from '#shared/base/bounds.ts'
import type { KindName, ParentRef } from '../objects.ts'

/** The labels of every definition that the controller writes. */
export const MANAGED_LABELS = { 'raftway.dev/managed-by': 'kubernetes' } as const

/** An object with its kind. */
export type Source<T extends KubeObject = KubeObject> = {
  readonly kind: KindName
  readonly object: T
}

/** A definition that follows from objects. It is not validated yet. */
export type TranslatedDefinition = {
  readonly kind: 'Api' | 'Upstream' | 'Stream' | 'Certificate' | 'Secret' | 'Listener'
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly spec: object
  /** `objectId` of the object whose status depends on it. Empty for definitions that several objects share. */
  readonly owner: string
  /** The gateway group that serves it. Empty if references decide. */
  readonly group: string
}

/** A condition of a status, without the generation and the time. */
export type Condition = {
  readonly type: string
  readonly status: 'True' | 'False'
  readonly reason: string
  readonly message: string
  /** The condition is true only when the gateways of this group serve the definitions of its object. */
  readonly awaits?: string
}

/** Why something cannot be used: a reason of the Gateway API, and a message with the remedy. */
export class Fault {
  readonly reason: string
  readonly message: string

  constructor(reason: string, message: string) {
    this.reason = reason
    this.message = message
  }
}

/** The members of a status that the controller writes. */
export type Status = {
  readonly conditions?: readonly Condition[]
  readonly listeners?: readonly {
    readonly name: string
    readonly attachedRoutes: number
    readonly supportedKinds: readonly object[]
    readonly conditions: readonly Condition[]
  }[]
  readonly parents?: readonly {
    readonly parentRef: ParentRef
    readonly conditions: readonly Condition[]
  }[]
  readonly ancestors?: readonly {
    readonly ancestorRef: ParentRef
    readonly conditions: readonly Condition[]
  }[]
  readonly attachedListenerSets?: number
  readonly supportedFeatures?: readonly { readonly name: string }[]
  /** The object shows the addresses of this group's gateways. */
  readonly addressesOf?: string
}

/** The gateways of one group, which the controller runs as a Deployment behind a Service. */
export type DataPlane = {
  readonly group: string
  /** A Gateway, or an IngressClass. */
  readonly source: Source
  readonly ports: readonly number[]
  /** An IngressClass without Ingresses. Its gateways are not created, but running ones stay, and keep their address. */
  readonly isUnused?: boolean
  /** IP addresses that the Gateway requests. */
  readonly addresses?: readonly string[]
  readonly labels?: Readonly<Record<string, string>> | undefined
  readonly annotations?: Readonly<Record<string, string>> | undefined
}

/** Which requests a route matches. Header names are in lower case. */
export type RouteMatch = {
  readonly path: string
  readonly match: 'prefix' | 'text-prefix' | 'exact' | 'regex'
  readonly methods?: readonly [string] | undefined
  readonly headers?: Readonly<Record<string, PatternSpec>> | undefined
  readonly query?: Readonly<Record<string, PatternSpec>> | undefined
}

/** One match of an object, on one port and host. */
export type Candidate = {
  readonly source: Source
  /** Null: all ports. */
  readonly port: number | null
  /** A name, `*.NAME`, or empty for any host. */
  readonly host: string
  /** Among candidates for the same host, a higher tier wins regardless of the paths. */
  readonly tier: number
  readonly match: RouteMatch
  /** Names the match in messages, such as `rule 2`. */
  readonly place: string
  /** The other members of the route. `rest` is the part of its path that follows the prefix of `match`. */
  readonly action: (rest: string) => object
}

/** Collects the result of a translation. */
export class Output {
  /** By `KIND/NAME`. */
  readonly definitions = new Map<string, TranslatedDefinition>()
  /** By `objectId`. */
  readonly statuses = new Map<string, Source & { readonly status: Status }>()
  readonly planes: DataPlane[] = []
  /** Warnings, which become Events. */
  readonly events: (Source & { readonly reason: string; readonly message: string })[] = []

  /** Adds a definition that belongs to one object, and is served by one group. Returns its name. */
  addOwned(
    source: Source,
    group: string,
    definition: Pick<TranslatedDefinition, 'kind' | 'name' | 'spec'>,
  ): string {
    const { kind, name, spec } = definition
    const { namespace, name: objectName } = source.object.metadata
    const labels = {
      ...MANAGED_LABELS,
      'kubernetes/kind': source.kind,
      ...(namespace !== undefined && { 'kubernetes/namespace': namespace }),
      'kubernetes/name': objectName.slice(0, NAME_CHARS_MAX),
    }
    this.definitions.set(`${kind}/${name}`, {
      kind,
      name,
      labels,
      spec: { groups: [group], ...spec },
      owner: objectId(source),
      group,
    })
    return name
  }

  /** Adds an Upstream, an internal API or a Secret, which goes wherever it is referenced. Returns its name. */
  addShared(kind: 'Api' | 'Upstream' | 'Secret', name: string, spec: object): string {
    this.definitions.set(`${kind}/${name}`, {
      kind,
      name,
      labels: MANAGED_LABELS,
      spec,
      owner: '',
      group: '',
    })
    return name
  }

  setStatus(source: Source, status: Status): void {
    this.statuses.set(objectId(source), { ...source, status })
  }
}

/** Leaves out the Secrets that no definition uses, such as those of a rule that has turned out to be invalid. */
export function withoutUnusedSecrets(
  all: ReadonlyMap<string, TranslatedDefinition>,
): ReadonlyMap<string, TranslatedDefinition> {
  if (!all.values().some(({ kind }) => kind === 'Secret')) return all
  const used = new Set(all.values().flatMap(listReferencedKeys))
  return new Map([...all].filter(([key, { kind }]) => kind !== 'Secret' || used.has(key)))
}

/** Validating thousands of routes again would be slow. One whose references cannot be read is invalid, and is never written. */
function listReferencedKeys(definition: TranslatedDefinition): readonly string[] {
  try {
    return referencedKeys(definition as DefinitionInput) // Only its references are read.
  } catch {
    return []
  }
}

/** Identifies an object: `KIND NAMESPACE/NAME`. */
export function objectId({ kind, object }: Source): string {
  return `${kind} ${objectKey(object)}`
}

/** A valid name that starts with `readable`, and is unique for `identity`. Tenants choose both, so the digest is too long to forge. */
export function uniqueName(readable: string, identity: unknown): string {
  const digest = hash('sha256', JSON.stringify([readable, identity])).slice(0, 16)
  const start = readable
    .toLowerCase()
    .replaceAll(/[^a-z0-9.]+/g, '-')
    .replace(/^[.-]+/, '')
  return `${start.slice(0, NAME_CHARS_MAX - digest.length - 1) || 'x'}-${digest}`
}

/** A condition that is true without a fault. Its reason is then its type. */
export function buildCondition(type: string, fault?: Fault | null, message = ''): Condition {
  if (fault) return { type, status: 'False', reason: fault.reason, message: fault.message }
  return { type, status: 'True', reason: type, message }
}

/** Orders objects as conflicts are resolved: the oldest first, then by namespace and name. */
export function byAge(a: KubeObject, b: KubeObject): number {
  const [first, second] = [a.metadata.creationTimestamp ?? '', b.metadata.creationTimestamp ?? '']
  if (first !== second) return first < second ? -1 : 1
  return objectKey(a) < objectKey(b) ? -1 : 1
}
