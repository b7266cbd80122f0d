import { Document, isMap, isNode, isScalar } from 'yaml'
import { userPart } from '#shared/definitions/comparable.ts'
import { escapePlaceholders } from '#shared/text/placeholders.ts'
import type { ImportedComment, ImportedDefinition } from './source.ts'

const LINE_WIDTH = 100

/** Prints definitions as YAML that can be applied, with their comments. */
export function importedYaml(definitions: readonly ImportedDefinition[]): string {
  return definitions.map((definition) => oneYaml(definition)).join('---\n')
}

function oneYaml(definition: ImportedDefinition): string {
  const document = new Document(escapePlaceholders(userPart(definition)), {
    aliasDuplicateObjects: false,
  })
  const above: string[] = []
  for (const { path, text } of definition.comments ?? []) {
    const comment = text.replaceAll(/^/gm, ' ')
    const node = commentedNode(document, path)
    if (node === undefined) above.push(comment)
    else node.commentBefore = node.commentBefore ? `${node.commentBefore}\n${comment}` : comment
  }
  const lines = above.flatMap((text) => text.split('\n')).map((line) => `#${line}\n`)
  return `${lines.join('')}${document.toString({ lineWidth: LINE_WIDTH })}`
}

type CommentedNode = { commentBefore?: string | null | undefined }

/** A member's comment goes above its key, and an item's above the item. Undefined for the definition itself. */
function commentedNode(
  document: Document,
  path: ImportedComment['path'],
): CommentedNode | undefined {
  const last = path.at(-1)
  if (last === undefined) return undefined
  const parent = path.length === 1 ? document.contents : document.getIn(path.slice(0, -1), true)
  if (!isMap(parent)) {
    const item = document.getIn(path, true)
    return isNode(item) ? item : undefined
  }
  const key = parent.items
    .map((pair) => pair.key)
    .find((found) => isScalar(found) && found.value === last)
  return isNode(key) ? key : undefined
}
