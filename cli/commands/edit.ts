import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { CONFIG } from '#shared/api/config.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import { defineCommand, type ArgumentsOf, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem, CommandFailure, InvalidInput, UsageError } from '../command/failures.ts'
import { printResult } from '../command/output.ts'
import { isAccessKind, writerOf } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import type { PlacedIssue } from '#shared/documents/placed-definitions.ts'
import { isSame, userPart } from '#shared/definitions/comparable.ts'
import { definitionYaml } from '#shared/definitions/definition-yaml.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { loadDefinitions } from '../documents/load-definitions.ts'
import { readReference } from '../parse/kind-argument.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import { reportWrite, WRITE_OPTIONS, writeAndWait } from '../propagation.ts'
import { withPlaces } from './apply.ts'

const OPTIONS = {
  message: { type: 'string', alias: 'm', describe: 'reason for the change, shown in the history' },
  access: {
    type: 'boolean',
    describe: 'allow changes to Tokens and Revocations, and restoring revoked credentials',
  },
  ...PLUGINS_OPTION,
  ...WRITE_OPTIONS,
} as const

/** Marks the comments that this command writes at the top of the file, and replaces in each round. */
const MARK = '#| '

type Edit = {
  readonly client: ControlClient
  readonly terminal: Terminal
  readonly args: ArgumentsOf<typeof OPTIONS>
  readonly original: DefinitionResponse
  readonly file: string
}

type TransactionResponse = ResponseOf<typeof CONFIG.transact>

/** `raftway edit`: changes one definition in the user's editor. */
export const EDIT_COMMANDS = [
  defineCommand({
    usage: 'edit <kind> [name]',
    summary: 'Change a definition in your editor',
    examples: [
      ['raftway edit api petstore --wait', 'Opens $VISUAL or $EDITOR, and applies what you save'],
      ["raftway edit plan gold -m 'double the limit'", 'With a reason for the history'],
    ],
    positionals: {
      kind: { describe: 'api, upstream …, or KIND/NAME', required: true },
      name: { describe: 'the definition' },
    },
    options: OPTIONS,
    run: async (args, terminal) => {
      await loadSchemas()
      const { kind, name } = readReference(args.kind, args.name)
      if (writerOf(kind) !== null)
        throw new UsageError(`a ${kind} cannot be edited: nodes write it`)
      if (isAccessKind(kind) && args.access !== true)
        throw new UsageError(`a ${kind} controls access to the cluster: add --access`)
      return withClient(args, terminal, async (client) => {
        const original = await client.call(definitionContracts(kind).get, { params: { name } })
        const folder = await mkdtemp(join(tmpdir(), 'raftway-edit-'))
        const file = join(folder, `${kind.toLowerCase()}.yaml`)
        const edit = { client, terminal, args, original, file }
        const written = await editUntilValid(edit).catch(async (error: unknown) => {
          const left = await readFile(file, 'utf8').catch(() => null)
          if (left === null || withoutHeader(left) === formatDefinition(original))
            await rm(folder, { recursive: true })
          else terminal.log(`your changes are kept in ${file}`)
          throw error
        })
        await rm(folder, { recursive: true })
        if (written !== null && !written.unchanged) {
          terminal.log(`1 changed, revision ${written.revision}`)
          return reportWrite(args, terminal, written, `${kind}/${name} changed`)
        }
        const result = written ?? { revision: original.revision, results: [], unchanged: true }
        return printResult(args, terminal, result, `${kind}/${name} unchanged\n`)
      })
    },
  }),
]

/** Reopens the editor until the definition is valid, or the user leaves it as it is. Returns null if there is nothing to write. */
async function editUntilValid(edit: Edit): Promise<TransactionResponse | null> {
  const { terminal, original, file } = edit
  // Ctrl-C also reaches this process, which must live to say where the changes are.
  const stop = terminal.captureStop()
  let body = formatDefinition(original)
  let issues: readonly PlacedIssue[] = []
  // Each round needs another change by the user.
  for (;;) {
    const header = formatHeader(edit, issues)
    await writeFile(file, header.join('') + body, { mode: 0o600 })
    await runEditor(file, terminal.env)
    if (stop.aborted) throw new CommandFailure(EXIT.error, 'interrupted; nothing was changed')
    const saved = withoutHeader(await readFile(file, 'utf8'))
    if (saved === body && issues.length > 0)
      throw new InvalidInput(
        issues.map((issue) => ({ ...issue, place: `${file}:${locateLine(issue, header.length)}` })),
      )
    if (saved === body) return null
    body = saved
    try {
      return await write(edit, body)
    } catch (error) {
      if (!(error instanceof InvalidInput)) throw error
      issues = error.issues
    }
  }
}

