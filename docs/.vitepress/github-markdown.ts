// The pages are plain GitHub Markdown. These rules give them the same meaning on the site.
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import type { MarkdownEnv, MarkdownRenderer } from 'vitepress'
import { anchor, renderCodeTitle } from '../../shared/text/markdown.ts'

const ROOT = join(import.meta.dirname, '../..')

type Attach = (path: string) => string
type Rules = MarkdownRenderer['renderer']['rules']
type Rule = NonNullable<Rules['text']>
type Token = Parameters<Rule>[0][number]

/** Adapts the renderer. `attach` adds a file that is not a page to the site, and returns its address. */
export function githubMarkdown(markdown: MarkdownRenderer, attach: Attach): void {
  const { rules } = markdown.renderer
  // Vue would evaluate the `{{…}}` of our templates.
  for (const name of ['text', 'code_inline']) {
    wrap(rules, name, (_token, render) => render().replaceAll('{{', '&#123;&#123;'))
  }
  wrap(rules, 'link_open', (token, render, page) => {
    token.attrSet('href', siteLink(token.attrGet('href') ?? '', page, attach))
    return render()
  })
  wrap(rules, 'fence', (token, render) => {
    const title = renderCodeTitle(token.info)
    token.info = token.info.replace(/ .*/, '')
    return title + render()
  })
  // A screenshot has a second file for the dark theme.
  wrap(rules, 'image', (token, render, page) => {
    const light = token.attrGet('src') ?? ''
    const dark = light.replace(/\.png$/, '-dark.png')
    if (dark === light || !existsSync(resolve(dirname(page), dark))) return render()
    token.attrSet('loading', 'lazy')
    token.attrSet('class', 'screenshot only-light')
    const html = render()
    return html + html.replace('only-light', 'only-dark').replace('.png"', '-dark.png"')
  })
}

/** Replaces a rule by `around`, which gets the token, the previous rule, and the path of the page. */
function wrap(
  rules: Rules,
  name: string,
  around: (token: Token, render: () => string, page: string) => string,
): void {
  const previous = rules[name]
  if (previous === undefined) throw new Error(`VitePress no longer has the rule ${name}`)
  rules[name] = (tokens, at, options, env: MarkdownEnv, self) => {
    const render = (): string => previous(tokens, at, options, env, self)
    const token = tokens[at]
    return token === undefined ? render() : around(token, render, env.realPath ?? env.path)
  }
}

/** Returns the address of a link on the site. Throws if it leaves docs/ for a file or heading that does not exist. */
function siteLink(href: string, page: string, attach: Attach): string {
  if (/^(\w+:|#|\/)/.test(href)) return href
  const [path = '', heading] = href.split('#')
  const file = resolve(dirname(page), path)
  const fromRoot = relative(ROOT, file)
  if (/^docs\/.*\.md$/.test(fromRoot)) return href.replace('README.md', 'index.md')
  if (!existsSync(file) || (heading !== undefined && !anchorsOf(file).includes(heading))) {
    throw new Error(`${relative(ROOT, page)}: ${href}: no such file or heading`)
  }
  return attach(fromRoot)
}

function anchorsOf(file: string): readonly string[] {
  const headings = readFileSync(file, 'utf8').matchAll(/^#+ (.*)$/gm)
  return [...headings].map(([, text = '']) => anchor(text))
}
