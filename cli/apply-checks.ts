import * as extensions from '../extensions/list.ts'
import type { Comparable } from '../shared/text/comparable.ts'
import type { ControlClient } from './client.ts'
import type { Command, OptionSpecs, Terminal } from '../shared/command/command.ts'
import type { ExitCode } from '../shared/command/exit-codes.ts'
import type { PlannedChange } from './plan.ts'
import type { WaitArguments } from './rollout.ts'

/** What `raftway apply` has written. `definitions`: all definitions, followed by the new versions of changed ones. */
type AppliedChanges = {
  readonly revisions: readonly number[]
  readonly changed: readonly PlannedChange[]
  readonly definitions: readonly Comparable[]
}

/** Checks a change once gateways serve it. `report` is added to the output of `-o json`. Must not throw. */
export type Verify = (
  applied: AppliedChanges,
) => Promise<{ readonly exit: ExitCode; readonly report: object }>

/** A check that an extension adds to `raftway apply`. */
export type ApplyCheck = {
  readonly options: OptionSpecs
  readonly examples: Command['examples']
  /** Runs before anything is written, and throws to prevent the write. Null: the arguments ask for no check. */
  prepare(
    context: { readonly client: ControlClient; readonly terminal: Terminal },
    args: WaitArguments & Readonly<Record<string, unknown>>,
  ): Promise<Verify | null>
}

const EXTENSIONS: readonly {
  readonly name: string
  readonly applyCheck?: () => Promise<ApplyCheck>
}[] = Object.values(extensions)

/** The checks of all extensions. */
export const APPLY_CHECKS = await Promise.all(
  EXTENSIONS.flatMap(({ applyCheck }) => applyCheck?.() ?? []),
)
