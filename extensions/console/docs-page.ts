import MarkdownIt from 'markdown-it'
import { anchor, renderCodeTitle } from '#shared/text/markdown.ts'

/** By default, markdown-it escapes HTML in the source. */
const markdown = new MarkdownIt()
const { escapeHtml } = markdown.utils
markdown.renderer.rules['fence'] = (tokens, at) => {
  const { info = '', content = '' } = tokens[at] ?? {}
  return `${renderCodeTitle(info)}<pre tabindex="0">${escapeHtml(content)}</pre>\n`
}

/**
 * Renders the Markdown file at `path` as a page. `contents` is the text of docs/README.md, which becomes the sidebar. URLs mirror
 * the paths of the files, so relative links work unchanged, even behind a prefix.
 */
export function renderDocsPage(path: string, source: string, contents: string): string {
  const root = `./${'../'.repeat(path.split('/').length - 1)}`
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(/^# (.*)/.exec(source)?.[1] ?? path)} · Raftway</title>
<link rel="icon" href="data:,">
<style>${STYLE}</style>
<header>
<a href="${root}docs/README.md">Raftway documentation</a>
<a href="${root}docs/reference/README.md">Reference</a>
<a href="${root}">Console</a>
</header>
<nav aria-label="Guides">${renderSidebar(contents, path, root)}</nav>
<main>${renderBody(source)}</main>
</html>
`
}

function renderBody(source: string): string {
  const tokens = markdown.parse(source, {})
  for (const [at, token] of tokens.entries()) {
    if (token.type === 'heading_open') token.attrSet('id', anchor(tokens[at + 1]?.content ?? ''))
  }
  return markdown.renderer.render(tokens, markdown.options, {})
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

/** The colors are those of the console. */
const STYLE = `
:root { color-scheme: light dark; --line: 1px solid light-dark(#e2e6ec, #2b313c); --soft: light-dark(#f1f3f6, #20252e);
  font: 16px/1.6 Inter, system-ui, sans-serif; color: light-dark(#1b222c, #e3e7ed); background: light-dark(#fff, #101318) }
body { display: grid; grid-template-columns: 15rem minmax(0, 1fr); gap: 0 2.5rem; max-width: 76rem; margin: auto; padding: 0 1rem 4rem }
a { color: light-dark(#0b5cc9, #7ab0ff) }
header { grid-column: 1 / -1; display: flex; gap: 1.25rem; padding: 1rem 0; border-bottom: var(--line) }
header a:first-child { margin-right: auto; font-weight: 600 }
header a, nav a:not([aria-current]) { color: inherit }
header a, nav a { text-decoration: none }
nav { position: sticky; top: 0; align-self: start; max-height: 95vh; overflow: auto; padding-top: 1.5rem; font-size: 14px }
nav a { display: block; padding: .2rem 0 .2rem 1rem }
summary { padding: .3rem 0; font-weight: 600; cursor: pointer }
main { overflow-wrap: break-word }
h1, h2 { line-height: 1.25; margin-top: 2rem }
img { max-width: 100% }
code, pre, .code-title { font: .85em/1.5 ui-monospace, monospace }
code, pre { background: var(--soft); border-radius: 6px; padding: .1em .3em }
pre { margin: .25rem 0 1rem; padding: 1rem; overflow: auto }
table { display: block; overflow: auto; border-collapse: collapse; font-size: 14px }
th, td { border: var(--line); padding: .4rem .7rem; text-align: left; vertical-align: top }
@media (max-width: 50rem) { body { display: block } nav { display: none } }
`
