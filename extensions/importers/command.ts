import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { basename, dirname, relative, resolve, sep } from 'node:path'
import { parse } from 'yaml'
import { definitionContracts } from '#shared/api/definitions.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { replaceFile } from '#shared/process/files.ts'
import { callOnce, CONTROL_OPTION, type ClientArguments } from '#cli/client/client-options.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import {
  ApiProblem,
  CommandFailure,
  InvalidInput,
  offline,
  UsageError,
} from '#cli/command/failures.ts'
import {
  ALLOW_FILES_OPTION,
  loadVariables,
  type FileArguments,
} from '#cli/documents/load-definitions.ts'
import { AllowedFiles } from '#shared/documents/allowed-files.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { checkAgainst, oldGateway } from './check/report.ts'
import { counted, OUTPUT_OPTION, printJson } from '#cli/command/output.ts'
import {
  findFiles,
  INPUT_BYTES_MAX,
  readText,
  UnreadableInput,
} from '#shared/documents/read-files.ts'
import { describeError } from '#shared/base/errors.ts'
import { httpRequest } from '#shared/net/http-client.ts'
import { keptCredentialNotes } from './kept-credentials.ts'
import { repairRefused } from './repair.ts'
import {
  ImportFault,
  type ImportedDefinition,
  type ImportInput,
  type ImportOutput,
  type ImportSource,
} from './source.ts'
import { validate } from './validate.ts'
import { escapePlaceholders } from '#shared/text/placeholders.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { importedYaml } from './yaml.ts'
import { checkPaths } from '#cli/command/local-paths.ts'

const DOCUMENTS_MAX = 50
const DOCUMENT_BYTES_MAX = 16 * 2 ** 20
const DOCUMENT_TIMEOUT_MS = 10_000

/** The gateways and formats that `raftway import` reads. Each loads on demand. */
const SOURCES: Readonly<Record<string, SourceEntry>> = {
  'api-umbrella': {
    files: /\.(ya?ml|json)$/i,
    load: async () => (await import('./api-umbrella/import.ts')).importApiUmbrella,
  },
  tyk: {
    files: /(?:\.json|\.ya?ml|(?:^|\/)tyk[^/]*\.conf)$/i,
    load: async () => (await import('./tyk/import.ts')).importTyk,
  },
  openapi: {
    files: /\.(ya?ml|json)$/i,
    load: async () => (await import('./openapi/import.ts')).importOpenapi,
  },
  kong: {
    files: /\.(ya?ml|json)$/i,
    load: async () => (await import('./kong/import.ts')).importKong,
  },
  nginx: {
    files: /\.conf(?:\.template)?$/i,
    load: async () => (await import('./nginx/import.ts')).importNginx,
  },
}

