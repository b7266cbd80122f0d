import { z } from 'zod'
import { EDITED_HEADERS_MAX, isEditable } from 'raftway/http'
import { headerNameSchema } from 'raftway/schemas'
import { isHidden, ROOT_NAME } from './names.ts'

/** Names in `index`, and in `extensions`, of `files`. @limit Other plugins */
const INDEX_FILES_MAX = 8

const indexSchema = z
  .string()
  .max(255)
  .regex(/^[^./\\\0][^/\\\0]*$/, 'must be a file name without a leading dot, such as index.html')

/** The options of the plugin. */
export const schema = z
  .strictObject({
    root: z
      .string()
      .max(63)
      .regex(ROOT_NAME, 'must be a name, not a path: start gateways with --files NAME=DIR')
      .describe('The name of a folder, as in `gateway start --files NAME=DIR`.'),
    index: z
      .union([indexSchema, z.array(indexSchema).max(INDEX_FILES_MAX)])
      .optional()
      .describe(
        'The file to serve for a folder, or a list of files to try in order. Default index.html. With an empty list, folders count as missing.',
      ),
    extensions: z
      .array(
        z.string().max(32).regex(/^\w+$/, 'must be an extension without its dot, such as html'),
      )
      .max(INDEX_FILES_MAX)
      .optional()
      .describe('Extensions to try if no file matches: with [html], /about serves about.html.'),
    fallback: z
      .string()
      .max(1_024)
      .refine((path) => /^[^\\\0]*[^/\\\0]$/.test(path) && !isHidden(`/${path}`), {
        message:
          'must be the path of a file below the root that is not hidden, such as /index.html',
      })
      .optional()
      .describe(
        'The file to serve, with status 200, if no file matches: /index.html for a single-page application.',
      ),
    fallthrough: z
      .boolean()
      .optional()
      .describe(
        'Forward a request to the upstream if no file matches, or if its method is not GET or HEAD. Default false.',
      ),
    headers: z
      .record(
        headerNameSchema.refine(isEditable, 'is a header that only the gateway sets'),
        z
          .string()
          .max(8_192)
          .regex(/^\P{Cc}*$/u, 'must be one line of text'),
      )
      .refine(
        (all) => Object.keys(all).length <= EDITED_HEADERS_MAX,
        `at most ${EDITED_HEADERS_MAX} headers (EDITED_HEADERS_MAX)`,
      )
      .optional()
      .describe(
        'Headers for files only, such as Cache-Control. With `fallthrough`, the plugin `headers` would also add them to responses of the upstream.',
      ),
    precompressed: z
      .boolean()
      .optional()
      .describe(
        'Serve FILE.br, FILE.zst or FILE.gz in place of FILE to clients that accept it. Default true.',
      ),
  })
  .refine(({ fallback, fallthrough }) => fallback === undefined || fallthrough !== true, {
    path: ['fallthrough'],
    message: 'cannot be combined with `fallback`: both decide what happens if no file matches',
  })

export type FilesOptions = z.output<typeof schema>

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { root: 'site', fallback: '/index.html' }
