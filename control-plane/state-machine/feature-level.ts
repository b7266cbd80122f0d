import { unreachable } from '#shared/base/assert.ts'
import { readInput } from '../base/stored-definition.ts'
import { FEATURES } from '#shared/base/features.ts'
import { runToEnd } from '#shared/base/steps.ts'
import type { Command, LoggedOperation, WriteCommand } from '../ports.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { listUsedPlugins } from '#shared/definitions/plugin-uses.ts'
import type { KindSpec } from '#shared/registry/kind-spec.ts'
import { kindSpecs, type DefinitionInput } from '#shared/definitions/kinds.ts'

/** The feature level that a node needs to apply a command. */
export function levelOfCommand(command: Command): number {
  switch (command.type) {
    case 'write':
      return command.level ?? runToEnd(levelInSteps(command.operations))
    case 'member':
    case 'access':
    case 'fleet':
    case 'usage':
      return FEATURES.base
    default:
      return unreachable(command)
  }
}

/** The feature level that a write with these operations needs. Yields after each operation. */
export function* levelInSteps(
  operations: readonly LoggedOperation[],
): Generator<undefined, number> {
  let level: number = FEATURES.base
  for (const operation of operations) {
    if (operation.op === 'put')
      level = Math.max(level, levelOfDefinition(readInput(operation.definition)))
    yield
  }
  return level
}

/** Returns a write with further operations, and the level that it then needs. */
export function* withOperations(
  command: WriteCommand,
  more: readonly LoggedOperation[],
): Generator<undefined, WriteCommand> {
  const operations = [...command.operations, ...more]
  return { ...command, operations, level: yield* levelInSteps(operations) }
}

/**
 * The feature level that a node or gateway needs to understand a definition: the highest of its kind and its plugins.
 * A release that adds a field to an existing kind or plugin must check for that field here.
 */
export function levelOfDefinition(definition: DefinitionInput): number {
  const { since = 'base' }: KindSpec = kindSpecs()[definition.kind]
  return listUsedPlugins(definition).reduce<number>(
    (level, name) => Math.max(level, FEATURES[pluginDeclarations().get(name)?.since ?? 'base']),
    FEATURES[since],
  )
}
