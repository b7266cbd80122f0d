/** Tracing options for workers. Sent from thread to thread, so plain data. */
export type TraceSettings = {
  /** Name of the gateway, part of every export. */
  readonly gateway: string
  /** Where to send spans as OTLP/JSON. */
  readonly url: string
  /** Share of new traces that are recorded, 0 to 1. */
  readonly sample: number
}
