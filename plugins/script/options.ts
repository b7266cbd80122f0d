import { Script } from 'node:vm'
import { z } from 'zod'
import { bodyOptions, nameSchema } from 'raftway/schemas'

/** The sandbox runs scripts in strict mode. */
const STRICT = "'use strict';"

/** Length of a script. @limit Other plugins */
const SCRIPT_CHARS_MAX = 64 * 1_024
/** Entries in `upstreams` of `script`. @limit Other plugins */
const SCRIPT_UPSTREAMS_MAX = 64

/** The options of the plugin. */
export const schema = z.strictObject({
  source: z
    .string()
    .min(1)
    .max(SCRIPT_CHARS_MAX)
    .superRefine((source, context) => {
      const fault = syntaxFault(source)
      if (fault !== null)
        context.addIssue({ code: 'custom', message: `is not valid JavaScript: ${fault}` })
    })
    .describe(
      'JavaScript with functions named request, requestHead, requestBody, responseHead, responseBody or done. ' +
        'It runs in a sandbox, with time and memory limits.',
    ),
  upstreams: z
    .array(nameSchema)
    .max(SCRIPT_UPSTREAMS_MAX)
    .optional()
    .describe(
      "The Upstreams that the script may call with `fetch('http://NAME/path')`. They must exist. Default: none.",
    ),
  ...bodyOptions,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  source: [
    'function requestHead(request) {',
    '  const text = `${request.method} ${request.path}`',
    "  request.headers.set('X-Signature', hmac('sha256', secret('signing'), text))",
    '}',
  ].join('\n'),
}

/** Returns a script's syntax error and its location, or null. Does not run the script. */
export function syntaxFault(source: string): string | null {
  try {
    // oxlint-disable-next-line no-new -- it only parses
    new Script(STRICT + source, { filename: 'script' })
    return null
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    return `${placeIn(error.stack ?? '', source)}${error.message}`
  }
}

/** V8 begins the stack with `script:LINE`, the line itself, and `^` below the column. */
function placeIn(stack: string, source: string): string {
  const [place = '', , mark = ''] = stack.split('\n')
  const line = Number(/^script:(\d+)$/.exec(place)?.[1] ?? 0)
  if (line === 0) return ''
  const marked = mark.indexOf('^') - (line === 1 ? STRICT.length : 0)
  // There is no marker for an unexpected end of input.
  const at = marked < 0 ? (source.split('\n')[line - 1] ?? '').length : marked
  return `line ${line}, column ${at + 1}: `
}
