import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { ManagedFields } from '#shared/definitions/managed.ts'
import type { RoutingTable } from '#shared/routing/table.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { Caller } from '../access/caller.ts'
import type { Operation, StoredChange, WriteCommand, WriteRequest } from '../ports.ts'
import type { Overlay } from './overlay.ts'
import type { ProposedConfig } from './proposed-config.ts'
import type { Risk } from '#shared/definitions/risks.ts'

/**
 * A rule on writes. It has a member for each phase in which it takes part, and the phases run in the order of these members. Rules run
 * on the leader, for dry runs too, and perhaps more than once for a write. All but `resolve` block other writes, so they must not wait or
 * have side effects. Any member may throw a RaftwayError to refuse the write.
 *
 * @example
 * services.provide('admissionRule', {
 *   validate: ({ edited }) =>
 *     edited
 *       .filter(({ kind, labels }) => kind === 'Api' && labels?.owner === undefined)
 *       .map(({ kind, name }) => ({ kind, name, path: 'labels.owner', message: 'is required' })),
 * })
 */
export type AdmissionRule = {
  /**
   * Fetches the contents of the managed Secrets and Certificates in a call of the admin API. Returns contents only for those that need new
   * ones.
   */
  readonly resolve?: (
    written: readonly ManagedWrite[],
    caller: Caller,
  ) => Promise<readonly (readonly [ManagedWrite, ManagedFields])[]>
  /** Checks the request as it was sent, before any other error can tell its caller about the config. */
  readonly screen?: (request: WriteRequest, stored: Overlay) => Generator<undefined, void>
  /**
   * Checks what the writer, or the team of a definition, may do. An issue refuses the write with FORBIDDEN.
   */
  readonly authorize?: Check<Finding>
  /** Returns warnings for the response. */
  readonly warn?: Check<Warning>
  /** Returns further operations, which are committed in the same revision. They are for kinds with `writtenBy`, and need no right. */
  readonly derive?: Check<Operation>
  /** Checks the config that results, with the derived changes. An issue refuses the write with INVALID_DEFINITION. */
  readonly validate?: Check<CompileIssue>
  /** Returns why the write looks like an accident. It then needs a confirmation. Skipped for an undo, a promotion and a node's own writes. */
  readonly risks?: Check<Risk>
  /** Called once if the write enters the log, where it may still fail to commit. It may have side effects, and must not throw. */
  readonly onProposed?: (write: ProposedWrite) => void
  /** The error for the issues of `authorize`, if it is not FORBIDDEN. */
  readonly code?: 'INVALID_DEFINITION'
}

/** A write as the rules see it: its changes, and the config before and after them. */
export type ProposedWrite = ProposedConfig & {
  /** `origin` is omitted if a node makes the write itself, for example to renew a certificate. */
  readonly request: WriteRequest
  /** The time of the write by the leader's clock, in milliseconds since 1970. */
  readonly atMs: number
  /** The config before the write, including the earlier writes that are not committed yet. */
  readonly stored: Overlay
  /** Those earlier writes, oldest first. */
  readonly pending: readonly {
    readonly command: WriteCommand
    readonly revision: number
    readonly changes: readonly StoredChange[]
  }[]
  /** Compiles the routing table after the write. Later calls return the same result. */
  readonly compile: () => Generator<undefined, Compiled>
  /** Returns the routing table before the write. Call `compile` first, which brings it up to date in steps. */
  readonly storedTable: () => RoutingTable
}

/** A routing table, or the reasons why there is none. */
export type Compiled =
  | { readonly ok: true; readonly table: RoutingTable }
  | { readonly ok: false; readonly issues: readonly CompileIssue[] }

/** A check that reads many definitions is a generator, and yields after each, so that the node stays responsive. */
export type Check<T> = (write: ProposedWrite) => readonly T[] | Generator<undefined, readonly T[]>

/** A warning about a definition. Only callers who may see `subject` get it. */
export type Warning = { readonly subject: DefinitionInput; readonly text: string }

/** An issue has the kind and name of a definition, a path in it, and a message that continues the path: `is required`. */
export type Finding = CompileIssue | Warning

/** A managed definition in a write, and its path in the request. */
export type ManagedWrite = {
  readonly definition: Extract<DefinitionInput, { kind: 'Secret' | 'Certificate' }>
  readonly path: string
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: a rule on every write. In each phase, it runs after the rules of the core. */
    admissionRule: AdmissionRule
  }
}

/** Returns the result of a check, whether or not it is a generator. */
export function* runCheck<T>(
  check: Check<T>,
  write: ProposedWrite,
): Generator<undefined, readonly T[]> {
  const found = check(write)
  return 'length' in found ? found : yield* found
}

/** Combines checks, so that the client gets the issues of all at once. */
export function together<T>(...checks: readonly Check<T>[]): Check<T> {
  return function* (write) {
    let found: readonly T[] = []
    for (const check of checks) found = found.concat(yield* runCheck(check, write))
    return found
  }
}
