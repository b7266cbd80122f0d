import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { LEAST_LEVEL, knownFeatureLevel } from '#shared/base/features.ts'
import { listUsedPlugins } from '#shared/definitions/plugin-uses.ts'
import { listCustomKinds } from '#shared/registry/registry.ts'
import type { Command, LoggedOperation, NodeAddress } from '../ports.ts'
import { levelOfCommand } from '../state-machine/feature-level.ts'
import { readInput } from '../base/stored-definition.ts'

/**
 * Keeps entries out of the log that some member could not apply. A new kind of command or definition is proposed only after all
 * members announce its feature level. A node may not join if its feature level is below the one that the log uses. Proposed entries
 * count immediately, not when they are applied: a joining node as a member, and a command as used. Otherwise both could pass their
 * checks before either is visible.
 *
 * The kinds of operators' extensions have no level. Members announce them by name: a write needs all members to have its kinds, and a
 * joining node needs the kinds of all members. A write also needs all members to have its custom plugins, because a plugin tells a node
 * which Secrets and Upstreams its gateways need.
 */
export class FeatureGate {
  readonly #levelOf: (command: Command) => number
  readonly #applied: { readonly state: { readonly featureLevel: number } }
  readonly #known: () => readonly NodeAddress[]
  readonly #customKinds = listCustomKinds()
  readonly #customPlugins: readonly string[]
  /** Highest level of the commands that this leader has proposed. */
  #proposedLevel: number = LEAST_LEVEL

  /**
   * `levelOfCommand` returns the level that a command needs; the default is this program's. `applied.state` provides the level that
   * the log uses. `known` returns all current and joining members, with the releases that they announced.
   */
  constructor(
    options: {
      readonly levelOfCommand?: (command: Command) => number
      readonly self?: Pick<NodeAddress, 'release'>
    },
    applied: { readonly state: { readonly featureLevel: number } },
    known: () => readonly NodeAddress[],
  ) {
    this.#levelOf = options.levelOfCommand ?? levelOfCommand
    this.#customPlugins = options.self?.release?.plugins ?? []
    this.#applied = applied
    this.#known = known
  }

  /** All current and joining members, with the releases that they announced. */
  get members(): readonly NodeAddress[] {
    return this.#known()
  }

  /** The feature level that every member supports. */
  get level(): number {
    const levels = this.members.map(knownFeatureLevel)
    return levels.length === 0 ? LEAST_LEVEL : Math.min(...levels)
  }

  /** Throws FEATURE_UNAVAILABLE if a member does not support the command. `extra.behind` lists those members. */
  assertAdmitted(command: Command): void {
    this.#assertKindsKnown(command)
    this.#assertPluginsKnown(command)
    const needed = this.#levelOf(command)
    if (needed <= LEAST_LEVEL) return
    const behind = this.members.filter((member) => knownFeatureLevel(member) < needed)
    if (behind.length === 0) return
    const who = behind.map((member) => `${member.name} (${describeVersion(member)})`).join(', ')
    const detail = `the write needs feature level ${needed}, which not every member supports: upgrade ${who}`
    throw new RaftwayError('FEATURE_UNAVAILABLE', detail, {
      extra: {
        featureLevel: needed,
        behind: behind.map(describeMember),
      },
    })
  }

  #assertKindsKnown(command: Command): void {
    if (command.type !== 'write') return
    for (const kind of this.#customKinds) {
      const behind = this.members.filter((member) => !hasKind(member, kind))
      if (behind.length === 0 || !command.operations.some((each) => concerns(each, kind))) continue
      const who = behind.map(({ name }) => name).join(', ')
      const detail = `not every member has the extension with the kind ${kind}: restart ${who} with it in the folder of --plugins`
      throw new RaftwayError('FEATURE_UNAVAILABLE', detail, {
        extra: { behind: behind.map(describeMember) },
      })
    }
  }

  #assertPluginsKnown(command: Command): void {
    if (command.type !== 'write') return
    for (const plugin of this.#customPlugins) {
      const behind = this.members.filter(({ release }) => !release?.plugins?.includes(plugin))
      if (behind.length === 0 || !command.operations.some((each) => uses(each, plugin))) continue
      const who = behind
        .map(({ name }) => name)
        .toSorted()
        .join(', ')
      const detail = `not every member has the plugin "${plugin}": restart ${who} with it in the folder of --plugins`
      throw new RaftwayError('FEATURE_UNAVAILABLE', detail, {
        extra: { behind: behind.map(describeMember) },
      })
    }
  }

  /** Records that an admitted command was proposed. */
  markProposed(command: Command): void {
    this.#proposedLevel = Math.max(this.#proposedLevel, this.#levelOf(command))
  }

  /** Leadership changed, so proposed commands may be lost. The next leader first applies those that are not. */
  forgetTaken(): void {
    this.#proposedLevel = LEAST_LEVEL
  }

  /** Throws VERSION_TOO_OLD for a node that could not apply the log. Propose its membership in the same turn. */
  assertMayJoin(newcomer: NodeAddress): void {
    const others = this.members.filter(({ id }) => id !== newcomer.id)
    const missing = others
      .flatMap(({ release }) => release?.kinds ?? [])
      .find((kind) => !hasKind(newcomer, kind))
    if (missing !== undefined) {
      const detail = `${newcomer.name} cannot join: it lacks the extension with the kind ${missing}; start it with the --plugins of the members`
      throw new RaftwayError('VERSION_TOO_OLD', detail)
    }
    const used = Math.max(this.#applied.state.featureLevel, this.#proposedLevel)
    if (knownFeatureLevel(newcomer) >= used) return
    throw new RaftwayError(
      'VERSION_TOO_OLD',
      `${newcomer.name} (${describeVersion(newcomer)}) cannot join: this cluster uses feature level ${used}; upgrade it first`,
    )
  }
}

/** A member's version, for error messages. */
function describeVersion({ release }: NodeAddress): string {
  if (release === undefined) return 'of unknown version'
  return `raftway ${release.version}, feature level ${release.featureLevel}`
}

function hasKind({ release }: NodeAddress, kind: string): boolean {
  return release?.kinds?.includes(kind) === true
}

/** Whether an operation writes or deletes a definition of the kind, or stages that for a rollout. */
function concerns(operation: LoggedOperation, kind: string): boolean {
  if (operation.op !== 'put') return operation.kind === kind
  if (operation.definition.kind !== 'StagedChange') return operation.definition.kind === kind
  const staged = readInput(operation.definition)
  return staged.kind === 'StagedChange' && staged.spec.definition.kind === kind
}

/** Whether an operation writes a definition with the plugin, or stages that for a rollout. */
function uses(operation: LoggedOperation, plugin: string): boolean {
  if (operation.op !== 'put') return false
  const input = readInput(operation.definition)
  if (input.kind !== 'StagedChange') return listUsedPlugins(input).includes(plugin)
  const { op, definition } = input.spec
  // The leader has validated the definition before it staged it.
  return op === 'put' && listUsedPlugins(definition as DefinitionInput).includes(plugin)
}

/** An item of `behind` in the problem document. */
function describeMember(member: NodeAddress): object {
  return {
    name: member.name,
    version: member.release?.version ?? null,
    featureLevel: knownFeatureLevel(member),
  }
}
