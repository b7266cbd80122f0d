// Goal: the code keeps the structure described in ARCHITECTURE.md. Method: read the sources as text. Each rule is a
// table and a loop, so that it detects every violation of its type.
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join, normalize } from 'node:path'
import { describe, expect, test } from 'vitest'
import { isTestFile } from '#deploy/bundle/sources.ts'
import { registered } from '#shared/registry/registry.ts'
import type { HttpExchange } from '#gateway/http/exchange.ts'
import { RequestContext } from '#gateway/request/context.ts'
import { listTestFiles } from './runner/groups.ts'

const ROOT = join(import.meta.dirname, '..')

/** The folders of the control plane that a folder may import. `base`, `ports` and `options.ts` are open to all. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  'control-plane/base/': [],
  'control-plane/ports/': ['raft'],
  'control-plane/raft/': [],
  'control-plane/access/': [],
  'control-plane/state-machine/': ['raft'],
  'control-plane/admission/': ['access', 'state-machine'],
  // A restore aborts the rollouts of its backup.
  'control-plane/storage/': ['raft', 'state-machine', 'admission'],
  'control-plane/definition-files/': ['storage'],
  'control-plane/transport/': ['raft'],
  // Enrolment needs tokens, which are stored as definitions.
  'control-plane/cluster/': ['access', 'raft'],
  'control-plane/node/': [
    'raft',
    'state-machine',
    'admission',
    'storage',
    'definition-files',
    'cluster',
  ],
  'control-plane/fleet/': ['access'],
  'control-plane/api/': ['access', 'admission', 'fleet'],
  'control-plane/tls/': ['access', 'api', 'cluster', 'transport'],
  'sdk/': ['admission', 'api'],
  // They validate definitions by the rules of nodes, and write backups.
  'extensions/': ['access', 'admission', 'api', 'fleet', 'state-machine', 'storage'],
}

/** The files of other processes that `cli/` may import. Everything behind them is off limits. */
const ENTRY_POINTS = [
  'control-plane/cluster/founding-token.ts',
  'control-plane/main.ts',
  'control-plane/node/recovery/offline.ts',
  'control-plane/options.ts',
  'gateway/main.ts',
  'gateway/process/options.ts',
]

