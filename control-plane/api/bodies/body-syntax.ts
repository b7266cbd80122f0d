import { isUtf8 } from 'node:buffer'
import { RaftwayError, type Issue } from '../../../shared/errors.ts'
import { runInSlices } from '../../../shared/process/slices.ts'
import { BadJson, parseJsonInSteps } from '../../../shared/text/json-in-steps.ts'
import { withJsonDocuments } from './openapi-documents.ts'
import { readYaml } from './yaml-body.ts'

/** Few bodies contain OpenAPI documents or schemas, and only those are searched. */
const DOCUMENTS = /"(openapi|validate)"/

export type BodySyntax = 'json' | 'yaml'

/**
 * Parses the bytes of a body. Returns undefined for an empty one. Throws MALFORMED_BODY with line and column, also for
 * invalid UTF-8, repeated members, and nesting deeper than BODY_DEPTH_MAX.
 */
export async function parseBody(bytes: Buffer, syntax: BodySyntax): Promise<unknown> {
  if (!isUtf8(bytes)) throw new RaftwayError('MALFORMED_BODY', 'The body is not UTF-8.')
  const given = bytes.toString('utf8')
  const text = given.startsWith('\uFEFF') ? given.slice(1) : given
  if (text.trim() === '') return undefined
  const json = syntax === 'json' ? text : await jsonOf(text)
  try {
    const value = await runInSlices(parseJsonInSteps(json))
    return DOCUMENTS.test(json) ? await withJsonDocuments(value) : value
  } catch (error) {
    if (!(error instanceof BadJson)) throw error
    const { at, message } = error
    throw at === null ? refused(message) : malformed([{ ...placeIn(json, at), message }])
  }
}

async function jsonOf(yaml: string): Promise<string> {
  const read = await readYaml(yaml, 'short')
  if ('json' in read) return read.json
  throw 'faults' in read ? malformed(read.faults) : refused(read.refusal)
}

type Position = { readonly line: number; readonly column: number }
type Fault = Position & { readonly message: string }

function placeIn(text: string, at: number): Position {
  let line = 1
  let begin = 0
  for (let end = text.indexOf('\n'); end !== -1 && end < at; end = text.indexOf('\n', begin)) {
    line++
    begin = end + 1
  }
  return { line, column: at - begin + 1 }
}

function malformed(faults: readonly Fault[]): RaftwayError {
  const issues: Issue[] = faults.map(({ line, column, message }) => ({
    path: `line ${line}, column ${column}`,
    message,
  }))
  const { line = 1, column = 1, message = 'is not well-formed' } = faults[0] ?? {}
  const detail = `The body is not well-formed at line ${line}, column ${column}: ${message}.`
  return new RaftwayError('MALFORMED_BODY', detail, { issues, extra: { line, column } })
}

/** An error that concerns the whole body. */
function refused(message: string): RaftwayError {
  return new RaftwayError('MALFORMED_BODY', `The body ${message}.`, {
    issues: [{ path: '', message }],
  })
}
