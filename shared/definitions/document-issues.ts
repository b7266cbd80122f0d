import type { Issue } from '../base/errors.ts'
import { documentsIn } from './embedded/documents.ts'
import type { DocumentCheck } from '../registry/plugin.ts'
import { pluginDeclarations } from '../registry/declared.ts'

/**
 * Lets the plugins of a definition check their documents and JSON Schemas. `at` is the path of its `spec`. Yields, because
 * large documents would block a node for too long. Tolerated flaws are added to `notes`.
 */
export function* documentIssues(
  spec: unknown,
  at: string,
  notes: Issue[] = [],
): Generator<undefined, readonly Issue[]> {
  const issues: Issue[] = []
  const checks = new Map<string, DocumentCheck>()
  for (const document of documentsIn(spec, [at], ['base64'])) {
    const { path, plugin } = document
    const check = checks.get(plugin) ?? pluginDeclarations().get(plugin)?.createDocumentCheck?.()
    if (check === undefined) continue
    checks.set(plugin, check)
    const flaws: Issue[] = []
    const found = yield* check(document, flaws)
    const placed = ({ path: inside, message }: Issue): Issue => ({
      path: path.join('.'),
      message: inside === '' ? message : `${inside}: ${message}`,
    })
    issues.push(...found.map(placed))
    notes.push(...flaws.map(placed))
  }
  return issues
}
