import { createServer } from 'node:http'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { sampleAnswer } from './sample-model.ts'
import { packageRoot, pathFrom } from './words.ts'

/** Maximum number of request body bytes that the response echoes. */
const BODY_SHOWN_BYTES = 1_024

/**
 * Starts a target that responds to every request with what it received, as JSON: method, path, headers, and the start
 * of the body. It answers small calls of Chat Completions as a model would. Throws the system's error if the port is taken.
 */
export async function startSampleTarget(port: number): Promise<{ stop(): Promise<void> }> {
  const server = createServer((request, response) => {
    const shown: Buffer[] = []
    let bytes = 0
    request.on('data', (chunk: Buffer) => {
      if (bytes < BODY_SHOWN_BYTES) shown.push(chunk.subarray(0, BODY_SHOWN_BYTES - bytes))
      bytes += chunk.length
    })
    request.on('end', () => {
      const { method, url, headers } = request
      const begun = Buffer.concat(shown).toString('utf8')
      const answer = url?.endsWith('/chat/completions') === true ? sampleAnswer(begun) : null
      if (answer !== null) {
        response.setHeader('content-type', answer.type).end(answer.text)
        return
      }
      const body = bytes === 0 ? {} : { body: begun, bodyBytes: bytes }
      const text = `${JSON.stringify({ target: `127.0.0.1:${port}`, method, path: url, headers, ...body }, null, 2)}\n`
      response.setHeader('content-type', 'application/json')
      response.end(text)
    })
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    server.listen(port, '127.0.0.1', () => resolve())
  })
  return {
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}

/** The port of the target in the examples. */
const EXAMPLES_PORT = 9000

/**
 * Returns a folder with examples that use the running target, relative to `cwd`. These are the package's own examples if the target
 * has its usual port and they are below `cwd`. Otherwise they are copies in `dataDir`.
 */
export async function placeSamples(dataDir: string, target: number, cwd: string): Promise<string> {
  const source = fileURLToPath(new URL('examples', packageRoot()))
  const near = pathFrom(cwd, source)
  const isBelow = near !== source && !near.includes('node_modules')
  if (target === EXAMPLES_PORT && isBelow) return near
  const copies = join(dataDir, 'examples')
  await mkdir(copies, { recursive: true })
  for (const entry of await readdir(source, { withFileTypes: true })) {
    // Plugins are not definitions.
    if (!entry.isFile()) continue
    const { name } = entry
    const text = await readFile(join(source, name), 'utf8')
    await writeFile(join(copies, name), text.replaceAll(`:${EXAMPLES_PORT}`, `:${target}`))
  }
  return pathFrom(cwd, resolve(cwd, copies))
}
