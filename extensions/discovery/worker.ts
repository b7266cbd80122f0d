import type { WorkerHost } from '#gateway/process/extensions.ts'

const loadDns = once(() => import('./dns/source.ts'))
const loadLists = once(() => import('./lists/sources.ts'))
const loadKubernetes = once(() => import('./kubernetes/namespace-watch.ts'))

/** Provides the sources of targets. The code of each loads when an upstream first uses it. */
export function start({ guard, options, services }: WorkerHost): void {
  const { kubeconfig } = options.discovery
  services.provide('targetSources', {
    dns: async (spec, port) => (await loadDns()).dnsSource(spec, port),
    http: async (spec, port) => (await loadLists()).httpSource(spec, port, guard),
    file: async (spec, port) => (await loadLists()).fileSource(spec, port, guard),
    kubernetes: async (spec) => (await loadKubernetes()).serviceSource(spec, kubeconfig),
  })
}

/** Thousands of upstreams may start at once, and each `import` resolves its path again. */
function once<Module>(load: () => Promise<Module>): () => Promise<Module> {
  let loaded: Promise<Module> | undefined
  return () => (loaded ??= load())
}
