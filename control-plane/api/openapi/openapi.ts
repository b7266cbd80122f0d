import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { NODE } from '#shared/api/cluster.ts'
import { sendResponse } from '../response.ts'
import { rawCall } from '../calls.ts'
import { entryFile, withModules } from '#shared/registry/entry-file.ts'

let text: Promise<Buffer> | null = null

/** `GET /openapi.json`. The document is generated on first use. */
export const OPENAPI_CALL = rawCall(NODE.getOpenApi, async ({ api, response }) => {
  text ??= generate().catch((error: unknown) => {
    text = null
    throw error
  })
  sendResponse(response, { body: await text, status: 200, revision: api.plane.state.revision })
})

async function generate(): Promise<Buffer> {
  const { main, argv } = withModules(entryFile('./document-thread.ts', import.meta.url))
  const thread = new Worker(main, {
    argv,
    name: 'raftway openapi',
  })
  thread.unref()
  const [json] = await once(thread, 'message')
  return Buffer.from(String(json))
}
