import { z } from 'zod'
import { bodyOptions } from '../../shared/plugins/body-options.ts'
import { declarePlugin } from '../../shared/plugins/declare.ts'
import { syntaxFault } from './check-syntax.ts'

/** Length of a script. @limit Other plugins */
const SCRIPT_CHARS_MAX = 64 * 1_024

const scriptSchema = z.strictObject({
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
  ...bodyOptions,
})

export const declaration = declarePlugin({
  name: 'script',
  summary: 'Runs your JavaScript on requests and responses.',
  example: {
    source: [
      'function requestHead(request) {',
      '  const text = `${request.method} ${request.path}`',
      "  request.headers.set('X-Signature', hmac('sha256', secret('signing'), text))",
      '}',
    ].join('\n'),
  },
  options: scriptSchema,
})
