import { lazy } from '../base/lazy.ts'
import { withParsedSpec } from '../registry/custom-kinds.ts'
import { listExtensionKinds } from '../registry/registry.ts'
import { APP } from './upstreams/application.ts'
import { issuerSecrets } from './certificate-issuers.ts'
import type { KindRules, KindSpec, Specs, Subscription, SecretPath } from '../registry/kind-spec.ts'
import type { RevocationSpec, TokenSpec } from './consumers/access.ts'
import type { ApiSpec } from './api.ts'
import type { CertificateSpec } from './certificate.ts'
import type { DefaultsSpec } from './defaults.ts'
import type { ConsumerSpec } from './consumers/consumer.ts'
import type { ListenerSpec } from './listener.ts'
import type { PlanSpec } from './consumers/plan.ts'
import type { RolloutSpec, StagedChangeSpec } from './rollout.ts'
import type { SecretSpec } from './secrets/secret.ts'
import type { StreamSpec } from './stream.ts'
import type { TeamSpec } from './team.ts'
import type { UpstreamSpec } from './upstreams/upstream.ts'

/** The name of the token that the first leader creates. Definitions may not use it. */
export const BOOTSTRAP_NAME = 'bootstrap'

/** The kinds that extensions add. */
export const extensionKinds = lazy(listExtensionKinds)

/** The rules of each kind of an extension. */
export const kindRules = lazy((): ReadonlyMap<string, KindRules> => new Map(extensionKinds()))

const certificateSecrets = lazy((): readonly SecretPath[] => [
  ['key'],
  ...issuerSecrets(),
  ['status', 'previous', 'key'],
])

/** The kinds that exist without extensions. */
export const CORE_KINDS = {
  Team: {
    plural: 'teams',
    summary: 'An owner of definitions, and the groups, hosts and targets that they may use.',
  },
  Upstream: {
    plural: 'upstreams',
    summary: 'A named group of targets that APIs send requests to.',
    reservedNames: [APP],
  },
  Defaults: {
    plural: 'defaults',
    summary: 'Plugins and errors that apply to every API unless it overrides them.',
    onlyName: 'default',
  },
  Api: {
    plural: 'apis',
    summary: 'Hosts and routes that gateways serve, and where their requests go.',
  },
  Listener: {
    plural: 'listeners',
    summary: 'An HTTP or HTTPS port that gateways open and close without a restart.',
  },
  Stream: {
    plural: 'streams',
    summary: 'A TCP port, or TLS names on it, whose connections are forwarded unchanged.',
  },
  Plan: {
    plural: 'plans',
    summary: 'The permissions and limits of the Consumers that have it.',
  },
  Consumer: {
    plural: 'consumers',
    summary: 'A caller of APIs, and its credentials.',
    secrets: [['credentials', 'hmac', '*', 'secret']],
    hashes: [
      ['credentials', 'keys', '*', 'hash'],
      ['credentials', 'basic', '*', 'hash'],
    ],
  },
  Secret: {
    plural: 'secrets',
    summary: 'A value that is sealed before it is stored, and never shown.',
    secrets: [['value']],
  },
  Certificate: {
    plural: 'certificates',
    summary:
      'A TLS certificate for the https port of gateways, and its client certificate requirements.',
    get secrets(): readonly SecretPath[] {
      return certificateSecrets()
    },
  },
  Token: {
    plural: 'tokens',
    summary: 'The permissions of a bearer token; created by `raftway token create`.',
    isAccess: true,
    reservedNames: [BOOTSTRAP_NAME],
  },
  Revocation: {
    plural: 'revocations',
    summary: 'A token or certificate that is refused from now on.',
    isAccess: true,
  },
  Rollout: {
    plural: 'rollouts',
    summary: 'A change that reaches gateways in steps; written by `raftway apply --rollout`.',
    writtenBy: 'POST /v1/rollouts',
  },
  StagedChange: {
    plural: 'stagedchanges',
    summary: 'One operation of a running rollout, which only its canaries apply.',
    writtenBy: 'POST /v1/rollouts',
    get secrets(): readonly SecretPath[] {
      return certificateSecrets().map((path) => ['definition', 'spec', ...path])
    },
  },
} as const satisfies Record<string, KindSpec>

/**
 * Every kind, in the order of exports. The schemas are in `spec-schemas.ts`: loading them takes a tenth of a second,
 * and most commands validate nothing.
 */
export const kindSpecs = lazy((): typeof CORE_KINDS & Readonly<Record<keyof Specs, KindSpec>> => ({
  ...CORE_KINDS,
  ...(Object.fromEntries<KindSpec>(extensionKinds()) as Record<keyof Specs, KindSpec>),
}))

/** The name of a kind. It refers to `Specs`, so that the declarations of the package include the kinds of operators. */
export type Kind = keyof typeof CORE_KINDS | keyof Specs

/** The names of all kinds, in that order. */
export const kindNames = lazy(() => Object.keys(kindSpecs()) as readonly Kind[]) // The keys of a constant object are its names.

