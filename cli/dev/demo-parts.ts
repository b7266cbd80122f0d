import type { RequestListener } from 'node:http'
import { SERVICES } from '../extensions.ts'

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
  readonly log: (text: string) => void
}

declare module '#shared/extension.ts' {
  interface Services {
    /** In commands: adds to `raftway dev --demo`. `name` is the last segment of `ownUrl`. */
    demo: { readonly name: string; start(context: DemoContext): Promise<DemoPart> }
  }
}

/** Starts the demos of all extensions, each with the path of its `ownUrl`. */
export function loadDemoParts(
  context: Omit<DemoContext, 'ownUrl'>,
): Promise<readonly (DemoPart & { readonly path: string })[]> {
  return Promise.all(
    SERVICES.findAll('demo').map(async (demo) => {
      const path = `/demo/${demo.name}`
      return { ...(await demo.start({ ...context, ownUrl: context.targetUrl + path })), path }
    }),
  )
}
