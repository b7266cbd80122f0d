// Goal: a page looks the same, whichever page was open before it. The browser keeps the styles of each page that it has
// loaded. Method: compare where classes are styled with where they are used.
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

const CONSOLE = join(import.meta.dirname, '../../../web')
/** Styles that every page has. */
const SHARED = ['components', 'shell']

test('a page uses no classes that only another page styles', () => {
  const styledIn = foldersOf('**/*.css', /\.([a-z][\w-]*)(?=[^{}]*\{)/g)
  const usedIn = foldersOf('**/*.tsx', /class="([^"]+)"/g)
  const lost = [...usedIn].flatMap(([name, folders]) => {
    const styled = styledIn.get(name)
    if (styled === undefined || SHARED.some((folder) => styled.has(folder))) return []
    return [...folders]
      .filter((folder) => !styled.has(folder))
      .map((folder) => `${folder}: ${name}`)
  })
  expect(lost).toEqual([])
})

test('a page does not restyle the classes of others', () => {
  // Whole rules such as `.facts {`. Longer selectors are scoped to where they apply.
  const styledIn = foldersOf('**/*.css', /^\.([a-z][\w-]*)(?=,| \{)/gm)
  const twice = [...styledIn].filter(([, folders]) => folders.size > 1).map(([name]) => name)
  expect(twice).toEqual([])
})

/** The folders of the console in whose files each class is found. */
function foldersOf(files: string, pattern: RegExp): ReadonlyMap<string, ReadonlySet<string>> {
  const found = new Map<string, Set<string>>()
  for (const file of globSync(files, { cwd: CONSOLE })) {
    const [folder = ''] = dirname(file).split('/')
    for (const [, names = ''] of readFileSync(join(CONSOLE, file), 'utf8').matchAll(pattern)) {
      for (const name of names.split(' '))
        found.set(name, (found.get(name) ?? new Set()).add(folder))
    }
  }
  return found
}
