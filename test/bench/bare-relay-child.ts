// The lower bound for the cost of a Node proxy, for the proxy bench. It reads and writes sockets as the gateway does, but parses no
// HTTP: each client gets a connection to the target, and bytes pass unchanged. Arguments as in node-proxy-child.ts.
import { readFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import { DirectReads, type ReadHandler } from '#gateway/downstream/direct-reads.ts'
import { WriteBatcher } from '#gateway/http/write-batcher.ts'

const [port = '0', tlsPort = '0', url = ''] = process.argv.slice(2)

function relay(client: Socket): void {
  const target = connect({ host: '127.0.0.1', port: Number(new URL(url).port), noDelay: true })
  target.once('connect', () => carry(target, client))
  carry(client, target)
}

function carry(from: Socket, to: Socket): void {
  const output = new WriteBatcher(to, () => {})
  const taker: ReadHandler = {
    onBytes(bytes, size) {
      output.piece(bytes, 0, size, false)
      output.flush()
    },
  }
  const reads = DirectReads.of(from)
  if (reads === null) throw new Error('this Node cannot read directly')
  reads.taker = taker
  from.on('error', () => {}).resume()
  from.on('close', () => {
    if (!to.destroyed) output.write()
    to.destroySoon()
  })
}

createServer({ noDelay: true }, relay).listen(Number(port), '127.0.0.1')
const pair = { cert: readFileSync('cert.pem'), key: readFileSync('key.pem') }
createTlsServer({ ...pair, noDelay: true }, relay).listen(Number(tlsPort), '127.0.0.1')
