import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const DOCS = join(import.meta.dirname, '..')

type Item = { readonly text: string; readonly link: string }
type Group = { readonly text: string; readonly collapsed: boolean; readonly items: Item[] }

/**
 * Returns the sidebars of the site, by path. The guides are grouped as in docs/README.md. The reference and the decisions
 * list all files of their folders. Throws if a page is in no sidebar.
 */
export function sidebars(): Record<string, Group[]> {
  const guides = contents()
  const decisions = folderGroup('Design decisions', 'decisions')
  const reference = [
    { ...folderGroup('Reference', 'reference'), collapsed: false },
    folderGroup('Definitions', 'reference/definitions'),
    folderGroup('Plugins', 'reference/plugins'),
    folderGroup('Commands', 'reference/commands'),
    folderGroup('Admin API', 'reference/admin-api'),
    folderGroup('Plugin API', 'reference/api'),
  ]
  const listed = [...guides, decisions, ...reference].flatMap(({ items }) => items)
  const missing = globSync('**/*.md', {
    cwd: DOCS,
    exclude: ['README.md', 'index.md', 'generator'],
  }).filter((page) => !listed.some(({ link }) => link === linkOf(page)))
  if (missing.length > 0) {
    throw new Error(`Add these pages to a list in docs/README.md: ${missing.join(', ')}`)
  }
  return { '/': [...guides, decisions], '/reference/': reference }
}

/** Reads the groups of docs/README.md: each heading with its list of links. The first three groups start open. */
function contents(): readonly Group[] {
  const sections = readFileSync(join(DOCS, 'README.md'), 'utf8').split('\n## ').slice(1)
  return sections.map((section, at) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: at > 2,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text = '', page = '']) => ({
      text,
      link: linkOf(page),
    })),
  }))
}

/** Lists the pages of a folder by title, after its README. */
function folderGroup(text: string, folder: string): Group {
  const items = globSync(`${folder}/*.md`, { cwd: DOCS }).map((page) => ({
    text: page.endsWith('README.md') ? 'Overview' : titleOf(page),
    link: linkOf(page),
  }))
  const keyOf = (item: Item): string => (item.link.endsWith('/') ? '' : item.text)
  return {
    text,
    collapsed: true,
    items: items.toSorted((a, b) => keyOf(a).localeCompare(keyOf(b))),
  }
}

function titleOf(page: string): string {
  return /^# (.*)$/m.exec(readFileSync(join(DOCS, page), 'utf8'))?.[1] ?? page
}

function linkOf(page: string): string {
  return `/${page.replace(/(README)?\.md$/, '')}`
}
