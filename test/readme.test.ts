// @module-tag slow
import { execFileSync } from 'node:child_process'
import { existsSync, globSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { isTestFile } from '#deploy/bundle/sources.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { blocksOf, PAGES, readPage } from './pages.ts'

/** Texts of all blocks in a language, from all pages. */
function textsIn(language: string): readonly string[] {
  const blocks = PAGES.flatMap((page) => blocksOf(page))
  return blocks.filter((block) => block.language === language).map(({ text }) => text)
}

test('every definition in the pages is valid, and so is every fragment of an API', () => {
  // These need the guide's extension. custom-extensions.test.ts applies them.
  const custom = blocksOf('docs/guides/custom-extensions.md').map(({ text }) => text)
  // These need their variables. guides.test.ts and package.test.ts apply them.
  for (const page of ['environments', 'testing-definitions'])
    custom.push(...blocksOf(`docs/guides/${page}.md`).map(({ text }) => text))
  const texts = textsIn('yaml').filter((text) => !custom.includes(text))
  const documents = texts.flatMap((text) => parseAllDocuments(text))
  const values = documents.map((document) => document.toJS() as Readonly<Record<string, unknown>>)
  // Definitions may reference OpenAPI documents as files.
  // Others are the file of --secret-stores, values of the chart, tests, or Kubernetes objects.
  const given = values.filter(
    (value) =>
      !['openapi', 'allow', 'nodes', 'apiVersion', 'requests'].some((member) => member in value),
  )
  const issues = given.flatMap((value) => {
    const part = { routes: [{ path: '/' }], upstream: 'pets', ...value }
    const parsed = parseDefinition('kind' in value ? value : { kind: 'Api', name: 'a', spec: part })
    return parsed.ok ? [] : parsed.issues.map((issue) => ({ ...issue, of: value['name'] ?? value }))
  })
  expect(given.length).toBeGreaterThan(15)
  // The pages use an ellipsis or a variable for certificates and keys, and a file for documents.
  const isKnown =
    /^spec\.(certificate|key|ocsp|acme\.trust|clients\.authorities|plugins\.mtls\.authorities|plugins\.tenant|plugins\.grpc-json\.descriptors|(plugins\.(validate|reply)\.|routes\.\d\.plugins\.mcp-from-openapi\.)?openapi|plugins\.portal\.pages\.\d\.text)$/
  expect(issues.filter(({ path }) => !isKnown.test(path))).toEqual([])
})

test('every JSON block in the pages is valid', () => {
  for (const text of textsIn('json')) expect(() => JSON.parse(text)).not.toThrow()
})

const ROOT = join(import.meta.dirname, '..')

/**
 * Marks of shell blocks that a test runs: `guides.test.ts` and, for README, `walk-through.test.ts`, `drill.test.ts` on the box with this name,
 * `packages.test.ts` on a fresh machine, `package.test.ts` in an empty folder, `modsecurity.real.test.ts`, or `production.test.ts` on several.
 */
const TYPED =
  /^(dev|admin|n[1-4]|gw|spare|machine|authority|kubernetes|store|package|firewall|production \w+)$/

test('every shell block in the pages is run by a test, or says why not', () => {
  const blocks = PAGES.flatMap((page) => blocksOf(page)).filter(({ language }) => language === 'sh')
  const unclear = blocks.filter(({ mark }) => !TYPED.test(mark) && !/^skip( \S+){3}/.test(mark))
  expect(blocks.length).toBeGreaterThan(60)
  expect(unclear).toEqual([])
})

test('commands are only in shell blocks, where tests find them', () => {
  const blocks = PAGES.flatMap((page) => blocksOf(page)).filter(({ language }) => language !== 'sh')
  expect(blocks.filter(({ text }) => /^(npx )?raftway /m.test(text))).toEqual([])
})

test('only pages about the checkout write `npx raftway`, which elsewhere downloads any package of that name', () => {
  const files = [...PAGES, ...REFERENCE, ...globSync('examples/*.yaml', { cwd: ROOT })]
  expect(files.filter((file) => /npx\s+raftway/.test(readPage(file)))).toEqual([
    'README.md',
    'docs/decisions/project.md',
    'docs/operate/install.md',
  ])
})

/** Returns the link anchor of a heading, as on GitHub. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w\- ]/g, '')
    .replaceAll(' ', '-')
}

type Link = { readonly from: string; readonly to: string; readonly anchor: string }

/** Returns links between files, with paths from the root. */
function linksOf(page: string): readonly Link[] {
  const prose = readPage(page).replaceAll(/^```.*?^```$/gms, '')
  const found = prose.matchAll(/\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)/g)
  return [...found].map(([, path = '', anchor = '']) => ({
    from: page,
    to: path === '' ? page : normalize(join(dirname(page), path)),
    anchor,
  }))
}

