import { z } from 'zod'
import { hostSchema, labelsSchema } from '../schemas/common.ts'

/** Labels and hosts in the scope of one token. Nodes forward them in a header of each call. */
const TOKEN_SCOPE_BYTES_MAX = 8 * 1_024

/** A path that all servers interpret the same way: no escapes, parameters, dot segments or double slashes. */
const PLAIN_PATH = /^(\/(?!\.{1,2}(\/|$))[\p{L}\p{M}\p{N}._~!$&'()+=:@-]+)*\/?$/u

/** A host as in `hosts` of an API, optionally with a path prefix. */
const servedPathSchema = z.string().refine((text) => {
  const { host, path } = splitPlace(text)
  return hostSchema.safeParse(host).success && PLAIN_PATH.test(path)
}, 'must be a host as in `hosts` of an API, optionally with a plain path, such as example.com/shop/: no scheme, port or escapes')

/** The definitions that a token may read or write. */
export const tokenScopeSchema = z
  .strictObject({
    labels: labelsSchema
      .refine((labels) => Object.keys(labels).length > 0, 'must specify a label')
      .describe(
        'editor: it writes, sees and prunes only definitions with these labels. viewer: it sees only those.',
      ),
    hosts: z
      .array(servedPathSchema)
      .min(1)
      .optional()
      .describe(
        'editor: the only hosts, or paths on them, that its APIs, Streams and Certificates are for: `example.com`, ' +
          '`*.example.com`, `example.com/shop/`. Omitted: any.',
      ),
  })
  .refine(
    (scope) => Buffer.byteLength(JSON.stringify(scope)) <= TOKEN_SCOPE_BYTES_MAX,
    `is too long: at most ${TOKEN_SCOPE_BYTES_MAX} bytes (TOKEN_SCOPE_BYTES_MAX)`,
  )

export type TokenScope = z.infer<typeof tokenScopeSchema>

/** Whether a definition has all labels of a scope. */
export function isInScope(
  { labels: wanted }: Pick<TokenScope, 'labels'>,
  { labels = {} }: { readonly labels?: Readonly<Record<string, string>> },
): boolean {
  return Object.entries(wanted).every(
    ([key, value]) => Object.hasOwn(labels, key) && labels[key] === value,
  )
}

/** Formats the labels of a scope: `team=a`. */
export function labelsText({ labels }: Pick<TokenScope, 'labels'>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(', ')
}

/** Splits an entry of `hosts` at its first slash. */
export function splitPlace(text: string): { readonly host: string; readonly path: string } {
  const at = text.indexOf('/')
  return at === -1 ? { host: text, path: '/' } : { host: text.slice(0, at), path: text.slice(at) }
}
