import { createServer, request as httpRequest } from 'node:http'
import type { AddressInfo } from 'node:net'

export type Proxy = {
  readonly url: string
  /** The requested paths. */
  readonly paths: readonly string[]
  close(): void
}

/** Starts a reverse proxy that forwards requests under `prefix` to a node, without the prefix. */
export async function startProxy(target: string, prefix = ''): Promise<Proxy> {
  const paths: string[] = []
  const server = createServer((incoming, response) => {
    const { method, headers, url = '' } = incoming
    if (!url.startsWith(prefix)) {
      response.writeHead(404).end()
      return
    }
    const path = url.slice(prefix.length)
    paths.push(path)
    const forwarded = httpRequest(`${target}${path}`, { method, headers })
    forwarded.on('response', (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers)
      answer.pipe(response)
    })
    forwarded.on('error', () => response.destroy())
    response.on('close', () => forwarded.destroy())
    incoming.pipe(forwarded)
  })
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve)
  })
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    paths,
    close() {
      server.close()
      server.closeAllConnections()
    },
  }
}
