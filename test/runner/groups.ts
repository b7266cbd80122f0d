// Finds the test files, and reads what each declares about itself with `// @module-tag NAME`. test/README.md explains the groups.
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'

const ROOT = join(import.meta.dirname, '../..')

/** A file with one of these tags is not a part of `npm test`. CI runs `slow`, and of the others only the tests with the tag `smoke`. */
export const SLOW_GROUPS = {
  slow: 'Takes more than about a second.',
  browser: 'Drives a browser through the console or the documentation.',
  machines: 'Runs a cluster on several machines, which are made of namespaces.',
  processes: 'A long scenario with several processes.',
  real: 'Runs outside servers or SDKs. The name NAME.real.test.ts declares it, instead of a tag.',
  simulation: 'Tries many more random cases.',
  chaos: 'Injects faults into real processes.',
  outages: 'Replays wrong writes and well-known outages against a small fleet.',
  packages: 'Builds and installs packages.',
  conformance: 'Runs the official conformance suite of the Gateway API.',
} as const

export type Group = 'quick' | keyof typeof SLOW_GROUPS

export const GROUPS = ['quick', ...Object.keys(SLOW_GROUPS)] as readonly Group[]

export type TestFile = {
  /** From the root of the checkout. */
  readonly path: string
  readonly group: Group
  /** It needs a process of its own. */
  readonly isIsolated: boolean
  /** It imports the plugins for tests of the core, which then stay in its process. */
  readonly hasTestPlugins: boolean
}

/** Returns all test files, sorted. Throws if one declares two groups. */
export function listTestFiles(): readonly TestFile[] {
  // A project of its own, such as one from `raftway init plugin`, has its own test command.
  const exclude = (path: string): boolean => existsSync(join(ROOT, path, 'package.json'))
  const paths = globSync('{test,plugins,extensions}/**/*.test.ts', { cwd: ROOT, exclude })
  return paths.toSorted().map((path) => {
    const text = readFileSync(join(ROOT, path), 'utf8')
    const tags = Array.from(text.matchAll(/^\/\/ @module-tag (\S+)$/gm), ([, tag]) => tag)
    if (path.endsWith('.real.test.ts')) tags.push('real')
    const [group = 'quick', second] = GROUPS.filter((each) => tags.includes(each))
    if (second !== undefined)
      throw new Error(`${path} is in the groups ${group} and ${second}: keep one`)
    return {
      path,
      group,
      isIsolated: tags.includes('isolated'),
      hasTestPlugins: importsTestPlugins(text),
    }
  })
}

/** Whether the text of a test file imports `test/kit/test-plugins.ts`. */
export function importsTestPlugins(text: string): boolean {
  return /^import '.*\/test-plugins\.ts'$/m.test(text)
}

/** Returns the files in all folders with this name or path. If there is none, `name` may be a plugin, or a test file. */
export function filesNamed(name: string, files: readonly TestFile[]): readonly TestFile[] {
  const wanted = `/${relative(ROOT, resolve(ROOT, name))}`
  const inFolder = files.filter(({ path }) => `/${path}`.includes(`${wanted}/`))
  if (inFolder.length > 0) return inFolder
  // The tests of `mcp-tools` are those of plugins/mcp/.
  const plugin = globSync('plugins/*/*/plugin.ts', { cwd: ROOT }).find((path) =>
    readFileSync(join(ROOT, path), 'utf8').includes(`\n  name: '${name}',`),
  )
  if (plugin !== undefined) return filesNamed(dirname(dirname(plugin)), files)
  return files.filter(({ path }) =>
    ['', '.test.ts', '.real.test.ts'].some((suffix) => `/${path}`.endsWith(wanted + suffix)),
  )
}

/** Whether a file, or a helper beside it, has tests with the tag `smoke`. Vitest would have to load every file to find that out. */
export function hasSmokeTests({ path }: TestFile): boolean {
  const file = join(ROOT, path)
  const text = readFileSync(file, 'utf8')
  const helpers = Array.from(text.matchAll(/from '(\.\/[^']+)'/g), ([, name = '']) =>
    join(file, '..', name),
  )
  const texts = [text, ...helpers.filter(existsSync).map((helper) => readFileSync(helper, 'utf8'))]
  return texts.some((each) => /@module-tag smoke|'smoke'/.test(each))
}
