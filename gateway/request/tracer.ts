import type { RequestContext } from './context.ts'

/** Records requests as spans of distributed traces. Without one, the gateway forwards trace headers unchanged. */
export type Tracer = {
  /** Returns the header lines for a target with their trace headers, and sets `internal.trace` of the request. */
  propagate(context: RequestContext, lines: string): string
  /** Called once for each finished request, even if it was not forwarded. */
  record(context: RequestContext, durationMs: number): void
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers. */
    tracer: Tracer
  }
}
