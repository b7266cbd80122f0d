import { definitionYaml } from '#shared/definitions/definition-yaml.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'
import { diffLines, withContext } from '#shared/text/line-diff.ts'
import { inDocumentedOrder } from '../editor/schema/key-order.ts'
import { loadSchemas } from '../editor/schema/load-schemas.ts'
import { useLoaded } from './hooks.ts'
import './diff.css'

const CONTEXT_LINES = 3
const SIGNS = { added: '+', removed: '−', same: ' ' } as const
const WORDS = { added: 'added: ', removed: 'removed: ', same: '' } as const

export type DefinitionDiffProps = {
  /** Name for screen readers, such as `Changes of petstore`. */
  readonly label: string
  /** Null: it is new. */
  readonly before: Comparable | null
  /** Null: it is deleted. */
  readonly after: Comparable | null
}

/** Shows what changes in a definition, as lines of YAML. Loads the YAML library: import it only where it is needed. */
export function DefinitionDiff({ label, before, after }: DefinitionDiffProps) {
  // Without the schemas, fields keep their stored order.
  const { data: schemas } = useLoaded(() => loadSchemas().catch(() => ({})))
  if (schemas === null) return <p class="muted">Loading …</p>
  const [old, next] = [before, after].map((each) =>
    each === null ? '' : definitionYaml(inDocumentedOrder(schemas, each)),
  )
  const lines = withContext(diffLines(old ?? '', next ?? ''), CONTEXT_LINES)
  if (lines.length === 0) return <p class="muted">No differences.</p>
  return (
    <section class="diff" tabIndex={0} aria-label={label}>
      {lines.map((line, at) =>
        line === null ? (
          <div key={at} class="diff-gap">
            …
          </div>
        ) : (
          <div key={at} class={`diff-${line.type}`}>
            <span aria-hidden="true">{SIGNS[line.type]} </span>
            <span class="unseen">{WORDS[line.type]}</span>
            {line.text}
          </div>
        ),
      )}
    </section>
  )
}
