// Reads the public entries of the package from the sources: the names in sdk/*.ts, and their declarations.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseSync } from 'rolldown/utils'

const ROOT = join(import.meta.dirname, '../..')

/** A module that plugins import, such as `raftway/plugin`. */
export type Entry = {
  /** Without `raftway/`. */
  readonly name: string
  /** The comment at the top of its file. */
  readonly purpose: string
  /** That comment starts with `@internal`. Neither the reference nor the snapshot has such an entry. */
  readonly isInternal: boolean
  readonly names: readonly PublicName[]
}

/** An export of an entry. */
export type PublicName = {
  readonly name: string
  /** The last comment above it in the entry's file. */
  readonly section: string
  /** Its docstring, without the example and the tag `@limit`. Empty: it has none. */
  readonly description: string
  /** Empty: it has none. */
  readonly example: string
  /** Its declaration without bodies and private members, followed by the types of the same file that it uses and no entry exports. */
  readonly signature: string
}

type Statement = ReturnType<typeof parseSync>['program']['body'][number]
type Span = { readonly start: number; readonly end: number }
type Declaration = { readonly file: string; readonly docstring: string; readonly signature: string }
type Module = {
  readonly text: string
  readonly statements: readonly Statement[]
  readonly comments: readonly Span[]
}

/** Returns the entries in the order of `exports` in package.json. Throws if an entry is missing there, or a declaration cannot be found. */
export function readEntries(): readonly Entry[] {
  const listed = [...read('package.json').matchAll(/"\.\/sdk\/([\w-]+)\.ts"/g)].map(
    ([, name = '']) => name,
  )
  for (const file of readdirSync(join(ROOT, 'sdk'))) {
    if (file.endsWith('.ts') && !listed.includes(file.slice(0, -3)))
      throw new Error(`sdk/${file} is not in "exports" of package.json`)
  }
  const promised = listed.filter((entry) => !read(`sdk/${entry}.ts`).startsWith('// @internal'))
  const isPublic = new Set(promised.flatMap((entry) => listExports(entry).map(({ name }) => name)))
  return listed.map((entry) => ({
    name: entry,
    isInternal: !promised.includes(entry),
    purpose: (/^(\/\/.*\n)+/.exec(read(`sdk/${entry}.ts`))?.[0] ?? '')
      .replaceAll(/^\/\/ ?/gm, '')
      .trim(),
    names: listExports(entry).map(({ name, section }) => {
      const found = findDeclaration(`sdk/${entry}.ts`, name)
      const [description = '', example = ''] = found.docstring.split(/^@example\n/m)
      return {
        name,
        section,
        description: description.replace(/@limit .*/, '').trim(),
        example: example.trim(),
        signature: withLocalTypes(found, new Set(isPublic)),
      }
    }),
  }))
}

/** Returns the text of `sdk/api.txt`: all public names with their signatures, and without comments. */
export function formatSnapshot(entries: readonly Entry[]): string {
  const parts = entries
    .filter(({ isInternal }) => !isInternal)
    .map(({ name, names }) => {
      const signatures = names
        .toSorted((a, b) => (a.name < b.name ? -1 : 1))
        .map(({ signature }) => signature.replaceAll(/^ *(\/\*\*[^]*?\*\/|\/\/.*)\n|^\n/gm, ''))
      return `## raftway/${name}\n\n${signatures.join('\n')}\n`
    })
  return ['# The public API. `npm run docs` writes this file.\n', ...parts].join('\n')
}

function listExports(
  entry: string,
): readonly { readonly name: string; readonly section: string }[] {
  const { text, statements } = parse(`sdk/${entry}.ts`)
  return statements.flatMap((statement) => {
    if (statement.type !== 'ExportNamedDeclaration') return []
    const section = [...text.slice(0, statement.start).matchAll(/\n\n\/\/ (.*)/g)].at(-1)?.[1] ?? ''
    const names = statement.specifiers.map(({ exported }) =>
      text.slice(exported.start, exported.end),
    )
    return [...names, ...[nameOf(statement)].filter((name) => name !== null)].map((name) => ({
      name,
      section,
    }))
  })
}

