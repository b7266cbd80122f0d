import { isEditable } from '../../parts/editable.ts'
import type { ComputedValue, Edits, RouteDraft } from '../draft.ts'
import type { Fields } from '../read/fields.ts'
import { translateToTemplates, type Alternatives } from '../read/lua.ts'
import { translateToScript } from '../read/lua-script.ts'
import { missingIn } from '../read/placeholders.ts'
import type { PluginReader, PluginSite } from '../plugin-reader.ts'

const STEPS = ['remove', 'rename', 'replace', 'add', 'append'] as const
const NO_NAMES: ReadonlySet<string> = new Set()

type Steps = Readonly<Record<(typeof STEPS)[number], Fields>>

/** `request-transformer`: headers, the query, the path and the method of requests. */
export const readRequestTransformer: PluginReader = (config, draft, site) => {
  const { extras, place, pathNames, remarks } = site
  const steps = readSteps(config)
  const lose = (text: string): void => remarks.lost(place, text)
  const host = pairsIn(steps.replace, 'headers').find(([name]) => name.toLowerCase() === 'host')
  if (host !== undefined && /^[\w.-]+(:\d+)?$/.test(host[1])) draft.hostHeader = host[1]
  else if (host !== undefined) lose(`the value of Host: ${host[1]}`)
  const compute: EditContext['compute'] = (target, values) => {
    const [ifPresent, ifAbsent] = values.map((text) =>
      text === undefined
        ? undefined
        : translateToScript(text, (value) => extras.add('Secret', 'header-value', { value })),
    )
    if (ifPresent === null || ifAbsent === null) return false
    draft.computed.push({ ...target, ifPresent, ifAbsent })
    return true
  }
  editHeaders(steps, draft.request, { pathNames, lose, compute, variable: headerVariable })
  const parameter = (name: string): string => `{{query.${name}}}`
  const query = { field: 'querystring', pathNames, lose, compute, variable: parameter } as const
  edit(steps, draft.query, query)
  if (pairsIn(steps.append, 'querystring').length > 0) lose('additional values of parameters')
  const uri = steps.replace.text('uri')
  if (uri !== undefined) draft.uri = { text: uri, place }
  reportBodies(steps, 'body', draft, site)
  draft.method = config.text('http_method')?.toUpperCase() ?? draft.method
  config.ignore('dots_in_keys')
}

/** `response-transformer`: headers of responses. */
export const readResponseTransformer: PluginReader = (config, draft, site) => {
  const { place, remarks } = site
  const steps = readSteps(config)
  const lose = (text: string): void => remarks.lost(place, text)
  editHeaders(steps, draft.response, {
    pathNames: NO_NAMES,
    lose,
    compute: () => false,
    variable: null,
  })
  reportBodies(steps, 'json', draft, site)
}

/** Dropping an added field is harmless. Removed, renamed and replaced fields may have been hidden on purpose, so the route is closed. */
function reportBodies(
  steps: Steps,
  field: string,
  draft: RouteDraft,
  { place, plugin, remarks }: PluginSite,
): void {
  const used = STEPS.filter((step) => steps[step].texts(field).length > 0)
  const names = ['headers', 'querystring'].flatMap((each) => steps.remove.texts(each))
  const isUnknown =
    names.some((name) => missingIn(name).length > 0) ||
    STEPS.some((step) => steps[step].unknown.length > 0)
  if (isUnknown || used.some((step) => step !== 'add' && step !== 'append')) {
    remarks.lost(
      place,
      'the data that it removes or replaces would be forwarded; the paths respond with 503 until you write a `transform` or `script`',
    )
    draft.closedBy ??= `a part of the plugin ${plugin.name}`
  } else if (used.length > 0) {
    remarks.lost(place, 'fields are not added to bodies: write a `transform` or `script`')
  }
}

/** Matches a function that only removes a blank header, as Supabase has one. */
const REMOVES_BLANK =
  /^local (\w+) = kong\.request\.get_header\("([\w-]+)"\) if \1 == nil or \1 == ""(?: or \1:find\("\^%s\*\$"\))? then kong\.service\.request\.clear_header\("\2"\) end$/

