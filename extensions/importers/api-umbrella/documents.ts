import { parse, YAMLError } from 'yaml'
import { SEVERAL_DOCUMENTS } from '#shared/text/yaml-message.ts'
import { z } from 'zod'
import { check } from '#shared/definitions/issues.ts'
import { describeError } from '#shared/base/errors.ts'
import { ImportFault, type ImportInput } from '../source.ts'
import { settingsSchema, type Settings } from './settings.ts'

const textSchema = z.string().nullish()
const portSchema = z.union([z.int(), z.string().regex(/^\d+$/)]).nullish()

const urlMatchSchema = z.looseObject({
  frontend_prefix: z.string().startsWith('/'),
  backend_prefix: textSchema,
  exact_match: z.boolean().nullish(),
})

const ruleSchema = z.looseObject({
  http_method: textSchema,
  regex: textSchema,
  settings: settingsSchema.nullish(),
})

const rewriteSchema = z.looseObject({
  matcher_type: textSchema,
  http_method: textSchema,
  frontend_matcher: z.string(),
  backend_replacement: z.string(),
})

const backendSchema = z.looseObject({
  name: textSchema,
  created_order: z.number().nullish(),
  sort_order: z.number().nullish(),
  deleted_at: textSchema,
  backend_protocol: textSchema,
  frontend_host: textSchema,
  backend_host: textSchema,
  balance_algorithm: textSchema,
  servers: z.array(z.looseObject({ host: z.string().min(1), port: portSchema })).nullish(),
  url_matches: z.array(urlMatchSchema).nullish(),
  settings: settingsSchema.nullish(),
  sub_settings: z.array(ruleSchema).nullish(),
  rewrites: z.array(rewriteSchema).nullish(),
})

const websiteSchema = z.looseObject({
  frontend_host: textSchema,
  deleted_at: textSchema,
  backend_protocol: textSchema,
  server_host: z.string().min(1),
  server_port: portSchema,
})

/** The admin API wraps lists, and the configuration file does not. */
function listSchema<T extends z.ZodType>(schema: T) {
  return z.union([z.array(schema), z.looseObject({ data: z.array(schema) })]).nullish()
}

const memberSchema = z.record(z.string(), z.unknown())

/** `export.json`, or `api-umbrella.yml`. */
const documentSchema = z.looseObject({
  apis: listSchema(backendSchema),
  website_backends: listSchema(websiteSchema),
  users: listSchema(memberSchema),
  default_api_backend_settings: settingsSchema.nullish(),
  hosts: z
    .array(
      z.looseObject({
        hostname: z.string(),
        default: z.boolean().nullish(),
        http_strict_transport_security: textSchema,
        ssl_cert: textSchema,
        ssl_cert_key: textSchema,
        rewrites: z.array(z.unknown()).nullish(),
      }),
    )
    .nullish(),
  gatekeeper: z.looseObject({ api_key_methods: z.array(z.string()).nullish() }).nullish(),
  router: z.looseObject({ trusted_proxies: z.array(z.string()).nullish() }).nullish(),
  ban: z
    .looseObject({
      ips: z.array(z.string()).nullish(),
      user_agents: z.array(z.string()).nullish(),
    })
    .nullish(),
  nginx: z
    .looseObject({
      proxy_connect_timeout: z.number().nullish(),
      proxy_read_timeout: z.number().nullish(),
    })
    .nullish(),
})

/** A part of the source config, with its location. */
export type Located<T> = { readonly place: string; readonly value: T }

export type Backend = Readonly<z.infer<typeof backendSchema>>
export type Website = Readonly<z.infer<typeof websiteSchema>>
export type Rewrite = Readonly<z.infer<typeof rewriteSchema>>
type HostOptions = NonNullable<z.infer<typeof documentSchema>['hosts']>[number]
type Document = z.infer<typeof documentSchema>

/** The combined contents of all input files. */
export type Original = {
  readonly backends: readonly Located<Backend>[]
  readonly websites: readonly Located<Website>[]
  readonly users: readonly Located<Readonly<Record<string, unknown>>>[]
  readonly hosts: readonly Located<HostOptions>[]
  /** The last one counts, as the configuration file is read after the defaults. */
  readonly defaults: Settings | null
  readonly options: readonly Located<Document>[]
}

/** Reads the files. Throws ImportFault for the first mistake. */
export function readOriginal({ files }: Pick<ImportInput, 'files'>): Original {
  const options = files.map(({ name, text }) => {
    const place = files.length === 1 ? '' : `${name}#`
    return { place, value: parseDocument(name, text) }
  })
  const all = <T>(
    member: string,
    read: (document: Document) => readonly T[] | { readonly data: readonly T[] } | null | undefined,
  ): readonly Located<T>[] =>
    options.flatMap(({ place, value }) => {
      const list = read(value) ?? []
      const [items, path] = 'data' in list ? [list.data, `${member}.data`] : [list, member]
      return items.map((item, at) => ({ place: `${place}${path}.${at}`, value: item }))
    })
  const last = options.findLast(({ value }) => value.default_api_backend_settings)
  if (options.every(({ value }) => !(value.apis ?? value.website_backends ?? value.users))) {
    const cure = 'has no `apis`, `website_backends` or `users`. Export them from the admin API'
    throw new ImportFault(files[0]?.name ?? '', cure)
  }
  return {
    backends: all('apis', ({ apis }) => apis).filter(isThere),
    websites: all('website_backends', (document) => document.website_backends).filter(isThere),
    users: all('users', ({ users }) => users),
    hosts: all('hosts', ({ hosts }) => hosts),
    defaults: last?.value.default_api_backend_settings ?? null,
    options,
  }
}

function isThere({ value }: Located<{ readonly deleted_at?: string | null | undefined }>): boolean {
  return (value.deleted_at ?? '') === ''
}

function parseDocument(name: string, text: string): Document {
  const checked = check(documentSchema, parsed(name, text))
  if (checked.ok) return checked.value
  const [{ path, message } = { path: '', message: 'cannot be read' }] = checked.issues
  throw new ImportFault(path === '' ? name : `${name}#${path}`, message)
}

function parsed(name: string, text: string): unknown {
  try {
    return text.trimStart().startsWith('{') ? JSON.parse(text) : parse(text)
  } catch (error) {
    if (error instanceof YAMLError && error.code === 'MULTIPLE_DOCS')
      throw new ImportFault(name, SEVERAL_DOCUMENTS)
    throw new ImportFault(name, `is neither JSON nor YAML: ${describeError(error)}`)
  }
}
