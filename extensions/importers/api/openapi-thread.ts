// Converts one OpenAPI document. A large one takes seconds, and must not block consensus. Started by `node.ts`.
import { parentPort, workerData } from 'node:worker_threads'
import type { BodyOf } from '#shared/api/contract.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import type { Conversion, IMPORTS } from '../contracts.ts'
import { keptCredentialNotes } from '../kept-credentials.ts'
import { importOpenapi } from '../openapi/import.ts'
import { repairRefused } from '../repair.ts'
import { ImportFault } from '../source.ts'

/** The only message of the thread. */
export type FromOpenApiThread = Conversion | { readonly fault: string }

const FILE = 'document'

await loadSchemas()
parentPort?.postMessage(convert(workerData), [])

function convert({ document, target }: BodyOf<typeof IMPORTS.convertOpenApi>): FromOpenApiThread {
  try {
    const imported = importOpenapi({
      files: [{ name: FILE, text: document }],
      // A document must not make a node read its files or call an address.
      read: () => undefined,
      document: () => undefined,
      env: {},
      options: { defaults: false, keepErrors: false, ...(target !== undefined && { target }) },
    })
    const { definitions, losses, notes } = repairRefused(imported)
    const plain = definitions.map(({ kind, name, spec }) => ({ kind, name, spec }))
    return { definitions: plain, losses, notes: [...notes, ...keptCredentialNotes(definitions)] }
  } catch (error) {
    if (!(error instanceof ImportFault)) throw error
    return { fault: error.place === FILE ? error.message : `${error.place}: ${error.message}` }
  }
}