const REFERENCE = globSync('docs/reference/**/*.md', { cwd: ROOT })
const LINKED = [...PAGES, ...REFERENCE, ...globSync('*.md', { cwd: ROOT })]

/** The pages for developers that are next to the code. */
const READMES = globSync(
  '{cli,control-plane,deploy,docs/generator,extensions,gateway,plugins,shared,test}/**/README.md',
  { cwd: ROOT },
).filter((page) => !/^test\/.+\/|\/samples\//.test(page))

test('every link points to an existing file and heading', () => {
  const broken = [...LINKED, ...READMES].flatMap(linksOf).filter(({ to, anchor }) => {
    if (!existsSync(join(ROOT, to))) return true
    const headings = [...readPage(to).matchAll(/^#+ (.*)$/gm)].map(([, text = '']) =>
      anchorOf(text),
    )
    return anchor !== '' && !headings.includes(anchor)
  })
  expect(broken).toEqual([])
})

test('the package has every page that its pages link to', () => {
  const json = execFileSync('npm', ['pack', '--dry-run', '--ignore-scripts', '--json'], {
    cwd: ROOT,
    encoding: 'utf8',
  })
  const [packed] = JSON.parse(json) as readonly { files: readonly { path: string }[] }[]
  const files = packed?.files.map(({ path }) => path) ?? []
  // These two are about the sources, and link to them.
  const pages = LINKED.filter((page) => !['ARCHITECTURE.md', 'CONTRIBUTING.md'].includes(page))
  const missing = pages.flatMap(linksOf).filter(({ to }) => !files.includes(to))
  expect(missing).toEqual([])
  expect(files.filter(isTestFile)).toEqual([])
  expect(files.filter((path) => path.endsWith('-dark.png'))).toEqual([])
})

test('every page is in the sidebar, or in the list of decisions', () => {
  const listed = ['docs/README.md', 'docs/decisions/README.md'].flatMap(linksOf).map(({ to }) => to)
  expect(PAGES.filter((page) => !listed.includes(page))).toEqual(['README.md', 'docs/README.md'])
})

test('README has at most 160 lines', () => {
  expect(readPage('README.md').trimEnd().split('\n').length).toBeLessThanOrEqual(160)
})

const MAPS = PAGES.filter((page) => page.startsWith('docs/decisions/'))

test.each(['ARCHITECTURE.md', 'CONTRIBUTING.md', ...MAPS, ...READMES])(
  '%s references only existing files',
  (page) => {
    const named = [...readPage(page).matchAll(/`([a-z][\w./-]*(?:\.ts|\/))`/g)].map(
      ([, path = '']) => path,
    )
    const exists = (path: string): boolean =>
      ['', dirname(page)].some((folder) => existsSync(join(ROOT, folder, path)))
    const missing = named.filter((path) => !path.includes('NAME') && !exists(path))
    expect(missing).toEqual([])
  },
)

test('each decision has at most ten lines', () => {
  const decisions = MAPS.flatMap((page) => readPage(page).split('\n## ').slice(1))
  const long = decisions.filter((text) => text.split('\n').slice(1).filter(Boolean).length > 10)
  expect(decisions.length).toBeGreaterThan(90)
  expect(long).toEqual([])
})
