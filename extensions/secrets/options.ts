import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { z } from 'zod'
import { nameSchema, remoteUrlSchema } from '#shared/schemas/common.ts'
import { check } from '#shared/definitions/issues.ts'
import { describeFileError, type Issue } from '#shared/base/errors.ts'
import { Invalid, type OptionTable } from '#shared/process/options.ts'
import { splitText } from '#shared/documents/split-text.ts'

const text = z.string().min(1).max(1_024)
const patterns = z
  .array(text.regex(/^[^*]*\*?$/, 'may have "*" only at its end'))
  .max(1_000)
  .optional()

/** Relative paths start at the folder of the file. */
function settingsSchema(folder: string) {
  const path = text.transform((given) => resolve(folder, given))
  const login = z
    .strictObject({
      tokenFile: path.optional(),
      appRole: z
        .strictObject({ roleId: text, secretIdFile: path, mount: text.default('approle') })
        .optional(),
      kubernetes: z
        .strictObject({
          role: text,
          tokenFile: path.default('/var/run/secrets/kubernetes.io/serviceaccount/token'),
          mount: text.default('kubernetes'),
        })
        .optional(),
    })
    .refine(
      (given) => Object.keys(given).length === 1,
      'must have exactly one of tokenFile, appRole and kubernetes',
    )
  const vault = z.strictObject({
    url: remoteUrlSchema,
    mount: text.default('secret'),
    namespace: text.optional(),
    caFile: path.optional(),
    login,
  })
  const rule = z.strictObject({
    team: nameSchema.optional(),
    vault: patterns,
    files: patterns,
    env: patterns,
  })
  return z.strictObject({
    vault: z
      .record(
        z.string().regex(/^[\w.-]+$/, 'must have only letters, digits, "_", "." and "-"'),
        vault,
      )
      .default({}),
    folder: path.optional(),
    allow: z.array(rule).min(1).max(1_000),
  })
}

/** The contents of the file of `--secret-stores`. */
export type Stores = z.infer<ReturnType<typeof settingsSchema>>

/** One Vault or OpenBao server. */
export type VaultOptions = Stores['vault'][string]

/** The options that secret stores add to `raftway server start`. */
export const SECRET_STORE_OPTIONS = {
  stores: {
    flag: 'secret-stores',
    type: 'text',
    parse: readStores,
    description:
      'YAML file with the Vault servers, files and variables that `from` may refer to; use the same on all nodes',
  },
  refreshMs: {
    flag: 'secret-refresh',
    needs: 'secret-stores',
    type: 'duration',
    default: '30s',
    min: '100ms',
    max: '1d',
    description: 'how often the nodes read them again',
  },
} as const satisfies OptionTable

function readStores(file: string): Stores | Invalid {
  let split: ReturnType<typeof splitText>
  try {
    split = splitText({ file, text: readFileSync(file, 'utf8') })
  } catch (error) {
    return new Invalid(`cannot read ${file}: ${describeFileError(error)}`)
  }
  const [first] = split.candidates
  const checked = check(settingsSchema(dirname(resolve(file))), first?.value ?? {})
  const issues =
    split.issues.length > 0
      ? split.issues
      : checked.ok
        ? referenceIssues(checked.value)
        : checked.issues
  if (checked.ok && issues.length === 0) return checked.value
  return new Invalid(
    `${file}: ${issues.map(({ path, message }) => `${path} ${message}`.trim()).join('; ')}`,
  )
}

function referenceIssues({ allow, folder, vault }: Stores): readonly Issue[] {
  return allow.flatMap((rule, at) => [
    ...(rule.files !== undefined && folder === undefined
      ? [{ path: `allow.${at}.files`, message: 'needs `folder`, which contains the files' }]
      : []),
    ...(rule.vault ?? []).flatMap((pattern, place) => {
      if (
        pattern === '*' ||
        (pattern.includes('/') && Object.hasOwn(vault, pattern.split('/', 1)[0] ?? ''))
      )
        return []
      return [
        {
          path: `allow.${at}.vault.${place}`,
          message: 'must be STORE/PATH, with a store that `vault` lists',
        },
      ]
    }),
  ])
}

declare module '#control-plane/options.ts' {
  interface NodeOptionTables {
    secrets: typeof SECRET_STORE_OPTIONS
  }
}