/** Follows imports and re-exports. */
function findDeclaration(file: string, name: string): Declaration {
  const own = findLocal(file, name) ?? findAugmentation(file, name)
  if (own !== null) return own
  for (const statement of parse(file).statements) {
    if (statement.type !== 'ExportNamedDeclaration' && statement.type !== 'ImportDeclaration')
      continue
    const from = statement.source?.value
    if (from === undefined) continue
    const { text } = parse(file)
    if (!statement.specifiers.some(({ local }) => text.slice(local.start, local.end) === name))
      continue
    return findDeclaration(from.startsWith('#') ? from.slice(1) : join(dirname(file), from), name)
  }
  throw new Error(`${file} does not declare ${name}. An entry exports names without renaming them.`)
}

function findLocal(
  file: string,
  name: string,
  statements = parse(file).statements,
): Declaration | null {
  const module = parse(file)
  const statement = statements.find((each) => nameOf(each) === name)
  if (statement === undefined) return null
  const docstring = docstringAbove(module, statement)
    .replaceAll(/^\/\*\*\s*(\* )?|\s*\*\/$/g, '')
    .replaceAll(/^ +\* ?/gm, '')
  return { file, docstring, signature: formatSignature(module, unwrap(statement)) }
}

/** Finds an interface whose members the file declares in `declare module`. */
function findAugmentation(file: string, name: string): Declaration | null {
  const statements = parse(file).statements.flatMap((each) =>
    each.type === 'TSModuleDeclaration' ? (each.body?.body ?? []) : [],
  )
  const found = findLocal(file, name, statements)
  return found && { ...found, signature: found.signature.replaceAll(/^ {2}/gm, '') }
}

function withLocalTypes({ file, signature }: Declaration, seen: Set<string>): string {
  const code = signature.replaceAll(/\/\*\*[^]*?\*\//g, '')
  const types = [...code.matchAll(/\b[A-Z][a-z]\w*/g)].flatMap(([name]) => {
    if (seen.has(name)) return []
    seen.add(name)
    const local = findLocal(file, name)
    return local === null ? [] : [withLocalTypes(local, seen)]
  })
  return [signature, ...types].join('\n\n')
}

function unwrap(statement: Statement): Statement {
  return statement.type === 'ExportNamedDeclaration'
    ? (statement.declaration ?? statement)
    : statement
}

function nameOf(statement: Statement): string | null {
  const declared = unwrap(statement)
  const id =
    declared.type === 'VariableDeclaration'
      ? declared.declarations[0]?.id
      : 'id' in declared
        ? declared.id
        : null
  return id?.type === 'Identifier' ? id.name : null
}

function formatSignature(module: Module, node: Statement): string {
  const upTo = (end = node.end, { start }: Span = node): string =>
    module.text.slice(start, end).trimEnd()
  if (node.type === 'FunctionDeclaration') return upTo(node.body?.start)
  if (node.type === 'VariableDeclaration') {
    const { id, init } = node.declarations[0] ?? {}
    const whole = upTo()
    if (id?.typeAnnotation) return upTo(id.end)
    // The members of a large table are data, and the reference has pages for them.
    return init !== null && whole.split('\n').length > 30 ? `${upTo(id?.end)} = …` : whole
  }
  if (node.type !== 'ClassDeclaration') return upTo()
  const members = node.body.body.flatMap((member) => {
    if (!('key' in member) || member.key.type === 'PrivateIdentifier') return []
    const end =
      member.type === 'MethodDefinition'
        ? member.value.body?.start
        : 'typeAnnotation' in member
          ? member.typeAnnotation?.end
          : undefined
    return [docstringAbove(module, member), upTo(end ?? member.end, member)]
  })
  const lines = members.filter((line) => line !== '').map((line) => `  ${line}`)
  return [`${upTo(node.body.start)} {`, ...lines, '}'].join('\n')
}

function docstringAbove({ text, comments }: Module, { start }: Span): string {
  const last = comments.findLast(({ start: at, end }) => end <= start && text.startsWith('/**', at))
  const isAdjacent = last !== undefined && /^\s*(\/\/.*\s*)*$/.test(text.slice(last.end, start))
  return isAdjacent ? text.slice(last.start, last.end) : ''
}

const modules = new Map<string, Module>()

function parse(file: string): Module {
  const known = modules.get(file)
  if (known !== undefined) return known
  const text = read(file)
  const { program, comments } = parseSync(file, text)
  const module = { text, statements: program.body, comments }
  modules.set(file, module)
  return module
}

function read(file: string): string {
  return readFileSync(join(ROOT, file), 'utf8')
}
