import { Lines } from '#gateway/base/metrics/lines.ts'
import { pluginLines } from '#gateway/base/metrics/plugin-metrics.ts'
import type { MetricsMemory } from '#gateway/base/metrics/slots.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { api, targets } from './definitions.ts'
import {
  readTestOptions,
  startLocalWorker,
  type LocalReplacements,
  type LocalWorker,
} from './local-worker.ts'
import { sendRequest } from './messages.ts'
import { startTarget } from './target.ts'
import { START_MS, type Definition, type TestGateway, type TestSettings } from './types.ts'

const WORKERS = new WeakMap<TestGateway, LocalWorker>()

/** Implements `testGateway`. Tests in this repository call it to replace parts of the worker. Nothing keeps running if it rejects. */
export async function startTestGateway(
  settings: TestSettings,
  { onStop, ...replacements }: LocalReplacements & { readonly onStop?: () => void } = {},
): Promise<TestGateway> {
  await loadSchemas()
  let { clock = () => START_MS } = settings
  let plugins = { ...settings.api?.plugins, ...settings.plugins }
  await using starting = new AsyncDisposableStack()
  const target = starting.use(await startTarget())
  const worker = await startLocalWorker(await readTestOptions(settings.options), {
    ...replacements,
    epochMs: () => clock(),
  })
  starting.defer(() => worker.stop({ drainMs: 0 }))
  const { port, httpsPort, url, warnings, logged: logs } = worker
  const apply: TestGateway['apply'] = (...definitions) => worker.adopt(...definitions.map(validate))
  const shop = (own: typeof plugins): Definition =>
    api('shop', '/', targets(target.url), { ...settings.api, plugins: own })
  const hasShop = settings.plugins !== undefined || settings.api !== undefined
  apply(...(hasShop ? [shop(plugins)] : []), ...(settings.definitions ?? []))
  const started = starting.move()

  const gateway: TestGateway = {
    url,
    port,
    httpsPort,
    target,
    warnings,
    logs,
    get nowMs() {
      return clock()
    },
    set nowMs(ms) {
      clock = () => ms
    },
    fetch: (path, init) => fetch(url + path, { redirect: 'manual', ...init }),
    send: (head, body) => sendRequest(port, head, body),
    get: (...headers) => sendRequest(port, ['GET / HTTP/1.1', ...headers].join('\r\n')),
    apply,
    delete: worker.remove,
    configure(changed) {
      apply(shop({ ...plugins, ...changed }))
      plugins = { ...plugins, ...changed }
    },
    records: () => worker.allRecords(),
    metrics: () => readPluginMetrics(worker.metricsMemory),
    async stop({ drainMs = 0 } = {}) {
      onStop?.()
      await worker.stop({ drainMs })
      await started.disposeAsync()
    },
    [Symbol.asyncDispose]: () => gateway.stop(),
  }
  WORKERS.set(gateway, worker)
  return gateway
}

/** Returns the worker of a gateway. It is not public: only tests in this repository can rely on its parts. */
export function workerOf(gateway: TestGateway): LocalWorker {
  const worker = WORKERS.get(gateway)
  if (worker === undefined) throw new Error('this is not the result of testGateway()')
  return worker
}

/** Returns the metrics of plugins, by name and labels: `cache_requests_total{outcome="hit"}`. */
function readPluginMetrics(memory: MetricsMemory): Readonly<Record<string, number>> {
  const lines = new Lines('')
  pluginLines(memory, lines)
  const values = lines.text().matchAll(/^(\w.*) (\S+)$/gm)
  return Object.fromEntries(Array.from(values, ([, name = '', value]) => [name, Number(value)]))
}

/** Validates a definition as a node does, after the same trip through JSON. */
function validate(definition: Definition): Definition {
  const parsed = parseDefinition(JSON.parse(JSON.stringify(definition)))
  if (parsed.ok) return parsed.value
  const { issues } = parsed
  const text = issues.map(({ path, message }) => `${path}: ${message}`).join('; ')
  const detail = `${definition.kind} "${definition.name}" is invalid: ${text}`
  throw new RaftwayError('INVALID_REQUEST', detail, { issues })
}
