import { commandPages, commandTable } from './commands.ts'
import { definitionPages, kindTable } from './definitions.ts'
import { errorsPage } from './errors.ts'
import { limitsPage } from './limits.ts'
import { page } from './markdown.ts'
import { metricsPage } from './metrics.ts'
import { pluginPages, pluginTable } from './plugins.ts'
import { recordsPage } from './records.ts'

/** Every page of the reference as the sources have it now: its path below `docs/reference/`, and its text. */
export async function referencePages(): Promise<ReadonlyMap<string, string>> {
  return new Map([
    ['README.md', indexPage()],
    ...definitionPages(),
    ...pluginPages(),
    ...commandPages(),
    ['metrics.md', await metricsPage()],
    ['errors.md', errorsPage()],
    ['limits.md', limitsPage()],
    ['access-records.md', recordsPage()],
  ])
}

function indexPage(): string {
  return page(
    '# Reference',
    'Generated from the sources by `npm run docs`. The guides explain how to use it: start with [Concepts](../concepts.md).',
    [
      '- [Definitions](#definitions): what you write, field by field',
      '- [Plugins](#plugins): what you can add to a route',
      '- [Commands](#commands)',
      '- [Errors](errors.md), by code',
      '- [Limits](limits.md), by name',
      '- [Metrics](metrics.md) of nodes and gateways',
      '- [Access records](access-records.md)',
      '- The HTTP API of nodes: `GET /openapi.json` on any node describes it (OpenAPI 3.1)',
    ].join('\n'),
    '## Definitions',
    kindTable(),
    '## Plugins',
    'In the order in which they process a request.',
    pluginTable(),
    '## Commands',
    'Options that most of them accept: [common options](commands/common-options.md).',
    commandTable(),
  )
}
