import type { Command, OptionSpecs } from '#shared/registry/command.ts'
import type { ExitCode } from '#shared/registry/exit-codes.ts'
import type { WrittenOperation } from './batches.ts'
import type { ControlClient } from './client/control-client.ts'
import { loadServices } from './extensions.ts'

type ReportResult = {
  /** Added to the output of `-o json`. */
  readonly json: object
  readonly text: string
  /** Replaces the exit code of `diff`, and explains it. */
  readonly verdict?: { readonly exitCode: ExitCode; readonly message: string }
}

/** A report that an extension adds to `raftway diff`. */
export type DiffReport = {
  readonly options: OptionSpecs
  readonly examples: Command['examples']
  /**
   * Returns a function that reports on the operations that `apply` would send. `uncompared` names the Secrets whose
   * values may differ too. Null: the arguments ask for no report. Throws UsageError.
   */
  prepare(
    args: Readonly<Record<string, unknown>>,
  ):
    | ((
        client: ControlClient,
        operations: readonly WrittenOperation[],
        uncompared: readonly string[],
      ) => Promise<ReportResult>)
    | null
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: loads a report for `raftway diff`. */
    diffReport: () => Promise<DiffReport>
  }
}

/** Loads the reports of all extensions. */
export async function loadDiffReports(): Promise<readonly DiffReport[]> {
  return Promise.all((await loadServices()).findAll('diffReport').map((load) => load()))
}
