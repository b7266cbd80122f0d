import type { RequestListener } from 'node:http'
import * as extensions from '../extensions/list.ts'
import type { Command, OptionSpecs } from '../shared/command/command.ts'
import type { WrittenOperation } from './batches.ts'
import type { ControlClient } from './client.ts'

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

/** Returns when each key of a Consumer was last used, by name, in ISO format. Null: that is not known. */
export type KeyUses = (
  client: ControlClient,
  consumer: string,
) => Promise<ReadonlyMap<string, string> | null>

/** What an extension adds to `raftway dev --demo`. */
export type DemoPart = {
  /** The message of the revision that adds the definitions. */
  readonly message: string
  /** Written unless an earlier run did. */
  readonly definitions: readonly {
    readonly kind: string
    readonly name: string
    readonly spec: object
  }[]
  /** A sentence for the summary that the command prints. */
  readonly hint: string
  /** Handles the requests to `ownUrl` and below. */
  readonly serve?: RequestListener
}

/** The URLs of the first gateway and of the sample target, and a path of that target for the extension. They outlast restarts. */
export type DemoContext = {
  readonly gatewayUrl: string
  readonly targetUrl: string
  readonly ownUrl: string
  readonly say: (text: string) => void
}

const EXTENSIONS: readonly {
  readonly name: string
  readonly diffReport?: () => Promise<DiffReport>
  readonly keyUses?: () => Promise<KeyUses>
  readonly demo?: () => Promise<(context: DemoContext) => DemoPart>
}[] = Object.values(extensions)

/** Loads the reports of all extensions. */
export function loadDiffReports(): Promise<readonly DiffReport[]> {
  return Promise.all(EXTENSIONS.flatMap(({ diffReport }) => diffReport?.() ?? []))
}

/** Loads the demos of all extensions, each with the path of its `ownUrl`. */
export function loadDemoParts(
  context: Omit<DemoContext, 'ownUrl'>,
): Promise<readonly (DemoPart & { readonly path: string })[]> {
  return Promise.all(
    EXTENSIONS.flatMap(({ name, demo }) => {
      const path = `/demo/${name}`
      return (
        demo?.().then((start) => ({
          ...start({ ...context, ownUrl: context.targetUrl + path }),
          path,
        })) ?? []
      )
    }),
  )
}

/** Asks the extension that knows when keys were last used, if there is one. */
export const keyUsesOf: KeyUses = async (client, consumer) => {
  const ask = await EXTENSIONS.find(({ keyUses }) => keyUses !== undefined)?.keyUses?.()
  return (await ask?.(client, consumer)) ?? null
}
