import { z } from 'zod'
import { findXmlError } from '../text/xml-fault.ts'
import type { ErrorCode } from '../base/errors.ts'
import { ERROR_VARIABLES, errorTemplateFault } from '../text/error-template.ts'
import { ACCESS_ERRORS } from '../base/traffic-errors.ts'
import { TRAFFIC_MESSAGES } from '../base/traffic-messages.ts'
import { headerNameSchema } from '../schemas/key-source.ts'

/** Length of an error template. @limit Routing */
const ERROR_TEMPLATE_CHARS_MAX = 64 * 1_024
const ERROR_DATA_CHARS_MAX = 4_096
const ERROR_DATA_MAX = 100

/** Codes of the errors that gateways send. */
const CODES = [
  ...new Set(
    Object.keys({ ...TRAFFIC_MESSAGES, ...ACCESS_ERRORS }).map((name) => name.split('.', 1)[0]),
  ),
] as readonly ErrorCode[] // Names of messages begin with their code.

/** Headers that describe the body or the connection. */
const OWN_HEADERS =
  /^(?:content-(?:length|type|encoding)|transfer-encoding|connection|keep-alive|upgrade|trailer|te|date)$/i

const codeSchema = z.enum(CODES)
const templateSchema = z.string().max(ERROR_TEMPLATE_CHARS_MAX)

/** How an API changes the errors that the gateway sends to its clients. */
export const apiErrorsSchema = z
  .strictObject({
    format: z
      .enum(['json', 'xml', 'csv', 'html'])
      .optional()
      .describe(
        'Every error has this format. Omitted: the client chooses, and the default is JSON.',
      ),
    headers: z
      .record(
        headerNameSchema.refine((name) => !OWN_HEADERS.test(name), 'is set only by the gateway'),
        z
          .string()
          .max(ERROR_DATA_CHARS_MAX)
          .regex(/^[\x20-\x7e]+$/, 'must be plain ASCII'),
      )
      .refine((headers) => Object.keys(headers).length <= ERROR_DATA_MAX, {
        message: `at most ${ERROR_DATA_MAX} headers (ERROR_DATA_MAX)`,
      })
      .optional()
      .describe(
        'Headers added to errors that do not already have them: {"Access-Control-Allow-Origin": "*"}.',
      ),
    templates: z
      .strictObject({
        json: templateSchema.optional(),
        xml: templateSchema.optional(),
        csv: templateSchema.optional(),
        html: templateSchema.optional(),
      })
      .optional()
      .describe(
        'Error bodies by format. They may contain {{code}}, {{message}}, {{status}}, {{request_id}}, {{base_url}}, ' +
          '{{https_url}}, {{signup_url}}, {{contact_url}} and the variables of `data`. Values are escaped for the format, ' +
          'and quoted in JSON and CSV if they are not in quotation marks (except for the status in JSON). Unknown variables are left unchanged.',
      ),
    data: z
      .record(
        z.string().regex(/^[A-Za-z][A-Za-z0-9_.-]{0,63}$/, 'must be a name such as contact_url'),
        z.string().max(ERROR_DATA_CHARS_MAX),
      )
      .refine((data) => Object.keys(data).length <= ERROR_DATA_MAX, {
        message: `at most ${ERROR_DATA_MAX} members (ERROR_DATA_MAX)`,
      })
      .optional()
      .describe(
        'Your own variables, and values for signup_url and contact_url. A value may contain variables. `cache_control` ' +
          'sets the Cache-Control of errors.',
      ),
    statuses: z
      .partialRecord(codeSchema, z.int().min(400).max(599))
      .optional()
      .describe('Replace the status of a code: {"API_KEY_MISSING": 403}.'),
    codes: z
      .partialRecord(codeSchema, z.string().regex(/^[A-Za-z0-9_.-]{1,64}$/, 'must be a word'))
      .optional()
      .describe(
        'Rename a code for clients: {"API_KEY_MISSING": "NO_KEY"}. Access records keep the original code.',
      ),
    messages: z
      .partialRecord(codeSchema, z.string().min(1).max(ERROR_DATA_CHARS_MAX))
      .optional()
      .describe('Replace the message of a code. It may contain {{variables}}.'),
    pages: z
      .partialRecord(codeSchema, templateSchema)
      .optional()
      .describe('HTML pages by code. They replace `templates.html`.'),
  })
  .superRefine((errors, context) => {
    const variables = new Set([...ERROR_VARIABLES, ...Object.keys(errors.data ?? {})])
    const lists = [
      ['data', errors.data, 'text'],
      ['messages', errors.messages, 'text'],
      ['pages', errors.pages, 'html'],
    ] as const
    const check = (
      path: readonly string[],
      text: string | undefined,
      escaping: Parameters<typeof errorTemplateFault>[1],
    ): void => {
      const fault =
        text === undefined ? null : errorTemplateFault(text, escaping, variables, findXmlError)
      if (fault !== null) context.addIssue({ code: 'custom', path: [...path], message: fault })
    }
    for (const format of ['json', 'xml', 'csv', 'html'] as const) {
      check(['templates', format], errors.templates?.[format], format)
    }
    for (const [list, texts, escaping] of lists) {
      for (const [name, text] of Object.entries(texts ?? {})) check([list, name], text, escaping)
    }
  })

export type ApiErrors = z.infer<typeof apiErrorsSchema>
