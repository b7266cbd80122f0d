import { readFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { basename, extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ifExists } from '#shared/process/files.ts'
import { isDocsPath, readDocsFile, readSearchEntries } from './docs-files.ts'
import { SEARCH_PATH } from './docs-protocol.ts'

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
}

/** Markdown is sent as HTML. Other files of the documentation are plain text. */
const DOCS_TYPES: Readonly<Record<string, string>> = {
  '.md': 'text/html; charset=utf-8',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
}
/** Pages have the console's policy. The other files run no scripts, and diagrams contain their styles. */
const ATTACHMENT_POLICY =
  "default-src 'none'; style-src 'unsafe-inline'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

const REDIRECTS = new Map([
  ['/console', 'console/'],
  ['/console/docs', 'docs/README.md'],
  ['/console/docs/', 'README.md'],
])

/** Encodings in order of preference. The build writes a compressed copy for each. */
const ENCODINGS = [
  { name: 'br', extension: '.br' },
  { name: 'gzip', extension: '.gz' },
] as const

const PAGE = 'index.html'
/** The names of all other files contain a hash of their content. */
const ENTRY_POINTS = new Set([PAGE, 'docs.js', 'docs.css'])
/** File names that a build produces. None can escape its folder. */
const FILE_NAME = /^\w[\w.-]{0,200}$/
const KEPT_FOR_EVER = 'public, max-age=31536000, immutable'

/** Headers of the console's files, and what the page may do. */
export type ConsolePolicy = {
  /** Origins of the other members. The page probes them when its own node does not respond. */
  readonly otherNodes: () => readonly string[]
}

/** Serves the console's files. Returns false, and does nothing, for all other requests. */
export type ConsoleServer = (request: IncomingMessage, response: ServerResponse) => boolean

/**
 * Creates the web console server: `/console/`, its assets and the documentation, which need no token. `GET /` redirects there if the
 * client prefers HTML. `dir` contains the build.
 */
export function createConsoleServer(policy: ConsolePolicy, dir = buildDir()): ConsoleServer {
  return (request, response) => {
    const path = (request.url ?? '').replace(/\?.*$/s, '')
    if (request.method !== 'GET' && request.method !== 'HEAD') return false
    const location = path === '/' && wantsPage(request) ? 'console/' : findRedirect(path)
    if (location !== undefined) {
      redirect(response, location)
      return true
    }
    const name = /^\/console\/(.*)$/.exec(path)?.[1]
    if (name === undefined) return false
    const isDocs = name.startsWith('docs/') || isDocsPath(name)
    if (name.includes('/') && !isDocs) return false
    response.setHeaders(new Map(Object.entries(protection(policy))))
    const sent = isDocs
      ? sendDocs(response, name)
      : sendFile({ request, response, dir }, name === '' ? PAGE : name)
    void sent.catch(() => sendText(response, 500, UNREADABLE))
    return true
  }
}

/** People omit the extension of a page. */
function findRedirect(path: string): string | undefined {
  const page = `${path.slice('/console/'.length)}.md`
  const isPage = path.startsWith('/console/docs/') && isDocsPath(page)
  return isPage ? basename(page) : REDIRECTS.get(path)
}

/** The address is relative, so that it works behind a prefix. */
function redirect(response: ServerResponse, location: string): void {
  response.writeHead(303, { Location: location, 'Content-Length': 0, 'Cache-Control': 'no-store' })
  response.end()
}

function wantsPage({ headers }: IncomingMessage): boolean {
  return /\btext\/html\b/.test(headers.accept ?? '')
}

type Exchange = {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly dir: string
}

