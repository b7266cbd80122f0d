import { defineExtension } from '#shared/registry/extension.ts'

const SPAN_COUNTERS = {
  spans: ['spans_total', 'Trace spans, including those dropped later.'],
  spansDropped: ['spans_dropped_total', 'Trace spans that no collector accepted.'],
} as const

declare module '#gateway/base/metrics/counters.ts' {
  interface ExtensionCounters extends Record<keyof typeof SPAN_COUNTERS, true> {}
}

/** Gateways send a span for each request, and for each call to a target, to an OpenTelemetry collector. */
export const tracing = defineExtension({
  name: 'tracing',
  gatewayOptions: async () => (await import('./options.ts')).TRACING_OPTIONS,
  gatewayCounters: SPAN_COUNTERS,
  worker: () => ({
    async start({ options, metrics, services }) {
      const { url, sample, encoding } = options.tracing
      if (url === null) return undefined
      const { OtlpTracer } = await import('./otlp-tracer.ts')
      const tracer = new OtlpTracer({ gateway: options.name, url, sample, encoding }, metrics)
      services.provide('tracer', tracer)
      return tracer
    },
  }),
})
