// Thread that converts YAML to JSON. Started by `body-syntax.ts`.
import { parentPort } from 'node:worker_threads'
import { LineCounter, parseDocument } from 'yaml'
import { assert } from '#shared/base/assert.ts'
import { describeError } from '#shared/base/errors.ts'
import { BODY_DEPTH_MAX } from '#shared/base/bounds.ts'
import { withoutSource, yamlFaults } from '#shared/text/yaml-message.ts'
import { API_CALL_BODY_BYTES_MAX } from '../bounds.ts'

export type ToYamlThread = {
  readonly text: string
  /** JSON layout. `lines`: one member per line, so that diffs between revisions are readable. */
  readonly layout: 'short' | 'lines'
}

/** The result for one text. */
export type FromYamlThread =
  /** The value as JSON, whatever its depth. */
  | { readonly json: string }
  | { readonly faults: readonly Fault[] }
  /** An error that concerns the whole text. */
  | { readonly refusal: string }

type Fault = { readonly line: number; readonly column: number; readonly message: string }

const port = parentPort
assert(port !== null, 'this is a thread')
port.on('message', (message: ToYamlThread) => port.postMessage(asJson(message)))

function asJson({ text, layout }: ToYamlThread): FromYamlThread {
  const lineCounter = new LineCounter()
  try {
    const document = parseDocument(text, { lineCounter, prettyErrors: false, merge: true })
    const faults = yamlFaults(text, document).map(({ at, message }) => {
      const { line, col } = lineCounter.linePos(at)
      return { line, column: col, message }
    })
    if (faults.length > 0) return { faults }
    const value: unknown = document.toJS({ maxAliasCount: BODY_DEPTH_MAX })
    const json = JSON.stringify(value, finite, layout === 'lines' ? 1 : 0)
    // Only aliases can expand a text this much.
    if (json.length <= API_CALL_BODY_BYTES_MAX) return { json }
    return { refusal: 'expands too many aliases: use fewer of them' }
  } catch (error) {
    // For example an unknown alias, too many aliases, or nesting that exhausts the parser's stack.
    if (error instanceof RangeError) return { refusal: 'is nested too deeply' }
    return { refusal: `cannot be read: ${withoutSource(describeError(error))}` }
  }
}

/** JSON has no such numbers, and would replace them by null. */
function finite(_name: string, value: unknown): unknown {
  if (typeof value !== 'number' || Number.isFinite(value)) return value
  throw new TypeError('.inf and .nan are not allowed in a definition')
}
