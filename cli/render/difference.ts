import type { Comparable } from '#shared/definitions/comparable.ts'
import { definitionYaml } from '#shared/definitions/definition-yaml.ts'
import { diffLines, withContext } from '#shared/text/line-diff.ts'
import type { Colours } from '../command/colour.ts'
import { printable } from '../command/output.ts'

const CONTEXT_LINES = 3

/** The difference in one definition. `before` is null if it is new, and `after` if it was deleted. */
export type DefinitionDifference = {
  readonly op: 'added' | 'changed' | 'removed'
  readonly kind: string
  readonly name: string
  readonly before: Comparable | null
  readonly after: Comparable | null
}

/** Prints one difference for humans: a heading, and the changed lines as YAML. */
export function renderDifference(difference: DefinitionDifference, colours: Colours): string {
  const { op, kind, name, before, after } = difference
  const sign = { added: '+', changed: '~', removed: '-' }[op]
  const paint = { added: colours.green, changed: colours.yellow, removed: colours.red }[op]
  const lines = diffLines(
    before === null ? '' : definitionYaml(before),
    after === null ? '' : definitionYaml(after),
  )
  const body = withContext(lines, CONTEXT_LINES).map((line) => {
    if (line === null) return colours.dim('  …')
    const text = printable(line.text)
    if (line.type === 'added') return colours.green(`+ ${text}`)
    return line.type === 'removed' ? colours.red(`- ${text}`) : `  ${text}`
  })
  return [colours.bold(paint(printable(`${sign} ${kind}/${name}`))), ...body, ''].join('\n')
}
