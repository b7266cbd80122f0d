import MarkdownIt from 'markdown-it'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { Html } from './html.ts'

const parser = new MarkdownIt({ html: false })
/** Anyone can request a page, and a long one takes many milliseconds to render. */
const RENDERED = new BoundedMap<string, Html>(200)

/** Renders Markdown, without raw HTML and `javascript:` links. Its highest heading gets the level `topLevel`. */
export function markdown(text: string, topLevel = 2): Html {
  const key = `${topLevel}${text}`
  return RENDERED.get(key) ?? RENDERED.set(key, render(text, topLevel))
}

function render(text: string, topLevel: number): Html {
  const tokens = parser.parse(text, {})
  const headings = tokens.filter(({ type }) => type.startsWith('heading_'))
  const highest = headings.reduce((min, { tag }) => Math.min(min, Number(tag[1])), 6)
  for (const each of headings)
    each.tag = `h${Math.min(6, Number(each.tag[1]) - highest + topLevel)}`
  // The content security policy forbids the attribute `style`, which aligns the cells of tables.
  for (const each of tokens) {
    const style = each.attrGet('style')
    if (style !== null) each.attrs = [['class', String(style).replace('text-align:', 'align-')]]
  }
  return new Html(parser.renderer.render(tokens, parser.options, {}))
}
