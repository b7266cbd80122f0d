import type { Command, OptionSpecs } from '#shared/command/command.ts'
import type { WrittenOperation } from './batches.ts'
import type { ControlClient } from './client.ts'
import { SERVICES } from './extensions.ts'

/** A report that an extension adds to `raftway diff`. */
export type DiffReport = {
  readonly options: OptionSpecs
  readonly examples: Command['examples']
  /**
   * Returns a function that reports on the operations that `apply` would send. `uncompared` names the Secrets whose
   * values may differ too. `json` is added to the output of `-o json`. Null: the
   * arguments ask for no report. Throws UsageError.
   */
  prepare(
    args: Readonly<Record<string, unknown>>,
  ):
    | ((
        client: ControlClient,
        operations: readonly WrittenOperation[],
        uncompared: readonly string[],
      ) => Promise<{ readonly json: object; readonly text: string }>)
    | null
}

declare module '#shared/extension.ts' {
  interface Services {
    /** In commands: loads a report for `raftway diff`. */
    diffReport: () => Promise<DiffReport>
  }
}

/** Loads the reports of all extensions. */
export function loadDiffReports(): Promise<readonly DiffReport[]> {
  return Promise.all(SERVICES.findAll('diffReport').map((load) => load()))
}