/** `raftway import`: turns the configuration of another gateway into definitions. */
export const IMPORT_COMMANDS = [
  defineCommand({
    usage: 'import <source> <path>',
    section: 'Files',
    summary: 'Convert the configuration of another gateway into definitions',
    examples: [
      ['raftway import kong kong.yml --out shop.yaml', 'Exit 8 if something does not carry over'],
      ['raftway import nginx /etc/nginx/nginx.conf --partial', 'Skip whatever does not carry over'],
      [
        'raftway import kong kong.yml --out shop.yaml --check http://localhost:8000',
        'Compare with the Kong running at that URL',
      ],
    ],
    positionals: {
      source: { describe: Object.keys(SOURCES).join(', '), required: true },
      path: { describe: 'a file, a folder, or a URL', required: true },
    },
    options: {
      out: { type: 'string', describe: 'write the definitions to this file instead of stdout' },
      partial: {
        type: 'boolean',
        default: false,
        describe:
          'continue even if something does not carry over; paths that it may have protected respond with 503',
      },
      defaults: {
        type: 'boolean',
        default: false,
        describe:
          'put settings shared by all APIs into Defaults instead of each API; rejected if the cluster has Defaults',
      },
      'keep-errors': {
        type: 'boolean',
        default: false,
        describe: 'clients get the error bodies and statuses of the old gateway',
      },
      target: { type: 'string', describe: 'the target URL, for documents that specify none' },
      check: {
        type: 'string',
        describe:
          'URL of the old gateway: send it and a trial gateway the same harmless requests, and exit 3 if they respond differently',
      },
      'check-group': {
        type: 'string',
        default: DEFAULT_GROUP,
        describe: 'with --check: the gateway group that replaces the old gateway',
      },
      env: {
        type: 'string',
        describe: 'environment variables that the configuration may read: NAME,NAME',
      },
      ...ALLOW_FILES_OPTION,
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      await loadSchemas()
      const source = SOURCES[args.source]
      if (source === undefined) {
        throw new UsageError(
          `cannot import from "${args.source}": expected one of ${Object.keys(SOURCES).join(', ')}`,
        )
      }
      const old = args.check === undefined ? null : oldGateway(args.check)
      const options = {
        defaults: args.defaults,
        keepErrors: args['keep-errors'],
        ...(args.target === undefined ? {} : { target: args.target }),
      }
      const output = await runImporter(source, args, { options, variables: terminal.env })
      const { definitions, losses, notes } = output
      for (const { place, kind, text } of losses) terminal.log(`${place}: ${kind}: ${text}`)
      for (const note of notes) terminal.log(`note: ${note}`)
      if (losses.length > 0 && !args.partial) {
        if (args.output === 'json') printJson(terminal, { definitions: [], losses, notes })
        const what = `${counted(losses.length, 'thing')} ${losses.length === 1 ? 'does' : 'do'}`
        throw new CommandFailure(
          EXIT.invalid,
          `${what} not carry over, so no definition was written; use --partial to import the rest`,
        )
      }
      const parsed = checkImported(definitions)
      if (definitions.some(({ kind }) => kind === 'Defaults')) await refuseSecond(args, terminal)
      const check =
        old === null
          ? null
          : await checkAgainst(
              old,
              { definitions, parsed, hasErrors: options.keepErrors, group: args['check-group'] },
              terminal,
            )
      const whole = {
        definitions: escapePlaceholders(definitions),
        losses,
        notes,
        ...(check !== null && { check }),
      }
      const text =
        args.output === 'json' ? `${JSON.stringify(whole, null, 2)}\n` : importedYaml(definitions)
      const { out } = args
      if (out === undefined) terminal.out(text)
      else {
        checkPaths([out, `${out}.new`])
        await offline(() => replaceFile(out, text))
        terminal.log(`${out}: ${counted(definitions.length, 'definition')}`)
      }
      return check !== null && check.differences.length > 0 ? EXIT.different : EXIT.ok
    },
  }),
]

/** Runs an importer on what the command line allows it to read, and reports what was withheld. */
async function runImporter(
  source: (typeof SOURCES)[string],
  args: FileArguments & { readonly path: string },
  { options, variables }: Pick<ImportInput, 'options'> & { readonly variables: ImportInput['env'] },
): Promise<ImportOutput> {
  const denied = new Set<string>()
  const original = await readOriginal(args.path, source.files, args['allow-files'], (reason) =>
    denied.add(reason),
  )
  const { env, withheld } = await listedVariables(args.env, variables)
  const importer = await source.load()
  const input = { ...original, env, options }
  const imported = await importWithDocuments(importer, input).catch((error: unknown) => {
    if (!(error instanceof ImportFault)) throw error
    throw new CommandFailure(EXIT.invalid, `${error.place}: ${error.message}`)
  })
  const output = repairRefused(imported)
  const unlisted = [...withheld].map(
    (name) => `$${name} is set, but is read only with --env ${name}`,
  )
  const notes = [
    ...denied,
    ...unlisted,
    ...output.notes,
    ...keptCredentialNotes(output.definitions),
  ]
  return { ...output, notes }
}

/** Checks definitions as a node does. Throws InvalidInput. */
export function checkImported(definitions: readonly ImportedDefinition[]): readonly Definition[] {
  const { issues, parsed } = validate(definitions)
  if (issues.length === 0) return parsed
  throw new InvalidInput(
    issues.map(({ kind, name, ...issue }) => ({ ...issue, place: `${kind} ${name}` })),
  )
}

/** Refuses an import of Defaults if the cluster already has Defaults, because they would be replaced. */
async function refuseSecond(args: ClientArguments, terminal: Terminal): Promise<void> {
  try {
    await callOnce(args, terminal, definitionContracts('Defaults').get, {
      params: { name: 'default' },
    })
  } catch (error) {
    if (!(error instanceof ApiProblem)) throw error
    if (error.status === 404) return
    terminal.log(
      `note: could not check whether the cluster has Defaults: ${error.message}. These would replace them`,
    )
    return
  }
  throw new CommandFailure(
    EXIT.conflict,
    'the cluster has Defaults, which these would replace; omit --defaults to write the settings into each API',
  )
}

type SourceEntry = {
  /** Names of files that are read if PATH is a folder. */
  readonly files: RegExp
  readonly load: () => Promise<ImportSource>
}

