import { readdir, readFile } from 'node:fs/promises'
import { extname } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { ifExists } from '#shared/process/files.ts'

/** The checkout or the package. This file and the bundle are both two folders below it. */
const ROOT = new URL('../../', import.meta.url)

/** Folder names contain no dots, so no path leaves docs/. */
const PAGE_OR_IMAGE = /^docs\/([a-z-]{1,50}\/){0,3}([a-z\d-]{1,100}|README)\.(md|svg|png)$/
/** Other files that pages link to. They are listed by name, because a checkout also contains keys and data. */
const LINKED_FILES = new Set([
  'CHANGELOG.md',
  'SECURITY.md',
  'deploy/kubernetes/chart/values.yaml',
  'deploy/kubernetes/mesh.yaml',
  'deploy/kubernetes/sidecar-standalone.yaml',
  'deploy/kubernetes/sidecar.yaml',
  'deploy/pipeline/github-actions.yaml',
  'docs/gateway-api-conformance.yaml',
  'examples/scripts/raftway.d.ts',
])

/** Rendered pages by path, at most one per file. Without them, clients without a token could keep the node busy rendering. */
const pages = new Map<string, Buffer>()
let searchEntries: Promise<Buffer> | null = null

/** Whether a path from the root of the package belongs to the documentation. */
export function isDocsPath(path: string): boolean {
  return PAGE_OR_IMAGE.test(path) || LINKED_FILES.has(path)
}

/** Reads a file that `isDocsPath` accepts, and renders Markdown as HTML. Returns null if the file does not exist. */
export async function readDocsFile(path: string): Promise<Buffer | null> {
  const content = await ifExists(readFile(new URL(path, ROOT)))
  if (content === null || extname(path) !== '.md') return content
  // Loaded on demand, so that the node does not start more slowly.
  const { renderDocsPage } = await import('./docs-page.ts')
  const contents = await readFile(new URL('docs/README.md', ROOT), 'utf8')
  const page = pages.get(path) ?? Buffer.from(renderDocsPage(path, content.toString(), contents))
  pages.set(path, page)
  return page
}

/** Returns the search entries of all pages as gzipped JSON. The first call collects them, and browsers build the index. */
export function readSearchEntries(): Promise<Buffer> {
  searchEntries ??= collectSearchEntries().catch((error: unknown) => {
    searchEntries = null
    throw error
  })
  return searchEntries
}

/** Reads one page at a time, so that Raft gets a turn after each. */
async function collectSearchEntries(): Promise<Buffer> {
  const { listSearchEntries } = await import('./docs-page.ts')
  const names = await readdir(new URL('docs', ROOT), { recursive: true })
  const paths = names
    .map((name) => `docs/${name.replaceAll('\\', '/')}`)
    .filter((path) => isDocsPath(path) && /^docs\/(?!generator\/).*\.md$/.test(path))
  const entries: string[] = []
  for (const path of paths.toSorted()) {
    const source = await readFile(new URL(path, ROOT), 'utf8')
    entries.push(...listSearchEntries(path, source).map((entry) => JSON.stringify(entry)))
  }
  return promisify(gzip)(`[${entries.join(',')}]`)
}