type NamedDefinition<K extends Kind, Spec> = {
  readonly kind: K
  readonly name: string
  /** Omitted in a write: its present team, or that of the writer. Omitted in a stored definition: the default team. */
  readonly team?: string | undefined
  readonly sharedWith?: readonly string[] | undefined
  readonly labels?: Readonly<Record<string, string>>
  readonly spec: Spec
}

/** A definition as users write it, validated. It has no revisions yet. */
export type DefinitionInput =
  | NamedDefinition<'Team', TeamSpec>
  | NamedDefinition<'Defaults', DefaultsSpec>
  | NamedDefinition<'Api', ApiSpec>
  | NamedDefinition<'Upstream', UpstreamSpec>
  | NamedDefinition<'Listener', ListenerSpec>
  | NamedDefinition<'Stream', StreamSpec>
  | NamedDefinition<'Plan', PlanSpec>
  | NamedDefinition<'Consumer', ConsumerSpec>
  | NamedDefinition<'Secret', SecretSpec>
  | NamedDefinition<'Certificate', CertificateSpec>
  | NamedDefinition<'Token', TokenSpec>
  | NamedDefinition<'Revocation', RevocationSpec>
  | NamedDefinition<'Rollout', RolloutSpec>
  | NamedDefinition<'StagedChange', StagedChangeSpec>
  | { [K in keyof Specs]: NamedDefinition<K, Specs[K]> }[keyof Specs]

/**
 * A definition in the replicated state. It is canonical: its members have exactly this order, and `canonical` ordered
 * those in `labels` and `spec`. So `JSON.stringify` gives the text that nodes hash and send.
 */
export type Definition = DefinitionInput & {
  /** The revision that last wrote the definition. */
  readonly revision: number
  /** The revision that created it. A replacement keeps it, a deletion does not. */
  readonly createdRevision: number
  /** Only in gateways: the routes of an API that break a rule for teams or are quarantined, by index. They respond with 503. */
  readonly closed?: { readonly routes: readonly number[]; readonly reason: string }
}

/** The kinds that can have `sharedWith`. */
export const SHARED_KINDS: readonly Kind[] = ['Api', 'Upstream', 'Plan', 'Secret']

/** Whether the definitions of a kind can belong to another team than the default one. */
export function isOwnedByTeams(kind: Kind): boolean {
  return kind !== 'Team' && kind !== 'Defaults' && !isAccessKind(kind)
}

/** Gateways and commands also get kinds that they lack, from a newer node or from an operator's extension. */
function findSpec(kind: Kind): Partial<KindSpec> {
  return kindSpecs()[kind] ?? {}
}

/** Whether definitions of the kind grant or revoke rights. */
export function isAccessKind(kind: Kind): boolean {
  return findSpec(kind).isAccess === true
}

/** The only call that writes definitions of the kind. Null: they are written like all others. */
export function writerOf(kind: Kind): string | null {
  return findSpec(kind).writtenBy ?? null
}

/** Whether replacing the whole config, rolling back and pruning leave definitions of the kind alone. */
export function isLeftAlone(kind: Kind): boolean {
  return kind === 'Team' || isAccessKind(kind) || writerOf(kind) !== null
}

/** The function that divides definitions of the kind among gateway groups. Null: they are not divided. */
export function splitterOf(kind: Kind): NonNullable<KindSpec['splitByApi']> | null {
  return findSpec(kind).splitByApi ?? null
}

/** The API that a definition belongs to. Null if its kind has no `belongsToApi`. */
export function owningApiOf(definition: DefinitionInput): string | null {
  if (findSpec(definition.kind).belongsToApi !== true) return null
  const { spec } = withParsedSpec(definition)
  return 'api' in spec ? String(spec.api) : null
}

/** The access records or events that a definition receives. Null if its kind has no `subscription`. */
export function subscriptionOf({ kind, spec }: DefinitionInput): Subscription | null {
  return (
    kindRules()
      .get(kind)
      ?.subscription?.(spec as never) ?? null
  ) // The rules of a kind accept its spec.
}

/** Paths of the secrets in the `spec` of a kind. */
export function secretPathsOf(kind: Kind): readonly SecretPath[] {
  return findSpec(kind).secrets ?? NO_PATHS
}

/** Paths of the hashes of credentials in the `spec` of a kind. */
export function hashPathsOf(kind: Kind): readonly SecretPath[] {
  return findSpec(kind).hashes ?? NO_PATHS
}

const NO_PATHS: readonly SecretPath[] = []

/** Finds a kind by name: `Api`, `api` or `apis`. Returns null if there is none. */
export function parseKind(text: string): Kind | null {
  const wanted = text.toLowerCase()
  return (
    kindNames().find(
      (kind) => kind.toLowerCase() === wanted || kindSpecs()[kind].plural === wanted,
    ) ?? null
  )
}

/** The members of a definition that users write, in their canonical order. */
export function toDefinitionInput(definition: DefinitionInput): DefinitionInput {
  const { kind, name, team, sharedWith, labels, spec } = definition
  // TypeScript cannot follow the union of kinds here.
  if ((team ?? sharedWith ?? labels) === undefined) return { kind, name, spec } as DefinitionInput
  const owner = { ...(team !== undefined && { team }), ...(sharedWith && { sharedWith }) }
  return { kind, name, ...owner, ...(labels && { labels }), spec } as DefinitionInput
}