/** Writes the text if the definition still has the revision that was opened. Redacted values keep their stored value. */
async function write(edit: Edit, text: string): Promise<TransactionResponse | null> {
  const { original, args, file } = edit
  const { kind, name, revision } = original
  const loaded = await loadDefinitions(['-'], { stdin: Readable.from([Buffer.from(text)]) })
  const [edited] = loaded
  if (edited === undefined) return null
  if (loaded.length > 1 || edited.definition.kind !== kind || edited.definition.name !== name) {
    const message = `the file must contain only ${kind} "${name}"; create others with "raftway apply"`
    throw new InvalidInput([{ place: edited.place('name'), path: '', message }])
  }
  if (isSame(original, edited.definition)) return null
  const body = {
    operations: [{ op: 'put', ...userPart(edited.definition), ifRevision: revision } as const],
    refuseRevoked: args.access !== true,
    ...(args.message === undefined ? {} : { message: args.message }),
  }
  try {
    return await writeAndWait(edit, CONFIG.transact, { body }, args)
  } catch (error) {
    if (!(await isConflict(edit, error))) throw withPlaces(error, loaded, [])
    const cluster =
      args.context === undefined
        ? args.control === undefined
          ? ''
          : ` --control ${args.control}`
        : ` --context ${args.context}`
    const lines = [
      `REVISION_CONFLICT: ${kind}/${name} was changed or deleted while you were editing; your version was not applied`,
      `  compare:   raftway diff -f ${file}${cluster}`,
      `  overwrite: raftway apply -f ${file}${cluster}`,
    ]
    throw new CommandFailure(EXIT.conflict, lines.join('\n'), error)
  }
}

/** A concurrent change can also make the edit invalid, for example by revoking one of its keys. */
async function isConflict({ client, original }: Edit, error: unknown): Promise<boolean> {
  if (!(error instanceof ApiProblem)) return false
  if (error.code !== 'INVALID_DEFINITION') return error.code === 'REVISION_CONFLICT'
  const { kind, name, revision } = original
  const now = await client
    .call(definitionContracts(kind).get, { params: { name } })
    .catch(() => original)
  return now.revision !== revision
}

/** Nodes store fields in alphabetical order. Parsing restores the documented one. */
function formatDefinition(definition: DefinitionResponse): string {
  const parsed = parseDefinition(userPart(definition))
  return definitionYaml(parsed.ok ? parsed.value : definition)
}

function formatHeader(
  { client, original }: Edit,
  issues: readonly PlacedIssue[],
): readonly string[] {
  const { kind, name, revision } = original
  const first = [
    `${kind}/${name}, revision ${revision}, on ${client.cluster}`,
    issues.length === 0
      ? 'Save and close to apply. An empty or unchanged file cancels.'
      : 'Nothing was applied. Fix these errors, or close without a change to give up:',
  ]
  const errors = issues.map((issue) =>
    [`  line ${locateLine(issue, first.length + issues.length)}`, issue.path, issue.message]
      .filter((part) => part !== '')
      .join(': '),
  )
  return [...first, ...errors].map((line) => `${MARK}${line.replaceAll(/[\r\n]+/g, ' ')}\n`)
}

function withoutHeader(text: string): string {
  return text.replace(/^(?:#\|.*\r?\n)*/, '')
}

/** Issues are located in the text without the header. */
function locateLine({ place }: PlacedIssue, headerLines: number): number {
  return Number(/:(\d+)(?::\d+)?$/.exec(place)?.[1] ?? 1) + headerLines
}

/** The variable may contain arguments, as in `code --wait`, so a shell runs it. */
async function runEditor(file: string, env: Terminal['env']): Promise<void> {
  const editor = env['VISUAL'] || env['EDITOR'] || 'vi'
  // The editor draws on stderr, because stdout may be a pipe for the result.
  const child = spawn('/bin/sh', ['-c', `${editor} "$1"`, 'sh', file], { env, stdio: [0, 2, 2] })
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null]
  if (code === 0) return
  const reason =
    code === 127
      ? 'was not found: set VISUAL or EDITOR'
      : `ended with ${signal ?? `exit code ${code}`}`
  throw new CommandFailure(EXIT.error, `the editor "${editor}" ${reason}; nothing was changed`)
}
