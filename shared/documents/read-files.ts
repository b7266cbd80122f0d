import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { describeFileError } from '../base/errors.ts'
import { DEFINITIONS_MAX } from '../base/bounds.ts'

/** Size of one input file, or of standard input. @limit Command line */
export const INPUT_BYTES_MAX = 256 * 1024 * 1024
/** Depth of the folders below a folder given with `-f`. @limit Command line */
const INPUT_DEPTH_MAX = 32

/** One input text. `file` is its path, or `<stdin>`. */
export type InputText = { readonly file: string; readonly text: string }

/** A file or folder that is unreadable, too large or empty. The message includes its path. */
export class UnreadableInput extends Error {
  override readonly name = 'UnreadableInput'
}

/** Names of files with definitions. */
const DEFINITION_FILES = /\.(ya?ml|json)$/i

/** Names of files with cases for `raftway test`. */
export const TEST_FILES = /\.test\.(ya?ml|json)$/i

/** Whether the name is that of a TypeScript module. Only the command line runs one, and only if `-f` names it. */
export function isModuleFile(path: string): boolean {
  return /\.m?ts$/i.test(path)
}

/**
 * Lists the files of definitions that a path refers to: like `findFiles`, but without tests and `*.schema.json`. `notes` has a line for
 * each skipped file that seems to contain a definition. Throws UnreadableInput, also if the path itself is a test or a module.
 */
export async function findDefinitionFiles(
  path: string,
): Promise<{ readonly files: readonly string[]; readonly notes: readonly string[] }> {
  const files: string[] = []
  const notes: string[] = []
  for (const file of await findFiles(path)) {
    if (file === path) refuseOtherFile(file)
    else if (TEST_FILES.test(file) || /\.schema\.json$/i.test(file)) {
      const { text } = await readText(file)
      // A node names a file after its definition, which may be called `shop.test`.
      if (!isWrittenByNode(text)) {
        if (/^(- |\{\s*)?"?kind"?:/m.test(text))
          notes.push(`${file} is skipped because of its name: rename it if it contains definitions`)
        continue
      }
    }
    files.push(file)
  }
  return { files, notes }
}

/** Whether a text is from the folder `definitions` of a node. */
function isWrittenByNode(text: string): boolean {
  return /^ {2}"createdRevision": \d/m.test(text)
}

function refuseOtherFile(file: string): void {
  if (TEST_FILES.test(file)) {
    throw new UnreadableInput(
      `${file} is named like a test: run it with "raftway test -f DEFINITIONS ${file}", or rename it if it contains definitions`,
    )
  }
  if (isModuleFile(file)) {
    throw new UnreadableInput(
      `${file} is TypeScript, which a gateway never runs: use YAML or JSON, or send its definitions with "raftway apply"`,
    )
  }
}

/**
 * Lists the files that a path refers to. A file yields itself. A folder is searched recursively for files whose names match (default:
 * *.yaml, *.yml and *.json), in order of name.
 *
 * Hidden files and folders are skipped, such as `.github`, or `..data` in a mounted Kubernetes ConfigMap. The list may be empty.
 * Throws UnreadableInput.
 */
export async function findFiles(
  path: string,
  names: RegExp = DEFINITION_FILES,
): Promise<readonly string[]> {
  try {
    if (!(await stat(path)).isDirectory()) return [path]
    const files: string[] = []
    await walk(path, names, 0, files)
    return files
  } catch (error) {
    throw unreadable(path, error)
  }
}

async function walk(folder: string, names: RegExp, depth: number, files: string[]): Promise<void> {
  if (depth > INPUT_DEPTH_MAX) {
    throw new UnreadableInput(
      `${folder} is more than ${INPUT_DEPTH_MAX} folders deep (INPUT_DEPTH_MAX)`,
    )
  }
  const entries = await readdir(folder, { withFileTypes: true })
  entries.sort((a, b) => (a.name < b.name ? -1 : 1))
  for (const entry of entries) {
    if (entry.name.startsWith('.')) continue
    const path = join(folder, entry.name)
    const kind = entry.isSymbolicLink() ? await stat(path) : entry
    if (kind.isDirectory()) await walk(path, names, depth + 1, files)
    else if (kind.isFile() && names.test(entry.name)) files.push(path)
    if (files.length > DEFINITIONS_MAX) {
      throw new UnreadableInput(
        `${folder} contains more than ${DEFINITIONS_MAX} files (DEFINITIONS_MAX)`,
      )
    }
  }
}

/** Reads one file. Throws UnreadableInput. */
export async function readText(file: string): Promise<InputText> {
  return { file, text: await readAs(file, decode) }
}

/** Reads one binary file as base64. Throws UnreadableInput. */
export function readBase64(file: string): Promise<string> {
  return readAs(file, (bytes) => bytes.toString('base64'))
}

async function readAs(
  file: string,
  toText: (bytes: Buffer, file: string) => string,
): Promise<string> {
  try {
    const { size } = await stat(file)
    if (size > INPUT_BYTES_MAX) throw tooLarge(file)
    return toText(await readFile(file), file)
  } catch (error) {
    throw unreadable(file, error)
  }
}

/** Reads standard input until it ends. Throws UnreadableInput. */
export async function readStream(stream: AsyncIterable<Uint8Array | string>): Promise<InputText> {
  const file = '<stdin>'
  const pieces: Uint8Array[] = []
  let bytes = 0
  for await (const piece of stream) {
    const part = typeof piece === 'string' ? Buffer.from(piece) : piece
    bytes += part.length
    if (bytes > INPUT_BYTES_MAX) throw tooLarge(file)
    pieces.push(part)
  }
  return { file, text: decode(Buffer.concat(pieces), file) }
}

/** Decodes UTF-8 and removes a byte order mark. */
function decode(bytes: Uint8Array, file: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new UnreadableInput(`${file} is not UTF-8 text`)
  }
}

/** Returns the error for a folder without definition files. */
export async function holdsNothing(folder: string): Promise<UnreadableInput> {
  const others = await findFiles(folder, /\.(m?ts|ya?ml|json)$/i)
  const module = others.find(isModuleFile)
  const but = others.some((file) => !isModuleFile(file)) ? ' with definitions' : ''
  const hint =
    module === undefined ? '' : `. TypeScript runs only if the command line names it: -f ${module}`
  return new UnreadableInput(`${folder} contains no *.yaml, *.yml or *.json file${but}${hint}`)
}

function tooLarge(file: string): UnreadableInput {
  return new UnreadableInput(`${file} is larger than ${INPUT_BYTES_MAX} bytes (INPUT_BYTES_MAX)`)
}

function unreadable(path: string, error: unknown): UnreadableInput {
  if (error instanceof UnreadableInput) return error
  return new UnreadableInput(`cannot read ${path}: ${describeFileError(error)}`)
}
