import { createInterface } from 'node:readline/promises'
import { Writable } from 'node:stream'
import { UsageError } from './command/failures.ts'

/** Asks for one line on this terminal without showing what is typed. Throws UsageError for Ctrl-C or Ctrl-D. */
export async function typedSecret(question: string): Promise<string> {
  // Readline edits in raw mode, and echoes to an output that discards everything.
  const output = new Writable({ write: (_chunk, _encoding, written) => written() })
  const lines = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 })
  const { promise, reject } = Promise.withResolvers<never>()
  const givenUp = (): void => reject(new UsageError('nothing was typed; nothing was changed'))
  lines.on('SIGINT', givenUp)
  lines.on('close', givenUp)
  // Ask only now that echo is off, because people type as soon as they are asked.
  process.stderr.write(question)
  try {
    return await Promise.race([lines.question(''), promise])
  } finally {
    lines.off('close', givenUp)
    lines.close()
    process.stderr.write('\n')
  }
}
