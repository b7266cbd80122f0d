import { block, code, page, prose, table } from './markdown.ts'
import { readEntries, type Entry, type PublicName } from './public-api.ts'

/** Returns the pages of the plugin API: an overview, and one for each public entry. */
export function apiPages(): readonly (readonly [path: string, text: string])[] {
  const entries = readEntries().filter(({ isInternal }) => !isInternal)
  const overview = page(
    '# Plugin API',
    'Most [custom plugins](../guides/custom-plugins.md) need only `raftway/plugin`, and `zod` for their options. Raftway provides ' +
      'both, wherever the plugin is. [Custom extensions](../guides/custom-extensions.md) also import `raftway/extension`. ' +
      '`raftway/client` is for [your own programs](../guides/typescript-client.md).',
    table(
      ['module', 'purpose'],
      entries.map(({ name, purpose }) => [
        `[${code(`raftway/${name}`)}](api/${name}.md)`,
        purpose.split(/(?<=\.)\s/)[0] ?? '',
      ]),
    ),
    'The other modules of the package are internal, and may change in any release. Built-in plugins import them. To change a ' +
      'built-in plugin, copy its folder and give it another name, and test the copy again before each upgrade.',
  )
  return [
    ['plugin-api.md', overview],
    ...entries.map((entry) => [`api/${entry.name}.md`, entryPage(entry)] as const),
  ]
}

function entryPage({ name, purpose, names }: Entry): string {
  const sections = Map.groupBy(names, ({ section }) => section || 'Exports')
  return page(
    `# raftway/${name}`,
    prose(purpose),
    'See [Plugin API](../plugin-api.md) for the other modules.',
    ...[...sections].flatMap(([title, list]) => [`## ${title}`, ...list.map(nameSection)]),
  )
}

function nameSection({ name, description, example, signature }: PublicName): string {
  return page(
    `### ${code(name)}`,
    prose(description),
    example === '' ? '' : block('ts', example),
    example === '' ? '' : 'Declaration:',
    block('ts', signature),
  )
}