/**
 * Reads the files at a path or URL. `names` selects the files in a folder. `onDenied` receives the reason why a referenced file is not
 * read. Throws UsageError.
 */
async function readOriginal(
  path: string,
  names: RegExp,
  allowFiles: string | undefined,
  onDenied: (reason: string) => void,
): Promise<Pick<ImportInput, 'files' | 'isFolder' | 'read' | 'find' | 'hasFolder'>> {
  if (/^https?:\/\//.test(path)) {
    const text = await fetchBounded(path).catch((error: unknown) => {
      throw new UsageError(`cannot read ${path}: ${String(error)}`)
    })
    return { files: [{ name: path, text }], read: () => undefined }
  }
  checkPaths([path], allowFiles)
  try {
    const isFolder = await stat(path).then(
      (found) => found.isDirectory(),
      () => false,
    )
    const folder = isFolder ? path : dirname(path)
    const allowed = new AllowedFiles([path], allowFiles)
    const isAllowed = (name: string): boolean => {
      const file = resolve(folder, name)
      try {
        allowed.check(file)
        return true
      } catch (error) {
        // Importers try several places for one file.
        if (existsSync(file)) onDenied(describeError(error))
        return false
      }
    }
    const files = []
    for (const file of await findFiles(path, names)) {
      if (isFolder) allowed.check(file)
      const { text } = await readText(file)
      const name = isFolder ? relative(folder, file).split(sep).join('/') : basename(file)
      files.push({ name, text })
    }
    if (files.length === 0) throw new UsageError(`${path} contains no file to import`)
    return {
      files,
      isFolder,
      read: (name) => (isAllowed(name) ? readBeside(folder, name) : undefined),
      find: (pattern) => globSync(pattern, { cwd: folder }).toSorted(),
      // The folder of the same name on this machine may belong to another installation.
      hasFolder: (name) => existsSync(resolve(folder, name)) && isAllowed(name),
    }
  } catch (error) {
    throw error instanceof UnreadableInput ? new UsageError(error.message) : error
  }
}

function readBeside(folder: string, name: string): string | undefined {
  const path = resolve(folder, name)
  try {
    const found = statSync(path)
    return found.isFile() && found.size <= INPUT_BYTES_MAX ? readFileSync(path, 'utf8') : undefined
  } catch {
    return undefined
  }
}

/** Runs an importer until it has every document from the network that it asks for. A document that is unavailable becomes a note. */
async function importWithDocuments(
  source: ImportSource,
  input: Omit<ImportInput, 'document'>,
): Promise<ImportOutput> {
  const documents = new Map<string, unknown>()
  const failures: string[] = []
  for (;;) {
    const wanted = new Set<string>()
    const document = (url: string): unknown => {
      if (!documents.has(url)) wanted.add(url)
      return documents.get(url)
    }
    const output = source({ ...input, document })
    if (wanted.size === 0) return { ...output, notes: [...failures, ...output.notes] }
    for (const url of wanted) {
      documents.set(url, undefined)
      if (documents.size > DOCUMENTS_MAX) {
        failures.push(`${url} was not read: an import reads at most ${DOCUMENTS_MAX} documents`)
        continue
      }
      try {
        documents.set(url, parseDocument(await fetchBounded(url)))
      } catch (error) {
        failures.push(`cannot read ${url}: ${describeError(error)}`)
      }
    }
  }
}

function parseDocument(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return parse(text)
  }
}

/** Fetches a document over HTTP. Rejects after 10 seconds, on a status other than 2xx, or above 16 MiB. */
async function fetchBounded(url: string): Promise<string> {
  const { status, text } = await httpRequest({
    url,
    guard: null,
    headers: { accept: '*/*', 'user-agent': 'raftway-import' },
    followsRedirects: true,
    timeoutMs: DOCUMENT_TIMEOUT_MS,
    responseBytesMax: DOCUMENT_BYTES_MAX,
  })
  if (status >= 300) throw new Error(`status ${status}`)
  return text
}

/** An environment with only the variables of `--env`. `withheld` collects the names of others that were asked for. */
async function listedVariables(
  names: string | undefined,
  all: Readonly<Record<string, string | undefined>>,
): Promise<{
  readonly env: Readonly<Record<string, string | undefined>>
  readonly withheld: ReadonlySet<string>
}> {
  const listed = await loadVariables({ env: names }, all)
  const withheld = new Set<string>()
  const get = (_: object, name: string): string | undefined => {
    if (!listed.has(name) && Object.hasOwn(all, name)) withheld.add(name)
    return listed.get(name)
  }
  return { env: new Proxy({}, { get }), withheld }
}
