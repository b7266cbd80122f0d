import { z } from 'zod'

/** Steps between slashes. None starts with a dot, so a path cannot leave its folder. */
const PATH = /^[\w@+=-][\w.@+=-]*(\/[\w@+=-][\w.@+=-]*)*$/

const pathSchema = z
  .string()
  .max(512)
  .regex(PATH, 'must be a relative path such as shop/token, with no step that starts with "."')
const variableSchema = z
  .string()
  .max(256)
  .regex(/^[A-Za-z_]\w*$/, 'must be the name of an environment variable')
const fieldSchema = z.string().min(1).max(256)

const vaultShape = {
  store: z
    .string()
    .min(1)
    .max(63)
    .describe('The name of a store in `--secret-stores` of the nodes.'),
  path: pathSchema.describe('The path in its KV 2 engine, without the mount and `data/`.'),
}

const hasOneMember = (from: object): boolean => Object.keys(from).length === 1
const ONE_SOURCE = 'must have exactly one of vault, file and env'

/** `from` of a Secret. */
export const secretSourceSchema = z
  .strictObject({
    vault: z
      .strictObject({ ...vaultShape, field: fieldSchema.describe('The field with the value.') })
      .optional()
      .describe('A secret in Vault or OpenBao.'),
    file: pathSchema
      .optional()
      .describe('A file in the folder that `--secret-stores` names. A final newline is removed.'),
    env: variableSchema.optional().describe('An environment variable of the nodes.'),
  })
  .refine(hasOneMember, ONE_SOURCE)

/** `from` of a Certificate. */
export const certificateSourceSchema = z
  .strictObject({
    vault: z
      .strictObject({
        ...vaultShape,
        field: fieldSchema
          .optional()
          .describe('A field with both, as PEM. Omitted: the fields `certificate` and `key`.'),
      })
      .optional()
      .describe('A secret in Vault or OpenBao.'),
    file: pathSchema
      .optional()
      .describe(
        'A PEM file with both, or a folder with tls.crt and tls.key, in the folder that `--secret-stores` names.',
      ),
    env: variableSchema
      .optional()
      .describe('An environment variable of the nodes with both, as PEM.'),
  })
  .refine(hasOneMember, ONE_SOURCE)

/** Where a Secret or a Certificate is read from. */
export type SecretSource = z.infer<typeof certificateSourceSchema>
