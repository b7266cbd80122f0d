import { unreachable } from '../../shared/assert.ts'
import { readInput } from '../base/stored-definition.ts'
import { levelOfDefinition } from './definition-level.ts'
import { FEATURES } from '../../shared/features.ts'
import { runToEnd } from '../../shared/steps.ts'
import type { Command, LoggedOperation } from '../ports.ts'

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
