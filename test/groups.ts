// Assigns every test file to one group. vitest.config.ts makes a project of each group.
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'

const ROOT = join(import.meta.dirname, '..')

/** The groups that `npm test` leaves to `npm run test:full`. CI runs their tests with the tag `smoke`. */
export const SLOW_GROUPS = {
  /** Every page of the console, and the documentation site. `npm test` keeps one journey through the console. */
  browser: [
    'test/console/!(newcomer).test.ts',
    'test/extensions/*/console/*.test.ts',
    'test/docs/site.test.ts',
  ],
  chaos: ['test/processes/chaos/chaos.test.ts', 'test/processes/take-over.test.ts'],
  /** The official conformance suite of the Gateway API. */
  conformance: ['test/extensions/kubernetes/conformance/*.test.ts'],
  /** Clusters on several machines, which are made of namespaces. */
  machines: ['test/processes/{drill,kubernetes}.test.ts', 'test/deploy/compose.test.ts'],
  packages: [
    'test/deploy/{kubernetes/cluster,packages/*}.test.ts',
    'test/extensions/{kubernetes/guide,mesh/kubernetes}.test.ts',
    'test/processes/{fresh-clone,package}.test.ts',
  ],
  /** Long scenarios with several processes. `npm test` keeps the shorter ones, including a failover under load. */
  processes: [
    'test/plugins/{files/streaming,upstream-auth/processes}.test.ts',
    'test/control-plane/storage/history/large-definitions.test.ts',
    'test/{control-plane,plugins/validate}/slow-*.test.ts',
    'test/extensions/analytics/{deliveries,fail-on}.test.ts',
    'test/extensions/importers/{nginx/real-nginx,tyk/protection}.test.ts',
    'test/processes/{bundle,large-bodies,launcher,missing-plugins,plugin-manifest,plugin-services}.test.ts',
    'test/extensions/{hooks,analytics/removed,analytics/processes,analytics/sample-history,key-adoption/processes,mesh/processes,mesh/records,mesh/tools,portal/flood,sinks/reload}.test.ts',
    'test/processes/client.test.ts',
    'test/extensions/oauth-server/{keys,tokens}.test.ts',
    'test/processes/{access,budgets,changes-under-load,clocks,dev,gateways-alone,guides}.test.ts',
    'test/processes/{hostile-clients,membership,quiet-restarts,quotas,reload,renewals,restarts,rollouts,tls,walk-through}.test.ts',
  ],
  /** Outside servers and SDKs. */
  real: ['test/**/*.real.test.ts'],
  /** More random cases than `npm test` tries. */
  simulation: [
    'test/simulation/{reproducible,storms-*}.test.ts',
    'test/gateway/http/http2/fuzz/long.test.ts',
  ],
} as const

export type SlowGroup = keyof typeof SLOW_GROUPS

/** The groups of `npm test`. */
type Group = 'isolated' | 'test-plugins' | 'integration' | 'unit'

/** Code that uses child processes, sockets or threads. Tests import `node:os` for temporary files. */
const USES_SYSTEM =
  /^import (?!type )[^']*'(node:(child_process|os|net|tls|dgram|https?|http2|worker_threads)|undici|ws|raftway\/testing|#sdk\/testing\/[a-z-]*(gateway|worker)\.ts|.*\/main\.ts)'/m
/** Code that changes or measures its whole process. */
const USES_PROCESS =
  /useFakeTimers(?!\(\{ toFake: \['Date'\])|stubEnv|stubGlobal|setDefaultCACertificates|umask|memoryUsage|getHeap|setFlagsFromString|\/proc\/self|getActiveResourcesInfo|longestTurnMs\(|takeWriteBuffer/

/** Returns the files of a slow group, as paths from the root. */
export function slowFiles(group: SlowGroup): string[] {
  return globSync(SLOW_GROUPS[group], { cwd: ROOT })
}

/** Whether a file or one of its helpers has tests with the tag `smoke`. Vitest finds that out only by loading the file. */
export function hasSmokeTests(file: string): boolean {
  return textsOf(file).some((text) => /@module-tag smoke|'smoke'/.test(text))
}

/** Returns the files of `npm test`, grouped by what they need. */
export function filesByNeed(): Readonly<Record<Group, string[]>> {
  const exclude = globSync(Object.values(SLOW_GROUPS).flat(), { cwd: ROOT })
  const groups: Record<Group, string[]> = {
    isolated: [],
    'test-plugins': [],
    integration: [],
    unit: [],
  }
  for (const file of globSync('test/**/*.test.ts', { cwd: ROOT })) {
    if (!exclude.includes(file)) groups[groupOf(file)].push(file)
  }
  return groups
}

function groupOf(file: string): Group {
  const [own = '', ...helpers] = textsOf(file)
  if (USES_PROCESS.test(own)) return 'isolated'
  if (/^import '.*\/test-plugins\.ts'$/m.test(own)) return 'test-plugins'
  return [own, ...helpers].some((text) => USES_SYSTEM.test(text)) ? 'integration' : 'unit'
}

/** Reads a test file, and the helpers under test/ that it imports, directly or not. */
function textsOf(file: string): readonly string[] {
  const paths = new Set([file])
  const texts: string[] = []
  for (const path of paths) {
    const text = readFileSync(join(ROOT, path), 'utf8')
    texts.push(text)
    for (const [, from = ''] of text.matchAll(/^import (?!type )[^']*'([.#][^']+\.ts)'/gm)) {
      const target = from.startsWith('#') ? from.slice(1) : normalize(join(dirname(path), from))
      if (target.startsWith('test/')) paths.add(target)
    }
  }
  return texts
}
