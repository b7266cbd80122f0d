// The documentation site: `npx vitepress build docs` builds it from docs/ into dist/site.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { defineConfig } from 'vitepress'
import { anchor } from '../../shared/text/markdown.ts'
import { brokenLinks } from './broken-links.ts'
import { githubMarkdown } from './github-markdown.ts'
import { sidebars } from './sidebars.ts'

const ROOT = join(import.meta.dirname, '../..')
const MANIFEST = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  readonly version: string
}
const LOGO = `data:image/svg+xml;base64,${readFileSync(join(ROOT, 'extensions/console/web/icon.svg'), 'base64')}`

/** Files that pages link to, but that are not pages. The site contains them as plain text. */
const attachments = new Set<string>()

function attach(path: string): string {
  attachments.add(path)
  return `/files/${path}.txt`
}

/** The configuration of VitePress. The site loads nothing from other hosts: its fonts and its search are local. */
export default defineConfig({
  title: 'Raftway',
  description: 'An API gateway that needs no database.',
  lang: 'en',
  head: [['link', { rel: 'icon', type: 'image/svg+xml', href: LOGO }]],
  outDir: join(ROOT, 'dist/site'),
  cacheDir: join(ROOT, 'dist/site-cache'),
  // On the site, the sidebar replaces the table of contents.
  srcExclude: ['README.md', 'generator'],
  rewrites: (page) => page.replace(/README\.md$/, 'index.md'),
  ignoreDeadLinks: 'localhostLinks',
  useWebFonts: false,
  markdown: {
    // Pages are written for GitHub, where `<name>`, `{a, b}` and `:x:` are text.
    html: false,
    attrs: false,
    emoji: false,
    eagerFrontmatterInterpolation: false,
    anchor: { slugify: anchor },
    config: (markdown) => githubMarkdown(markdown, attach),
  },
  // The search index is one large chunk, which is loaded on the first search.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    logo: { src: LOGO, alt: '' },
    nav: [
      { text: 'Documentation', link: '/quick-start', activeMatch: '^/(?!reference/|$)' },
      { text: 'Reference', link: '/reference/', activeMatch: '^/reference/' },
    ],
    sidebar: sidebars(),
    search: { provider: 'local', options: { detailedView: true } },
    footer: { message: `Raftway ${MANIFEST.version}, released under the Apache License 2.0.` },
  },
  transformPageData({ frontmatter }) {
    if ('hero' in frontmatter)
      Object.assign(frontmatter['hero'] as object, { image: { src: LOGO, alt: '', width: 220 } })
  },
  buildEnd({ outDir, site }) {
    // The byte order mark tells browsers the encoding, which many static servers omit.
    for (const path of attachments) {
      const file = join(outDir, 'files', `${path}.txt`)
      mkdirSync(dirname(file), { recursive: true })
      writeFileSync(file, `\uFEFF${readFileSync(join(ROOT, path), 'utf8')}`)
    }
    const broken = brokenLinks(outDir, site.base)
    if (broken.length > 0) throw new Error(`The site has broken links:\n${broken.join('\n')}`)
    console.log(`\nThe site is in ${outDir}. To view it, run "npx vitepress preview docs".`)
  },
})
