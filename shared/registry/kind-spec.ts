import type { z } from 'zod'
import type { Feature } from '../base/features.ts'

/** Metadata for one kind of definition. */
export type KindSpec = {
  /** The feature that members need before a definition of this kind may be written. Default `base`. */
  readonly since?: Feature
  /** The collection's name in the HTTP API: `PUT /v1/apis/{name}`. */
  readonly plural: string
  /** One sentence for `raftway schema` and the reference. */
  readonly summary: string
  /** Paths of the secrets in `spec`. Default none. */
  readonly secrets?: readonly SecretPath[]
  /**
   * Paths of the hashes of keys and passwords in `spec`. Only callers who may write the kind see them. Default none.
   */
  readonly hashes?: readonly SecretPath[]
  /**
   * Whether the kind grants or revokes rights. Only admins write such definitions, and only individually. Replacing the whole config
   * or rolling back leaves them alone. Otherwise a rollback would revive a revoked token.
   */
  readonly isAccess?: true
  /**
   * The only call that writes such definitions. Replacing the whole config, rolling back, exports and pruning leave them
   * alone.
   */
  readonly writtenBy?: string
  /**
   * The members of `spec` that contain documents, as in `definition.formats` of a plugin. The schema of the kind checks them. No kind may
   * use these names for anything else, because the body of a write need not state its kind.
   */
  readonly formats?: Readonly<Record<string, 'json'>>
  /** Names that no definition of the kind may have. */
  readonly reservedNames?: readonly string[]
  /** The only name that a definition of the kind may have. */
  readonly onlyName?: string
  /** Size of one definition as JSON. Default DEFINITION_BYTES_MAX. It must fit into a transaction. */
  readonly bytesMax?: number
  /** Each definition belongs to the API in `spec.api`. That API must exist, and belong to the same team. */
  readonly belongsToApi?: true
  /**
   * For a kind with one definition that concerns many APIs: divides its `spec`, so that a gateway group receives only the parts for
   * its APIs, and the one without an API. The call in `writtenBy` must check the team of the caller.
   */
  readonly splitByApi?: (
    spec: never,
  ) => readonly { readonly api: string | undefined; readonly spec: object }[]
}

/** The type of `spec` for each kind of an extension. The extension adds it with `declare module`. */
export interface Specs {}

/** A kind of an extension. `schema` loads the zod schema of `spec`. */
export type ExtensionKindSpec<Spec = never> = KindSpec &
  KindRules<Spec> & { readonly schema: () => Promise<z.ZodType> }

/** What the core derives from the definitions of an extension's kind. Each function gets a valid `spec`. Paths begin at the definition. */
export type KindRules<Spec = never> = {
  /** The servers that a definition connects to. The `targets` of a Team and the `hosts` of a Secret limit them. Default for an operator's kind: Teams limit every URL in `spec`. */
  readonly targets?: (spec: Spec) => readonly KindTarget[]
  /** The spec may contain `{secret: NAME}` anywhere. `existing`: a write is refused if such a Secret does not exist. */
  readonly referencesSecrets?: 'any' | 'existing'
  /** The gateway groups that receive a definition. `['*']`: all. Default: only those whose plugins list the kind in `definition.kinds`. */
  readonly groups?: (spec: Spec) => readonly string[]
  /** What a definition receives. That decides which gateway groups get it. Unless its team is `default`, it covers only the APIs of that team. */
  readonly subscription?: (spec: Spec) => Subscription
  /** The columns of `raftway get`, by heading. `abbreviate` joins the first items of a list. Default: the labels. */
  readonly columns?: Readonly<
    Record<string, (spec: Spec, abbreviate: (items: readonly string[]) => string) => string>
  >
  /** One small definition, for the reference page. */
  readonly example?: { readonly name: string; readonly spec: object }
}

/** A server that a definition connects to. */
export type KindTarget = {
  readonly path: string
  readonly url: string
  /** None of the definition's Secrets is sent there. */
  readonly isWithoutSecrets?: true
  /** The gateway uses its own credentials there, because `path` is omitted. A Team cannot allow that. */
  readonly isAsGateway?: true
}

/** Access records or events of the APIs that have one of the names and all of the labels. An omitted field selects all. */
export type Subscription = {
  /** The path of the object that has these fields, such as `spec`. */
  readonly path: string
  readonly apis?: readonly string[] | undefined
} & (
  | { readonly type: 'records'; readonly labels?: Readonly<Record<string, string>> | undefined }
  | { readonly type: 'events'; readonly events: readonly string[] }
)

/** The kinds of one extension, by name. */
export type ExtensionKinds = Readonly<Record<string, ExtensionKindSpec>>

/** The path of a secret below `spec`, with `*` for every element or member. */
export type SecretPath = readonly string[]