/** Reads from the disk each time, because a new build may replace the files while the node runs. */
async function sendFile({ request, response, dir }: Exchange, name: string): Promise<void> {
  response.setHeader('Vary', 'Accept-Encoding')
  const type = FILE_NAME.test(name) ? TYPES[extname(name)] : undefined
  const accepted = (request.headers['accept-encoding'] ?? '').split(/[\s,;]+/)
  const found = type === undefined ? null : await readEncoded(join(dir, name), accepted)
  if (type === undefined || found === null) {
    if (name === PAGE) sendText(response, 503, NOT_BUILT, 'html')
    else sendText(response, 404, NOT_FOUND)
    return
  }
  response.setHeader('Content-Type', type)
  if (found.encoding !== null) response.setHeader('Content-Encoding', found.encoding)
  response.setHeader('Cache-Control', ENTRY_POINTS.has(name) ? 'no-cache' : KEPT_FOR_EVER)
  response.setHeader('Content-Length', found.content.length)
  response.end(request.method === 'HEAD' ? undefined : found.content)
}

async function sendDocs(response: ServerResponse, path: string): Promise<void> {
  if (path === SEARCH_PATH) return sendSearchEntries(response)
  const content = isDocsPath(path) ? await readDocsFile(path) : null
  if (content === null) return sendText(response, 404, NO_SUCH_PAGE)
  if (extname(path) !== '.md') response.setHeader('Content-Security-Policy', ATTACHMENT_POLICY)
  response.writeHead(200, {
    'Content-Type': DOCS_TYPES[extname(path)] ?? 'text/plain; charset=utf-8',
    'Content-Length': content.length,
    'Cache-Control': 'no-cache',
  })
  response.end(content)
}

/** Only browsers request the entries, and all of them accept gzip. */
async function sendSearchEntries(response: ServerResponse): Promise<void> {
  const content = await readSearchEntries()
  response.writeHead(200, {
    'Content-Type': 'application/json',
    'Content-Encoding': 'gzip',
    'Content-Length': content.length,
    'Cache-Control': 'max-age=300',
  })
  response.end(content)
}

/** Returns the file in the best accepted encoding, or null if it does not exist. */
async function readEncoded(
  path: string,
  accepted: readonly string[],
): Promise<{ readonly content: Buffer; readonly encoding: string | null } | null> {
  const choices = ENCODINGS.filter(({ name }) => accepted.includes(name))
  for (const { name, extension } of [...choices, { name: null, extension: '' }]) {
    const content = await ifExists(readFile(path + extension))
    if (content !== null) return { content, encoding: name }
  }
  return null
}

function sendText(response: ServerResponse, status: number, text: string, type = 'plain'): void {
  response.statusCode = status
  response.setHeader('Content-Type', `text/${type}; charset=utf-8`)
  response.setHeader('Cache-Control', 'no-store')
  response.setHeader('Content-Length', Buffer.byteLength(text))
  response.end(text)
}

const NOT_FOUND = 'There is no such file. The node may have been upgraded.\n'
const NO_SUCH_PAGE = 'There is no such page. The contents are at /console/docs/.\n'
const UNREADABLE = "The node cannot read the console's files. Check their permissions.\n"

const NOT_BUILT = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>Raftway</title>
<h1>The console is not built</h1>
<p>This node runs from a checkout without the console's files. Run <code>npm ci</code> in the checkout, and load this page again.</p>
<p>The API works without them: <a href="../openapi.json">openapi.json</a> describes it.</p>
</html>
`

/** The page loads everything from its own node, is never framed, and runs no code of other origins. */
function protection({ otherNodes }: ConsolePolicy): Readonly<Record<string, string>> {
  return {
    'Content-Security-Policy': [
      "default-src 'none'",
      "script-src 'self'",
      "style-src 'self'",
      "img-src 'self'",
      "worker-src 'self'",
      ["connect-src 'self'", ...otherNodes()].join(' '),
      "base-uri 'none'",
      "form-action 'self'",
      "frame-ancestors 'none'",
    ].join('; '),
    'Cross-Origin-Opener-Policy': 'same-origin',
    'Cross-Origin-Resource-Policy': 'same-origin',
    'Referrer-Policy': 'no-referrer',
    'X-Content-Type-Options': 'nosniff',
    'X-Frame-Options': 'DENY',
  }
}

/** `dist/console`. The bundle is beside it. */
function buildDir(): string {
  const isCheckout = extname(import.meta.url) === '.ts'
  const path = isCheckout ? '../../dist/console/' : '../console/'
  return fileURLToPath(new URL(path, import.meta.url))
}
