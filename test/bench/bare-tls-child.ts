// A Node server that only holds TLS sockets: the lower bound for the cost of a TLS connection. Arguments: two ports.
import { readFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { createServer } from 'node:tls'

const [port, tlsPort] = process.argv.slice(2).map(Number)
const pair = { cert: readFileSync('cert.pem'), key: readFileSync('key.pem') }
createServer(pair, (socket) => socket.on('error', () => {}).pipe(socket)).listen(
  tlsPort,
  '127.0.0.1',
)
createHttpServer((_request, response) => response.end()).listen(port, '127.0.0.1')
