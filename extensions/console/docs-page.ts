import MarkdownIt, { type Token } from 'markdown-it'
import { anchor } from '#shared/text/markdown.ts'
import type { SearchEntry } from './docs-protocol.ts'

/** By default, markdown-it escapes HTML in the source. */
const markdown = new MarkdownIt()
const { escapeHtml } = markdown.utils
markdown.renderer.rules['fence'] = (tokens, at) => {
  const { info = '', content = '' } = tokens[at] ?? {}
  const [language = '', mark = ''] = escapeHtml(info).split(' ')
  const code = `<pre tabindex="0" data-language="${language}">${escapeHtml(content)}</pre>`
  return `<div class="code">${renderCodeTitle(mark)}${code}</div>\n`
}
markdown.renderer.rules['table_open'] = () => '<table tabindex="0">\n'

/** A heading, or a table row that describes one name, such as an option or an error code. */
type Section = {
  readonly tag: string
  readonly id: string
  readonly title: string
  readonly texts: string[]
}

/**
 * Renders the Markdown file at `path` as a page. `contents` is the text of docs/README.md, which becomes the sidebar. URLs mirror
 * the paths of the files, so relative links work unchanged, even behind a prefix. `web/docs/` has the script and the styles.
 */
export function renderDocsPage(path: string, source: string, contents: string): string {
  const root = `./${'../'.repeat(path.split('/').length - 1)}`
  const { tokens, sections } = parse(source)
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(sections[0]?.title ?? path)} · Raftway</title>
<link rel="stylesheet" href="${root}docs.css">
<script type="module" src="${root}docs.js"></script>
<header>
<a href="${root}docs/README.md">Raftway documentation</a>
<div id="search"></div>
<a href="${root}docs/reference/README.md">Reference</a>
<a href="${root}">Console</a>
</header>
<nav class="guides" aria-label="Guides">${renderSidebar(contents, path, root)}</nav>
${renderOutline(sections)}
<main>${markdown.renderer.render(tokens, markdown.options, {})}</main>
</html>
`
}

/** Returns what the search can find in the Markdown file at `path`. */
export function listSearchEntries(path: string, source: string): readonly SearchEntry[] {
  const { sections } = parse(source)
  const page = sections[0]?.title ?? path
  let heading = page
  return sections.map(({ tag, id, title, texts }) => {
    if (tag !== 'tr') heading = title
    const place = tag === 'tr' && heading !== page ? `${page} › ${heading}` : page
    if (tag === 'h1') return { href: path, place: '', title, text: texts.join(' ') }
    return { href: `${path}#${id}`, place, title, text: texts.join(' ') }
  })
}

/** Parses a page, and sets the id of each section. A repeated id gets a number, as on GitHub. */
function parse(source: string): { readonly tokens: Token[]; readonly sections: Section[] } {
  const tokens = markdown.parse(source, {})
  const sections: Section[] = []
  const counts = new Map<string, number>()
  const addSection = (token: Token, name: string, title: string): Section => {
    const count = counts.get(name) ?? 0
    counts.set(name, count + 1)
    const section = {
      tag: token.tag,
      id: count === 0 ? name : `${name}-${count}`,
      title,
      texts: [],
    }
    token.attrSet('id', section.id)
    sections.push(section)
    return section
  }
  let heading: Section | undefined
  let row: Section | undefined
  for (const [at, token] of tokens.entries()) {
    if (token.type === 'heading_open') {
      const title = textOf(tokens[at + 1])
      heading = addSection(token, anchor(title), title)
    } else if (token.type === 'tr_open' && /^\[?`/.test(tokens[at + 2]?.content ?? '')) {
      const title = textOf(tokens[at + 2])
      row = addSection(token, `${heading?.id}.${anchor(title)}`, title)
    } else if (token.type === 'tr_close') {
      row = undefined
    } else if (token.content !== '' && tokens[at - 1]?.type !== 'th_open') {
      const section = row ?? heading
      if (textOf(token) !== section?.title) section?.texts.push(textOf(token))
    }
  }
  return { tokens, sections }
}

function textOf(token: Token | undefined): string {
  const parts = token?.children?.map(({ type, content }) => (type === 'softbreak' ? ' ' : content))
  return parts?.join('') ?? token?.content ?? ''
}

/** The title of a code block is its file or machine. Other marks are for tests: see docs/generator/README.md. */
function renderCodeTitle(mark: string): string {
  if (/^(n\d|gw)$/.test(mark)) return `<div class="code-title">on ${mark}</div>`
  return /^[\w/-]+\.\w+$/.test(mark) ? `<div class="code-title">${mark}</div>` : ''
}

function renderOutline(sections: readonly Section[]): string {
  const links = sections
    .filter(({ tag }) => tag === 'h2' || tag === 'h3')
    .map(({ tag, id, title }) => `<a class="${tag}" href="#${id}">${escapeHtml(title)}</a>`)
  if (links.length === 0) return ''
  return `<nav class="outline" aria-label="On this page"><details><summary>On this page</summary>${links.join('')}</details></nav>`
}

/** Only the group of the current page is open. */
function renderSidebar(contents: string, path: string, root: string): string {
  const [, ...groups] = escapeHtml(contents).split('\n## ')
  const rendered = groups.map((group) => {
    const links = [...group.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text, page]) => {
      const current = `docs/${page}` === path ? ' aria-current="page"' : ''
      return `<a href="${root}docs/${page}"${current}>${text}</a>`
    })
    const open = links.some((link) => link.includes('aria-current')) ? ' open' : ''
    return `<details${open}><summary>${group.split('\n')[0]}</summary>${links.join('')}</details>`
  })
  return rendered.join('\n')
}