/** Folders without clock, randomness or I/O. */
const PURE = [
  'sdk/openapi/',
  'sdk/http/',
  'shared/',
  'control-plane/access/',
  'control-plane/admission/',
  'control-plane/raft/',
  'control-plane/state-machine/',
  'control-plane/base/stored-definition.ts',
  'control-plane/base/framing.ts',
  'gateway/request/errors/',
  'gateway/downstream/forwarded.ts',
  'gateway/http/proxy-protocol/',
  'gateway/downstream/tls/client-hello.ts',
  'gateway/downstream/streams/port-rules.ts',
  'gateway/http/http1/',
  'gateway/http/http2/hpack/',
  ...['connection', 'stream', 'frame-reader', 'frame-writer', 'raw-fields'].map(
    (name) => `gateway/http/http2/${name}.ts`,
  ),
  'gateway/callers/limits/',
  'gateway/request/forward/',
  'gateway/request/records/',
  'extensions/discovery/lists/endpoint-list.ts',
  'extensions/discovery/kubernetes/endpoint-slices.ts',
  'gateway/upstream/discovery/known-endpoints.ts',
  'extensions/discovery/dns/dns-answer.ts',
  'gateway/upstream/balance.ts',
  'gateway/upstream/breaker.ts',
  'gateway/upstream/breaker-pass.ts',
  'gateway/upstream/health/health-verdict.ts',
  'gateway/upstream/connections/kept-body.ts',
  'gateway/upstream/large-set.ts',
  'gateway/upstream/report.ts',
  'gateway/upstream/retry-budget.ts',
  'gateway/upstream/retry-policy.ts',
  'gateway/upstream/selector.ts',
  'gateway/upstream/latency.ts',
  'gateway/upstream/target-set.ts',
  'gateway/upstream/target-state.ts',
  'gateway/upstream/zones.ts',
]
/** Folders within pure ones that may use I/O. */
const IO_ALLOWED = [
  'shared/definitions/certificate-checks.ts',
  'shared/registry/entry-file.ts',
  'shared/documents/',
  'shared/net/',
  'shared/process/',
]
/** Node modules allowed in pure folders: they compute on bytes, without I/O. */
const PURE_BUILTINS = ['node:crypto', 'node:zlib', 'node:buffer']
const IMPURE =
  /\b(Date\.now|new Date\(\)|performance\.now|Math\.random|randomUUID|randomBytes|randomInt|setTimeout|setInterval|setImmediate|process\.|fetch\()/

const FOLDER_FILES_MAX = 40
const FILE_LINES_MAX = 600

type Source = { readonly path: string; readonly text: string }

const listed = execFileSync('git', ['ls-files', '-co', '--exclude-standard', '*.ts', '*.tsx'], {
  cwd: ROOT,
  encoding: 'utf8',
})
const allCode: readonly Source[] = listed
  .split('\n')
  .filter((path) => path !== '' && !path.startsWith('examples/') && !path.endsWith('.config.ts'))
  .map((path) => ({ path, text: readFileSync(join(ROOT, path), 'utf8') }))
const sources = allCode.filter(({ path }) => !isTestFile(path))
/** Tests, benchmarks, and their helpers. */
const testCode = allCode.filter(({ path }) => isTestFile(path))

function importsOf({
  path,
  text,
}: Source): readonly { readonly target: string; readonly isType: boolean }[] {
  const pattern =
    /(?:^|\n)\s*(import|export)( type)?(?:[^'"\n]*?(?:\{[^}]*\}[^'"\n]*?)?from)?\s+'((?:\.{1,2}\/|#|raftway\/)[^']+)'/g
  return [...text.matchAll(pattern)].map(([, , type, specifier = '']) => ({
    target: resolveImport(path, specifier),
    isType: type !== undefined,
  }))
}

function resolveImport(from: string, specifier: string): string {
  if (specifier.startsWith('raftway/')) return `sdk/${specifier.slice('raftway/'.length)}.ts`
  return specifier.startsWith('#') ? specifier.slice(1) : normalize(join(dirname(from), specifier))
}

/** Every source file that a file names: in imports of all types, in `declare module`, and as the main file of a thread. */
function referencesOf({
  path,
  text,
}: Source): readonly (readonly [target: string, specifier: string])[] {
  const pattern = /'((?:\.{1,2}\/|#)[^'*]+\.tsx?|(?<=(?:from |import\()')raftway\/[^']+)'/g
  return [...withoutComments(text).matchAll(pattern)].map(([, specifier = '']) => [
    resolveImport(path, specifier),
    specifier,
  ])
}

const topOf = (path: string): string => path.split('/')[0] ?? ''
const layerOf = (path: string): string => path.split('/')[1] ?? ''

/** The top-level folders, lowest first. Those in one row do not import each other. */
const LEVELS = [
  ['shared'],
  ['control-plane', 'gateway'],
  ['cli'],
  ['sdk'],
  ['plugins'],
  ['extensions'],
  ['bin'],
  ['deploy', 'docs'],
]

function upwardImports(files: readonly Source[]): readonly string[] {
  const levelOf = (path: string): number => LEVELS.findIndex((row) => row.includes(topOf(path)))
  return files.flatMap((file) =>
    referencesOf(file)
      .filter(([target]) => topOf(target) !== topOf(file.path))
      .filter(([target]) => levelOf(target) < 0 || levelOf(target) >= levelOf(file.path))
      .map(([target]) => `${file.path} → ${target}`),
  )
}

test('imports between top-level folders point only downward, so that no cycle can cross them', () => {
  expect(upwardImports(sources)).toEqual([])
})

test('only bin/ imports the lists of plugins and extensions', () => {
  const importers = sources.filter((source) =>
    referencesOf(source).some(([target]) => /^(plugins|extensions)\/list\.ts$/.test(target)),
  )
  expect(importers.map(({ path }) => path).filter((path) => topOf(path) !== 'bin')).toEqual([])
})

test('imports use a subpath such as #shared/ to leave their top-level folder, or to climb three levels', () => {
  const broken = sources.flatMap((source) =>
    referencesOf(source)
      .filter(([, specifier]) => !/^(#|raftway\/)/.test(specifier))
      .filter(
        ([to, specifier]) => topOf(to) !== topOf(source.path) || specifier.startsWith('../../../'),
      )
      .map(([, specifier]) => `${source.path} → ${specifier}`),
  )
  expect(broken).toEqual([])
})

test('a folder imports only the folders of the control plane that it may', () => {
  const inner = sources.filter(({ path }) => /^control-plane\/.*\//.test(path))
  const allowedFor = (path: string) =>
    Object.entries(MAY_IMPORT).find(([folder]) => path.startsWith(folder))?.[1]
  expect(inner.length).toBeGreaterThan(50)
  expect(inner.filter(({ path }) => allowedFor(path) === undefined)).toEqual([])
  expect(
    importsWhere((from, to) => {
      const allowed = allowedFor(from)
      if (allowed === undefined || topOf(to) !== 'control-plane') return false
      const own = topOf(from) === 'control-plane' ? layerOf(from) : ''
      return ![own, 'base', 'ports', 'ports.ts', 'options.ts', ...allowed].includes(layerOf(to))
    }),
  ).toEqual([])
})

test('Raft imports nothing but the lowest layer of shared/', () => {
  const isAllowed = (to: string) => /^(control-plane\/raft|shared\/base)\//.test(to)
  expect(
    importsWhere((from, to) => from.startsWith('control-plane/raft/') && !isAllowed(to)),
  ).toEqual([])
})

test('the error responses of gateways import nothing else of the gateway but its parser of header lists', () => {
  const folder = 'gateway/request/errors/'
  const isOutside = (to: string) =>
    topOf(to) === 'gateway' && !to.startsWith(folder) && !to.endsWith('/quoted-lists.ts')
  expect(importsWhere((from, to) => from.startsWith(folder) && isOutside(to))).toEqual([])
})

/** Whether a file is a part of the console's code for browsers. */
const isPage = (path: string): boolean => /^extensions\/(console\/web|[^/]+\/console)\//.test(path)

test('the pages of the console know nodes only by their API', () => {
  const allowed =
    /^(extensions\/console\/(web\/|(session|docs)-protocol)|shared\/(?!(documents|net|routing)\/))/
  expect(
    importsWhere((from, to) => from.startsWith('extensions/console/web/') && !allowed.test(to)),
  ).toEqual([])
})

test('git contains no generated types', () => {
  expect(listed).not.toMatch(/^sdk\/.*\/generated\//m)
})

test('the program imports no test code', () => {
  const found = sources.flatMap((source) => referencesOf(source).map(([target]) => target))
  expect(found.filter(isTestFile)).toEqual([])
})

test('a feature has one folder, with a README unless it is a small plugin', () => {
  const foldersIn = (pattern: string): string[] =>
    globSync(pattern, { cwd: ROOT }).filter((path) => statSync(join(ROOT, path)).isDirectory())
  const extensions = foldersIn('extensions/*')
  const plugins = globSync('plugins/**/plugin.ts', { cwd: ROOT }).map(dirname)
  const names = new Set(extensions.map((path) => basename(path)))
  expect(plugins.filter((path) => names.has(basename(path)))).toEqual([])
  expect(foldersIn('test/{plugins,extensions,console}')).toEqual([])
  const large = [...extensions, ...foldersIn('plugins/*/*').map(dirname)]
  expect(large.filter((path) => !existsSync(join(ROOT, path, 'README.md')))).toEqual([])
})

test('shared/ has no file that only extensions use', () => {
  const byPath = new Map(sources.map((source) => [source.path, source]))
  const used = new Set(byPath.keys().filter((path) => !/^(shared|extensions)\//.test(path)))
  for (const path of used) {
    for (const [target] of referencesOf(byPath.get(path) ?? { path, text: '' }))
      if (topOf(target) === 'shared') used.add(target)
  }
  expect([...byPath.keys()].filter((path) => topOf(path) === 'shared' && !used.has(path))).toEqual(
    [],
  )
})

test('an extension imports only the extensions that it needs, and the list has all of them', () => {
  const { extensions } = registered()
  const folderOf = (path: string) => /^extensions\/([^/]+)\//.exec(path)?.[1]
  const broken = extensions.flatMap(({ name, needs = [] }) =>
    sources
      .filter(({ path }) => folderOf(path) === name)
      .flatMap((source) =>
        referencesOf(source)
          .filter(([target]) => ![undefined, name, ...needs].includes(folderOf(target)))
          // Only the console loads the pages of an extension, so the rest of the extension does not need it.
          .filter(([target]) => !(isPage(source.path) && isPage(target)))
          .map(([target]) => `${source.path} → ${target}`),
      ),
  )
  expect(broken).toEqual([])
  const folders = new Set(sources.flatMap(({ path }) => folderOf(path) ?? []))
  expect(extensions.map(({ name }) => name).toSorted()).toEqual([...folders].toSorted())
  // Every process loads the manifests.
  const manifests = sources.filter(({ path }) => /^extensions\/[^/]+\/manifest\.ts$/.test(path))
  expect(
    manifests
      .flatMap(valuesOf)
      .filter(
        ({ target }) =>
          !/^(shared\/registry\/extension|sdk\/define|.*\/plugin\/plugin)\.ts$/.test(target),
      ),
  ).toEqual([])
})

test('an extension imports only the folders of the plugins that it needs', () => {
  // Related plugins share a folder, such as plugins/auth/.
  const folderOfPlugin = (name: string) =>
    sources
      .find(({ path }) => topOf(path) === 'plugins' && path.includes(`/${name}/`))
      ?.path.split('/')[1]
  const broken = registered().extensions.flatMap(({ name, needsPlugins = [] }) =>
    sources
      .filter(({ path }) => path.startsWith(`extensions/${name}/`))
      .flatMap((source) =>
        referencesOf(source)
          .filter(([target]) => topOf(target) === 'plugins')
          .filter(([target]) => !needsPlugins.map(folderOfPlugin).includes(target.split('/')[1]))
          .map(([target]) => `${source.path} → ${target}`),
      ),
  )
  expect(broken).toEqual([])
})

/** The layers of two top-level folders, lowest first. */
const LAYERS = {
  shared: [
    'base',
    'text',
    'process',
    'addresses',
    'schemas',
    'registry',
    'records',
    'definitions',
    'callers',
    'routing',
    'protocols',
    'net',
    'api',
    'documents',
  ],
  gateway: [
    'base',
    'http',
    'upstream',
    'control',
    'callers',
    'request',
    'observe',
    'downstream',
    'config',
    'process',
    'main.ts',
    'define-plugin.ts',
  ],
}

/** Returns the imports that break a rule, as `a → b`. */
function importsWhere(isBroken: (from: string, to: string) => boolean): readonly string[] {
  return sources.flatMap((source) =>
    importsOf(source)
      .filter(({ target }) => isBroken(source.path, target))
      .map(({ target }) => `${source.path} → ${target}`),
  )
}

test.each(Object.entries(LAYERS))(
  'a layer of %s imports only the layers below it',
  (top, layers) => {
    const heightOf = (path: string): number => layers.indexOf(layerOf(path))
    const isInside = (path: string): boolean => topOf(path) === top
    expect(sources.filter(({ path }) => isInside(path) && heightOf(path) < 0)).toEqual([])
    expect(
      importsWhere((from, to) => isInside(from) && isInside(to) && heightOf(to) > heightOf(from)),
    ).toEqual([])
  },
)

/** These are the models for operators' plugins, so each works as a copy of its folder alone. The others may share that of their family. */
const SELF_CONTAINED = [
  'plugins/cors/',
  'plugins/auth/key-auth/',
  'plugins/graphql/',
  'extensions/cache/plugin/',
]

function importsBeyondPlugin(files: readonly Source[]): readonly string[] {
  return files.flatMap((file) => {
    const own =
      SELF_CONTAINED.find((folder) => file.path.startsWith(folder)) ??
      /^(plugins\/[^/]+|extensions\/[^/]+\/plugin)\//.exec(file.path)?.[0]
    if (own === undefined) return []
    // The plugin of an extension may also import the plugins that the extension needs.
    const mayImportPlugins = topOf(own) === 'extensions' && !SELF_CONTAINED.includes(own)
    const isAllowed = ([target, specifier]: readonly [string, string]): boolean =>
      (mayImportPlugins && topOf(target) === 'plugins') ||
      /^raftway\/[a-z-]+$/.test(specifier) ||
      (specifier.startsWith('.') && target.startsWith(own))
    return referencesOf(file)
      .filter((reference) => !isAllowed(reference))
      .map(([, specifier]) => `${file.path} → ${specifier}`)
  })
}

test('the file that defines a plugin loads no entry but raftway/define, because every process loads it', () => {
  const heavy = [
    ...loadedFrom(['plugins/list.ts', ...globSync('extensions/*/plugin/plugin.ts', { cwd: ROOT })]),
  ].filter(([path]) => /^sdk\/(?!define\.ts)[^/]+$/.test(path))
  expect(heavy.map(([, chain]) => chain)).toEqual([])
})

test('a plugin imports only its own folder, the public entries and libraries', () => {
  expect(importsBeyondPlugin(sources)).toEqual([])
  const prying = sources.filter(
    ({ path, text }) =>
      /^(plugins|extensions\/[^/]+\/plugin)\//.test(path) &&
      /\.internal\b|\binternal[:,]/.test(withoutComments(text)),
  )
  expect(prying.map(({ path }) => path)).toEqual([])
})

test('no plugin reads or builds header lines', () => {
  const line = /[\w}]: [^\n]*\\r\\n/
  const name =
    /\b(?:HeadEdits|fieldLine|dropFields|JSON_LINE)\b|\bwithout\(|\b(?:outgoing|response|reply)\.(?:lines|added|dropped)\b|\bexchange\.(?:fields|forwardedLines|start|inform|end|endResponse)\b|http1\/(?:fields|read-lines)\.ts|import .*\breaderOf\b/
  // Their protocols have such lines in the body.
  const inBodies = /grpc-web\/web-response|mcp\/openapi\/request|upstream-auth\/aws-chunked/
  const found = sources
    .filter(({ path }) =>
      /^(?:examples\/)?plugins\/|^extensions\/(portal\/gateway|[^/]+\/plugin)\//.test(path),
    )
    .filter(
      ({ path, text }) =>
        name.test(withoutComments(text)) ||
        (line.test(withoutComments(text)) && !inBodies.test(path)),
    )
  expect(found.map(({ path }) => path)).toEqual([])
})

test('the request context has at most 20 members', () => {
  const context = new RequestContext({} as HttpExchange, 0)
  const methods = Object.getOwnPropertyNames(RequestContext.prototype).filter(
    (name) => name !== 'constructor',
  )
  expect([...Object.keys(context), ...methods].length).toBeLessThanOrEqual(20)
})

test('admin calls are declared only in their contracts, of which the console imports only types', () => {
  // `raftway/client` has the watch too, and loads no contracts.
  const paths = sources.filter(({ path }) =>
    /^(cli(?!\/client\/watch\.ts)|extensions\/[^/]+\/commands)\//.test(path),
  )
  expect(paths.filter(({ text }) => /['`](\w+ )?\/v1\/\w/.test(withoutComments(text)))).toEqual([])
  const loaded = sources
    .filter(({ path }) => isPage(path))
    .flatMap(valuesOf)
    .filter(({ target }) => /^shared\/api\/|\/contracts\.ts$/.test(target))
  expect(loaded).toEqual([])
})

test('the control plane and the gateway never import each other, and the command line only their entry points', () => {
  const broken: string[] = []
  for (const source of sources) {
    for (const { target } of importsOf(source)) {
      const isCrossing =
        (source.path.startsWith('gateway/') && target.startsWith('control-plane/')) ||
        (source.path.startsWith('control-plane/') && target.startsWith('gateway/'))
      const isIntrusion =
        source.path.startsWith('cli/') &&
        /^(control-plane|gateway)\//.test(target) &&
        !ENTRY_POINTS.includes(target)
      if (isCrossing || isIntrusion) broken.push(`${source.path} → ${target}`)
    }
  }
  expect(broken).toEqual([])
})

test('pure folders have no clock, no randomness and no I/O', () => {
  const broken: string[] = []
  for (const { path, text } of sources) {
    const isIn = (folder: string): boolean => path.startsWith(folder)
    if (!PURE.some(isIn) || IO_ALLOWED.some(isIn)) continue
    const code = withoutComments(text)
    const impure = IMPURE.exec(code)?.[0]
    if (impure !== undefined) broken.push(`${path} uses ${impure}`)
    for (const [, builtin = ''] of code.matchAll(/from '(node:[^']+)'/g)) {
      if (!PURE_BUILTINS.includes(builtin)) broken.push(`${path} imports ${builtin}`)
    }
  }
  expect(broken).toEqual([])
})

test('no folder has too many files', () => {
  const counts = new Map<string, number>()
  for (const { path } of sources) counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1)
  expect([...counts].filter(([, files]) => files > FOLDER_FILES_MAX)).toEqual([])
})

test('no file exceeds the length limit', () => {
  const long = sources
    .map(({ path, text }) => ({ path, lines: codeLines(text).length }))
    .filter(({ lines }) => lines > FILE_LINES_MAX)
  expect(long).toEqual([])
})

test('no unfinished code, no disabled types or rules, and no machine paths', () => {
  const broken = sources.flatMap(({ path, text }) =>
    text
      .split('\n')
      .map((line, at) => ({ line, at: at + 1 }))
      .filter(({ line }) =>
        /\bFIXME\b|\bTODO\b(?!\(#\d+\))|@ts-(ignore|expect-error|nocheck)|lint-disable(?!-next-line [a-z/-]+ -- .)|\/(home|root|Users)\//.test(
          line,
        ),
      )
      .map(({ line, at }) => `${path}:${at} ${line.trim()}`),
  )
  expect(broken).toEqual([])
})

/** Returns the paths of the test code that matches, apart from the exempt paths. */
function testCodeWith(pattern: RegExp, exempt = /^$/): readonly string[] {
  return testCode
    .filter(({ path, text }) => !exempt.test(path) && pattern.test(text))
    .map(({ path }) => path)
}

test('no helper registers a hook on import, which would reach only the first file of its process', () => {
  // Vitest runs setup.ts again for each test file.
  expect(testCodeWith(/^(before|after)(All|Each)\(/m, /\.test\.ts$|^test\/setup\.ts$/)).toEqual([])
})

test('tests use the kit instead of their own temporary folders and polling loops', () => {
  // Servers outlive a test file, and the simulation has its own clock. The tests of `cache` also run outside the checkout.
  const exempt =
    /^test\/(kit\/|servers\/|simulation\/|tidy)|^extensions\/cache\/(bench|test\/plugin)\/(?!in-checkout)/
  expect(testCodeWith(/mkdtemp|function until\b/, exempt)).toEqual([])
})

test('no test is skipped or singled out by hand', () => {
  const exempt = /^test\/skips\/|(?<!\.test)\.ts$/
  expect(testCodeWith(/\b(test|describe)\.(skip|skipIf|runIf|todo|only)\b/, exempt)).toEqual([])
})

test('no test sets an upper bound on elapsed time, which a busy machine would exceed', () => {
  expect(testCodeWith(/expect\(.*\b(performance|Date)\.now\(\) - .*\)\.toBeLessThan/)).toEqual([])
})

test('a test that changes or measures its whole process has the tag `isolated`', () => {
  const usesProcess =
    /useFakeTimers(?!\(\{ toFake: \['Date'\])|stubEnv|stubGlobal|setDefaultCACertificates|umask|memoryUsage|getHeap|setFlagsFromString|\/proc\/self|getActiveResourcesInfo|longestTurnMs\(|takeWriteBuffer/
  const sharing = listTestFiles().filter(
    ({ group, isIsolated }) => !isIsolated && (group === 'quick' || group === 'slow'),
  )
  const paths = testCodeWith(usesProcess, /^test\/tidy/)
  expect(sharing.filter(({ path }) => paths.includes(path))).toEqual([])
})

test.each([
  // Nodes call each other with their own certificates, and stream the responses. So do clients of Kubernetes. The rest runs in browsers.
  [
    'httpRequest',
    /'undici'|(await|return|=) fetch\(/,
    /^(shared\/net\/http-client|extensions\/discovery\/kubernetes\/client|control-plane\/api\/cluster\/|extensions\/(console\/web|[^/]+\/console)\/|extensions\/portal\/gateway\/script\.ts)/,
  ],
  [
    'backoffMs',
    /(MS\w*|Ms) \* 2 \*\*|Math\.min\(.*(Ms \* 2\b|\b2 \* \w+Ms)/,
    /^shared\/base\/backoff/,
  ],
  ['BoundedMap', /\.size >=? [\w.#]+\) [\w.#]+\.clear\(\)|const \[oldest\] = .*\.keys\(\)/, /^$/],
])('nothing repeats what %s does', (_name, pattern, allowed) => {
  const found = sources.filter(
    ({ path, text }) => !allowed.test(path) && pattern.test(withoutComments(text)),
  )
  expect(found.map(({ path }) => path)).toEqual([])
})

const GATEWAY = {
  from: ['bin/modules.ts', 'gateway/process/worker.ts', 'gateway/process/supervisor.ts'],
  filesMin: 100,
}
const GET = { from: ['bin/main.ts', 'bin/modules.ts', 'cli/commands/get.ts'], filesMin: 30 }
const ENTRIES = {
  from: sources
    .map(({ path }) => path)
    .filter((path) => /^sdk\/(?!(schemas|commands|testing)\.ts)[^/]+$/.test(path)),
  filesMin: 100,
}

test.each([
  ['the entries for code in gateways load', 'the schemas', 'zod', ENTRIES],
  // 20 MB, and half the time of a start.
  ['gateways start', 'the schemas', 'zod', GATEWAY],
  ['gateways start', 'a client of Redis', 'ioredis', GATEWAY],
  ['gateways start', 'an HTTP client', 'undici', GATEWAY],
  ['gateways start', 'an OAuth client', 'oauth4webapi', GATEWAY],
  ['gateways start', 'a parser of structured fields', 'structured-headers', GATEWAY],
  ['gateways start', 'parsers that explain syntax errors', '(saxes|jsonc-parser)', GATEWAY],
  ['gateways start', 'a JSON Schema library', '@hyperjump/.*', GATEWAY],
  // Half the processor time of a command that only prints something.
  ['raftway get runs', 'the schemas of definitions', './spec-schemas.ts', GET],
  ['raftway get runs', 'other parsers', '(saxes|jsonc-parser|csv-parse/sync)', GET],
  ['raftway get runs', 'the protocols of gateways', '../protocols/watch-protocol.ts', GET],
  ['raftway get runs', 'YAML', 'yaml', GET],
  ['raftway get runs', 'a second HTTP client', 'undici', GET],
  ['raftway get runs', 'a WebSocket client', 'node:http', GET],
])('%s without %s', (_does, _what, library, { from, filesMin }) => {
  const byPath = new Map(sources.map((source) => [source.path, source]))
  const seen = loadedFrom(from)
  const loads = new RegExp(String.raw`^(import (?!type )|\} ).*from '${library}'`, 'm')
  const loading = [...seen].filter(([path]) => loads.test(byPath.get(path)?.text ?? ''))
  expect(seen.size).toBeGreaterThan(filesMin)
  expect(loading.map(([, chain]) => chain)).toEqual([])
})

/** Returns the files that load with these, each with the chain of imports that leads to it. */
function loadedFrom(from: readonly string[]): ReadonlyMap<string, string> {
  const byPath = new Map(sources.map((source) => [source.path, source]))
  const seen = new Map<string, string>()
  const open = from.map((path) => [path, path] as const)
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const [path, chain] = next
    if (seen.has(path)) continue
    seen.set(path, chain)
    for (const { target } of valuesOf(byPath.get(path))) open.push([target, `${chain} → ${target}`])
  }
  return seen
}

/** Returns the runtime imports of a source file, without types. */
function valuesOf(source: Source | undefined): ReturnType<typeof importsOf> {
  if (source === undefined) return []
  const text = source.text.replace(/import \{(\s*type \w+,?)+\s*\} from/g, 'import type {} from')
  return importsOf({ ...source, text }).filter(({ isType }) => !isType)
}

describe('the rules themselves', () => {
  test.each([
    "import type { A } from '#plugins/a.ts'",
    "const a = () => import('#plugins/a.ts')",
    "type A = import('../plugins/a.ts').A",
    "declare module '#plugins/a.ts' {}",
  ])('detect an upward import: %s', (text) => {
    expect(upwardImports([{ path: 'shared/b.ts', text }])).toEqual(['shared/b.ts → plugins/a.ts'])
    expect(upwardImports([{ path: 'bin/b.ts', text }])).toEqual([])
  })

  test.each([
    "import type { A } from '#shared/a.ts'",
    "import { a } from '#plugins/auth/key-auth/a.ts'",
    "import { a } from 'raftway/openapi/document.ts'",
    "const a = () => import('../tokens/a.ts')",
    "type A = import('#gateway/a.ts').A",
  ])('detect an import that a copy of a plugin cannot resolve: %s', (text) => {
    for (const path of ['plugins/auth/key-auth/b.ts', 'extensions/cache/plugin/b.ts'])
      expect(importsBeyondPlugin([{ path, text }])).toHaveLength(1)
  })

  test('detect a multi-line import', () => {
    const text =
      "import {\n  a,\n  b,\n} from '#gateway/main.ts'\nimport type { C } from './c.ts'\n"
    expect(importsOf({ path: 'control-plane/x.ts', text })).toEqual([
      { target: 'gateway/main.ts', isType: false },
      { target: 'control-plane/c.ts', isType: true },
    ])
  })

  test('find impure code, but ignore comments', () => {
    expect(IMPURE.test(withoutComments('const now = Date.now()'))).toBe(true)
    expect(IMPURE.test(withoutComments('// Date.now() is banned here\n/* setTimeout( */'))).toBe(
      false,
    )
  })
})

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/(^|\s)\/\/.*$/gm, '$1')
}

function codeLines(text: string): readonly string[] {
  return withoutComments(text)
    .split('\n')
    .filter((line) => line.trim() !== '')
}
