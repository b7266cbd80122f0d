import { describeError } from '#shared/base/errors.ts'
import { parseText } from '../openapi/document.ts'
import { ImportFault, type ImportInput } from '../source.ts'
import { Field } from './field.ts'
import type { Session } from './callers/keys.ts'
import type { Remarks } from '../parts/remarks.ts'

/** The contents of the input files. */
export type TykFiles = {
  /** Definitions, classic or in OpenAPI form. */
  readonly definitions: readonly Field[]
  /** Null: no file has policies. */
  readonly policies: readonly (readonly [id: string, field: Field])[] | null
  readonly sessions: readonly Session[]
  /** Clients of Tyk's OAuth server. */
  readonly clients: readonly Field[]
  /** `tyk.conf`. Null: it is not there. */
  readonly conf: Field | null
}

/** Classifies files by their content. */
export function readFiles({ files, isFolder, env }: ImportInput, remarks: Remarks): TykFiles {
  const names = new Set(files.map(({ name }) => name))
  const definitions: Field[] = []
  const policies: [string, Field][] = []
  const sessions: Session[] = []
  const clients: Field[] = []
  let conf: Field | null = null
  let hasPolicies = false
  for (const { name, text } of files) {
    // Tyk writes some definitions twice. The OpenAPI form is more complete.
    if (names.has(name.replace(/(?:\.json)?$/, '-oas.json'))) continue
    const isYaml = /\.ya?ml$/i.test(name)
    // A folder may also have YAML for other programs, such as Compose or Helm.
    if (isFolder === true && isYaml && !text.includes('x-tyk-api-gateway')) continue
    // A body template is not JSON, regardless of its name.
    if (isFolder === true && !isYaml && text.includes('{{') && !TYK_WORDS.test(text)) continue
    const value = (isYaml ? parseText : parsed)(name, filledIn(text, env))
    const field = new Field(value, isFolder === true ? name : '')
    const kind = classifyFile(name, field)
    if (kind === 'conf') conf = field
    if (kind === 'definitions') definitions.push(...definitionsIn(field))
    if (kind === 'policies') {
      hasPolicies = true
      policies.push(...policiesIn(field))
    }
    if (kind === 'clients') clients.push(...clientsIn(field))
    if (kind === 'keys')
      sessions.push(...field.members.map(([key, session]) => ({ key, field: session })))
    if (kind === null)
      remarks.note(`${name} is left out: it contains no Tyk definition, policy or key`)
  }
  if (definitions.length + policies.length + sessions.length === 0) {
    throw new ImportFault(files[0]?.name ?? '', 'contains no Tyk definition, policy or key')
  }
  return { definitions, policies: hasPolicies ? policies : null, sessions, clients, conf }
}

const TYK_WORDS = /"(?:listen_path|listenPath|access_rights|apply_policies|listen_port)"/

function parsed(name: string, text: string): unknown {
  try {
    return JSON.parse(firstValue(text.replace(/^\uFEFF/, '')))
  } catch (error) {
    const [, missing] = /\$\{([A-Za-z_]\w*)\}/.exec(text) ?? []
    const cure =
      missing === undefined
        ? ''
        : `. Set the environment variable ${missing}, and add --env ${missing}`
    throw new ImportFault(name, `is not valid JSON: ${describeError(error)}${cure}`)
  }
}

/** Tyk decodes the first JSON value of a file, and ignores the rest. */
function firstValue(text: string): string {
  let depth = 0
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]+|\\.)*"?|[[\]{}]/g)) {
    if (token === '{' || token === '[') depth++
    if ((token === '}' || token === ']') && --depth === 0) return text.slice(0, index + 1)
  }
  return text
}

/** Teams fill in `${HOST}` when they deploy; Tyk itself reads `env://HOST`. */
function filledIn(text: string, env: ImportInput['env']): string {
  const written = (value: string): string => JSON.stringify(value).slice(1, -1)
  return text
    .replaceAll(/\$\{([A-Za-z_]\w*)\}/g, (whole, name: string) => {
      const value = env[name]
      return value === undefined ? whole : written(value)
    })
    .replaceAll(
      /"env:\/\/([^"]+)"|(?<=: )'?env:\/\/(\w+)'?$/gm,
      (whole, inJson?: string, inYaml?: string) => {
        const value = env[inJson ?? inYaml ?? '']
        return value === undefined ? whole : `"${written(value)}"`
      },
    )
}

/** Members that do nothing here, so their variables are not needed. */
const UNFILLED = new Set(['config_data', 'slug', 'event_handlers', 'uptime_tests'])

/** Finds variables that are not set. */
export function missingVariables(field: Field): readonly (readonly [name: string, at: Field])[] {
  const [, name] = /(?:\$\{|^env:\/\/)([A-Za-z_]\w*)/.exec(field.text) ?? []
  if (name !== undefined) return [[name, field]]
  const members = field.members.flatMap(([name, each]) => (UNFILLED.has(name) ? [] : each))
  return [...field.items, ...members].flatMap(missingVariables)
}

function classifyFile(
  name: string,
  field: Field,
): 'conf' | 'definitions' | 'policies' | 'keys' | 'clients' | null {
  if (/(?:^|\/)tyk[^/]*\.conf$/.test(name)) return 'conf'
  if (definitionsIn(field).length > 0) return 'definitions'
  if (clientsIn(field).length > 0) return 'clients'
  if (/(?:^|\/)polic(?:y|ies)[^/]*(?:\/|\.json$)/.test(name)) return 'policies'
  const [first] = Array.isArray(field.value) ? field.items : field.members.map(([, each]) => each)
  if (first === undefined) return /keys[^/]*\.json$/.test(name) ? 'keys' : null
  const isSession = ['apply_policies', 'expires', 'is_inactive', 'last_updated'].some(
    (member) => first.at(member).value !== undefined,
  )
  if (/keys[^/]*\.json$/.test(name) || (isSession && !Array.isArray(field.value))) return 'keys'
  return first.at('access_rights').value === undefined ? null : 'policies'
}

/** The gateway lists clients in an array, and the Dashboard in `apps`. */
function clientsIn(field: Field): readonly Field[] {
  return [...field.items, ...field.at('apps').items].filter((each) => !each.at('client_id').isEmpty)
}

/** A file has one definition, or a list as `GET /tyk/apis` sends it. */
function definitionsIn(field: Field): readonly Field[] {
  const all = Array.isArray(field.value) ? field.items : [field, ...field.at('apis').items]
  return all.flatMap((each) => {
    const inside = each.at('api_definition')
    const definition = inside.members.length > 0 ? inside : each
    const isOne = !definition.at('x-tyk-api-gateway').isEmpty || !definition.at('proxy').isEmpty
    return isOne ? definition : []
  })
}

/** An object by id, or a list. */
function policiesIn(field: Field): readonly [string, Field][] {
  if (!Array.isArray(field.value)) {
    // A file can also hold a single policy.
    const isOne = field.at('access_rights').value !== undefined
    return isOne
      ? [[idIn(field, ''), field]]
      : field.members.map(([id, each]) => [idIn(each, id), each])
  }
  return field.items.map((each) => [idIn(each, ''), each])
}

function idIn(policy: Field, key: string): string {
  return key || policy.at('id').text || policy.at('_id').text
}
