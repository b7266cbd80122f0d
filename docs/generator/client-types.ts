// Generates the methods of `raftway/client`. They are plain types, so a program needs neither zod nor the declarations of plugins.
import { repetitionOf } from '#shared/api/contract.ts'
import { ADMIN_CALLS, type AdminCall, type ApiSchema } from './admin-calls.ts'
import { braces, comment, formatMember, pascalCase, Types } from './schema-types.ts'

const HEAD = '// Generated from the contracts of the admin API.\n'
const PARTS = { path: 'params', query: 'query', header: 'headers' } as const

/** Returns the files of sdk/client/generated, by name. */
export function clientFiles(): ReadonlyMap<string, string> {
  // `watch` is written by hand.
  const calls = ADMIN_CALLS.filter(
    ({ contract }) => !contract.isForConsole && contract.id !== 'watch',
  )
  const types = new Types((schema, usual, name) =>
    name.endsWith('Plugins') && schema.properties ? `${usual()} & Partial<CustomPlugins>` : null,
  )
  const methods = calls.map((call) => formatMethod(call, types))
  const routes = calls.map(({ contract, response }) => {
    const how = 'application/json' in response ? 'send' : 'open'
    return `  ${contract.id}: ['${contract.route}', '${repetitionOf(contract)}', '${how}'],\n`
  })
  const declarations = [
    "import type { CallOptions, CustomPlugins } from '../call-types.ts'",
    `/** The calls of the admin API, by operation id. */\nexport interface Calls ${braces(methods)}`,
    ...types.declarations,
  ]
  const about =
    '/** For each call: its route, what happens if it arrives twice, and the method of the transport. */'
  return new Map([
    ['routes.ts', `${HEAD}\n${about}\nexport const ROUTES = {\n${routes.join('')}} as const\n`],
    ['types.ts', `${HEAD}${declarations.join('\n\n')}\n`],
  ])
}

function formatMethod(call: AdminCall, types: Types): string {
  const { contract, parameters = [], requestBody, response } = call
  // The client keeps no cache, so it has no use for 304.
  const used = parameters.filter(
    (each) => each.in !== 'header' || !contract.route.startsWith('GET'),
  )
  const parts = [...Map.groupBy(used, (each) => PARTS[each.in])].map(([part, list]) => {
    const fields = list.map(({ name, schema, description }) => [name, { ...schema, description }])
    const required = list.filter((each) => each.required).map(({ name }) => name)
    const schema: ApiSchema = { type: 'object', properties: Object.fromEntries(fields), required }
    return { part, schema, isRequired: required.length > 0 }
  })
  const body = requestBody?.content['application/json']?.schema
  const all = body
    ? [...parts, { part: 'body', schema: body, isRequired: requestBody.required }]
    : parts
  const members = all.map(({ part, schema, isRequired }) =>
    formatMember(part, types.format(schema, pascalCase(`${contract.id} ${part}`)), isRequired),
  )
  const mark = all.some(({ isRequired }) => isRequired) ? '' : '?'
  const input = members.length === 0 ? 'CallOptions' : `CallOptions & ${braces(members)}`
  const json = response['application/json']?.schema
  const result = json ? types.format(json, pascalCase(contract.id)) : 'AsyncIterable<Uint8Array>'
  const about = comment(`${contract.summary}. \`${contract.route}\`. ${call.description}`)
  return `${about}${contract.id}(input${mark}: ${input}): Promise<${result}>`
}
