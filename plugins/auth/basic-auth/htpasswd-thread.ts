// Verifies htpasswd hashes, which Node cannot compute asynchronously. Responds to the messages in their order.
import { parentPort } from 'node:worker_threads'
import { matchesHash } from './crypt.ts'

parentPort?.on('message', ([stored, password]: readonly [string, string]) =>
  parentPort?.postMessage(matchesHash(stored, password), []),
)
