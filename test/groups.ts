// Assigns every test file to one group. vitest.config.ts makes a project of each group.
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'

const ROOT = join(import.meta.dirname, '..')

/** The groups that `npm test` leaves to `npm run test:full`. CI runs their tests with the tag `smoke`. */
const SLOW_GROUPS = {
  /** Every page of the console. `npm test` keeps one journey through it. */
  browser: ['test/console/!(newcomer).test.ts'],
  chaos: ['test/processes/chaos/chaos.test.ts', 'test/processes/take-over.test.ts'],
  /** Clusters on several machines, which are made of namespaces. */
  machines: ['test/processes/{drill,kubernetes}.test.ts', 'test/deploy/compose.test.ts'],
  packages: [
    'test/deploy/packages/packages.test.ts',
    'test/processes/{fresh-clone,package}.test.ts',
  ],
  /** Outside servers and SDKs. */
  real: ['test/**/*.real.test.ts'],
  simulation: ['test/simulation/storms-*.test.ts'],
} as const

export type SlowGroup = keyof typeof SLOW_GROUPS

/** The groups of `npm test`. */
type Need = 'end-to-end' | 'integration' | 'unit'

/** Imports that show what a test needs, the greatest need first. `node:os` stands for temporary files. */
const SIGNS: readonly (readonly [Need, RegExp])[] = [
  ['end-to-end', /'node:child_process'/],
  ['integration', /'(node:(os|net|tls|dgram|https?|http2|worker_threads)|undici|ws|.*\/main\.ts)'/],
]

/** Returns the files of a slow group, as paths from the root. */
export function slowFiles(group: SlowGroup): string[] {
  return globSync(SLOW_GROUPS[group], { cwd: ROOT })
}

/** Returns the files of `npm test` by what they need: child processes; sockets, threads or files; or nothing. */
export function filesByNeed(): Readonly<Record<Need, string[]>> {
  const exclude = globSync(Object.values(SLOW_GROUPS).flat(), { cwd: ROOT })
  const groups: Record<Need, string[]> = { 'end-to-end': [], integration: [], unit: [] }
  for (const file of globSync('test/**/*.test.ts', { cwd: ROOT })) {
    if (!exclude.includes(file)) groups[needOf(file)].push(file)
  }
  return groups
}

/** Reads a test file and the helpers under test/ that it imports, directly or not. */
function needOf(file: string): Need {
  const files = new Set([file])
  const imports: string[] = []
  for (const path of files) {
    const text = readFileSync(join(ROOT, path), 'utf8')
    for (const [, from = ''] of text.matchAll(/^import (?!type )[^']*('[^']+')/gm)) {
      imports.push(from)
      const target = normalize(join(dirname(path), from.slice(1, -1)))
      // Declaring a need starts nothing, although that helper can probe the machine.
      if (target === 'test/skips/needs.ts') continue
      if (from.startsWith("'.") && /^test\/.*\.ts$/.test(target)) files.add(target)
    }
  }
  return SIGNS.find(([, sign]) => imports.some((from) => sign.test(from)))?.[0] ?? 'unit'
}