/** `post-function`. Any other Lua may have restricted access. */
export const readPostFunction: PluginReader = (config, draft, { place, remarks }) => {
  for (const source of config.texts('access')) {
    const plain = source
      .replaceAll(/^\s*--(?!\[).*$/gm, '')
      .replaceAll(/\s+/g, ' ')
      .trim()
    const [, , name] = REMOVES_BLANK.exec(plain) ?? []
    if (name === undefined) {
      remarks.lost(
        place,
        'post-function has no counterpart, and may have refused requests: the paths respond with 503 until you decide',
      )
      draft.closedBy ??= 'the plugin post-function'
    } else draft.blank.push(name)
  }
}

/** `correlation-id`: an id that the client may have sent. */
export const readCorrelationId: PluginReader = (config, draft) => {
  const name = config.text('header_name') ?? 'Kong-Request-ID'
  config.ignore('generator')
  draft.request.default[name] = '{{request.id}}'
  if (config.flag('echo_downstream') !== true) return
  draft.response.set[name] = headerVariable(name)
  draft.response.default[name] = '{{request.id}}'
}

function readSteps(config: Fields): Steps {
  const group = (step: string): Fields => config.group(step).ignore('json_types')
  return {
    remove: group('remove'),
    rename: group('rename'),
    replace: group('replace'),
    add: group('add'),
    append: group('append'),
  }
}

type EditContext = {
  readonly pathNames: ReadonlySet<string>
  readonly lose: (text: string) => void
  /** Computes a value in a script, from the Lua of `replace` and `add`. Returns false if that is not possible either. */
  readonly compute: (
    target: Pick<ComputedValue, 'field' | 'name'>,
    values: readonly (string | undefined)[],
  ) => boolean
  /** Returns the template for what the client sent. Null: these are edits of a response, which templates cannot read. */
  readonly variable: ((name: string) => string) | null
}

function editHeaders(steps: Steps, edits: Edits, editing: EditContext): void {
  const { pathNames, lose } = editing
  edit(steps, edits, { ...editing, field: 'headers' })
  for (const [name, value] of pairsIn(steps.append, 'headers')) {
    const values = translateToTemplates(value, pathNames)
    const before = edits.add[name]
    if (!isEditable(name) || values?.length !== 1) lose(`the header ${name}: ${value}`)
    else edits.add[name] = before === undefined ? values[0] : `${before}, ${values[0]}`
  }
}

/** Kong removes, renames, replaces and adds in this order. So do our edits. */
function edit(steps: Steps, edits: Edits, given: EditContext & Pick<ComputedValue, 'field'>): void {
  const { field, pathNames, lose, variable } = given
  const isKnown = (name: string): boolean => field !== 'headers' || isEditable(name)
  const idOf = (name: string): string => (field === 'headers' ? name.toLowerCase() : name)
  const removed = steps.remove.texts(field).filter(isKnown)
  for (const name of removed) edits.remove.add(name)
  const isRemoved = (name: string): boolean => removed.some((each) => idOf(each) === idOf(name))
  for (const [from, to] of pairsIn(steps.rename, field)) {
    if (isKnown(from)) edits.remove.add(from)
    if (variable === null || !isKnown(from) || !isKnown(to)) lose(`the new name ${to} of ${from}`)
    else if (!isRemoved(from)) edits.set[to] = variable(from)
    // If the old name is absent, the client's value for the new name is kept.
    if (variable !== null && isKnown(to) && !isRemoved(to)) edits.default[to] = variable(to)
  }
  const [replaced, added] = [pairsIn(steps.replace, field), pairsIn(steps.add, field)]
  const names = new Map([...added, ...replaced].map(([name]) => [idOf(name), name]))
  for (const [id, name] of names) {
    if (!isKnown(name)) {
      if (id !== 'host') lose(`the header ${name}, which only the gateway sets here`)
      continue
    }
    // Of several values, the last one replaces, and the first one is added.
    const replace = replaced.findLast(([each]) => idOf(each) === id)?.[1]
    const add = added.find(([each]) => idOf(each) === id)?.[1]
    const [ofReplace, ofAdd] = [replace, add].map((value) =>
      value === undefined ? undefined : translateToTemplates(value, pathNames),
    )
    const own = variable?.(name) ?? null
    const isRead = ofReplace !== null && ofAdd !== null
    if (isRead && put(edits, name, { replace: ofReplace, add: ofAdd, own })) continue
    const isRenamed = pairsIn(steps.rename, field)
      .flat()
      .some((each) => idOf(each) === id)
    if (!isRenamed && given.compute({ field, name }, [isRemoved(name) ? add : replace, add])) {
      for (const each of removed) if (idOf(each) === id) edits.remove.delete(each)
      continue
    }
    // The value may contain a token.
    lose(`the value of ${name} has no counterpart: see the plugin script`)
    // Kong overwrote it, so the target may trust it.
    if (replace !== undefined) edits.remove.add(name)
  }
}

/** Returns false if there are more alternatives than edits can express. */
function put(
  edits: Edits,
  name: string,
  given: {
    readonly replace: Alternatives | undefined
    readonly add: Alternatives | undefined
    /** The template for what the client sent. */
    readonly own: string | null
  },
): boolean {
  // The client's value is left in place, and stays absent if it was not sent.
  const replace = given.replace?.[0] === given.own ? undefined : given.replace
  const add = given.add?.filter((value) => value !== given.own)
  if (replace !== undefined && replace.join('\n') === add?.join('\n')) {
    const [first, second, third] = replace
    if (third !== undefined) return false
    edits.set[name] = first
    if (second !== undefined) edits.default[name] = second
    return true
  }
  if ((replace?.length ?? 0) > 1 || (add?.length ?? 0) > 1) return false
  if (replace !== undefined) edits.replace[name] = replace[0]
  if (add?.[0] !== undefined) edits.default[name] ??= add[0]
  return true
}

function headerVariable(name: string): string {
  return `{{header.${name.toLowerCase()}}}`
}

/** Splits texts such as `X-Region:eu`. A name alone has an empty value. */
function pairsIn(fields: Fields, name: string): readonly (readonly [string, string])[] {
  return fields.texts(name).flatMap((text) => {
    const at = text.indexOf(':')
    const key = (at < 0 ? text : text.slice(0, at)).trim()
    return key === '' ? [] : [[key, at < 0 ? '' : text.slice(at + 1).trim()] as const]
  })
}
