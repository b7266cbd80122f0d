import {
  findFiles,
  holdsNothing,
  readStream,
  readText,
  UnreadableInput,
  type InputText,
} from '#shared/documents/read-files.ts'
import { UsageError } from '#shared/command/failures.ts'
import { AllowedFiles } from './allowed-files.ts'

/**
 * Reads the inputs of `-f`: files, folders (see `findFiles`), and once `-` for standard input. Throws UsageError if an
 * input is unreadable, too large or empty.
 */
export async function readInputs(
  paths: readonly string[],
  stdin: AsyncIterable<Uint8Array | string>,
  allowed = new AllowedFiles(paths),
): Promise<readonly InputText[]> {
  if (paths.filter((path) => path === '-').length > 1) {
    throw new UsageError('standard input (-f -) can be read only once')
  }
  const inputs: InputText[] = []
  try {
    for (const path of paths) {
      if (path === '-') inputs.push(await readStream(stdin))
      else inputs.push(...(await readPath(path, allowed)))
    }
  } catch (error) {
    throw error instanceof UnreadableInput ? new UsageError(error.message) : error
  }
  return inputs
}

async function readPath(path: string, allowed: AllowedFiles): Promise<readonly InputText[]> {
  const inputs: InputText[] = []
  for (const file of await findFiles(path)) {
    if (file !== path) allowed.check(file)
    inputs.push(await readText(file))
  }
  if (inputs.length === 0) throw holdsNothing(path)
  return inputs
}
