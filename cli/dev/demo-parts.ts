import type { RequestListener } from 'node:http'
import { loadServices } from '../extensions.ts'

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
  /** Further gateways, which start and stop with the cluster. */
  readonly gateways?: readonly DemoGateway[]
  /** Commands for the summary. One that starts with `raftway` gets the address of the cluster. */
  readonly suggestions?: readonly { readonly what: string; readonly words: readonly string[] }[]
  /** Called when all gateways are ready. The traffic must end when the signal aborts. */
  readonly startTraffic?: (signal: AbortSignal) => void
}

/** A gateway with one worker, on free ports. It keeps no data between runs. */
export type DemoGateway = {
  readonly name: string
  /** What it is and where it listens, for the summary. */
  readonly role: string
  readonly where: string
  /** Options of `gateway start`, without their dashes. */
  readonly flags: Readonly<Record<string, string>>
}

/** The URLs of the first gateway and of the sample target, and a path of that target for the extension. They outlast restarts. */
export type DemoContext = {
  readonly gatewayUrl: string
  readonly targetUrl: string
  readonly ownUrl: string
  readonly log: (text: string) => void
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: adds to `raftway dev --demo`. `name` is the last segment of `ownUrl`. */
    demo: { readonly name: string; start(context: DemoContext): Promise<DemoPart> }
    /** In commands: prepares the nodes of `raftway dev` before they start. Returns further flags for them, without their dashes. */
    devNodes: (dev: {
      readonly nodeDirs: readonly string[]
      readonly isDemo: boolean
    }) => Promise<Readonly<Record<string, string>>>
  }
}

/** Starts the demos of all extensions, each with the path of its `ownUrl`. */
export async function loadDemoParts(
  context: Omit<DemoContext, 'ownUrl'>,
): Promise<readonly (DemoPart & { readonly path: string })[]> {
  return Promise.all(
    (await loadServices()).findAll('demo').map(async (demo) => {
      const path = `/demo/${demo.name}`
      return { ...(await demo.start({ ...context, ownUrl: context.targetUrl + path })), path }
    }),
  )
}
