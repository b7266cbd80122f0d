import { parse } from 'yaml'
import { httpRequest } from '../../shared/net/http-client.ts'
import { describeError } from '../../shared/errors.ts'
import type { ImportInput, ImportOutput, ImportSource } from './source.ts'

const DOCUMENTS_MAX = 50
const DOCUMENT_BYTES_MAX = 16 * 2 ** 20
const DOCUMENT_TIMEOUT_MS = 10_000

/** Fetches the text of a document. Rejects if it is unavailable. */
export type FetchText = (url: string) => Promise<string>

/** Runs an importer until it has every document from the network that it asks for. A document that is unavailable becomes a note. */
export async function importWithDocuments(
  source: ImportSource,
  input: Omit<ImportInput, 'document'>,
  fetchText: FetchText = fetchBounded,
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
        documents.set(url, parseDocument(await fetchText(url)))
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
export async function fetchBounded(url: string): Promise<string> {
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
