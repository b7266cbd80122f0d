import type { ArgumentsOf, OptionSpecs, Terminal } from '../shared/command/command.ts'
import type { Contract, ResponseOf } from '../shared/api/contract.ts'
import { ControlClient, type CallInput } from './client.ts'
import { UsageError } from '../shared/command/failures.ts'
import { readTrust } from './trust.ts'
import { readToken, TOKEN_OPTIONS } from './token-option.ts'

/** Options of every client command: how to reach the control plane. */
export const CONTROL_OPTION = {
  control: {
    type: 'string',
    default: 'http://127.0.0.1:7400',
    describe: 'API URLs of control-plane nodes, separated by commas and tried in order',
  },
  ca: {
    type: 'string',
    describe:
      'PEM file with the CAs to trust for https; default: the CA pinned by the token, or the system CAs',
  },
  ...TOKEN_OPTIONS,
} as const satisfies OptionSpecs

/** The arguments from `CONTROL_OPTION`. */
export type ClientArguments = ArgumentsOf<typeof CONTROL_OPTION>

/** Runs `work` with a client for the given nodes, and always closes the client. Throws UsageError. */
export async function withClient<T>(
  args: ClientArguments,
  terminal: Pick<Terminal, 'say'> & Partial<Pick<Terminal, 'progress'>>,
  work: (client: ControlClient) => Promise<T>,
): Promise<T> {
  const urls = readControlUrls(args.control)
  const token = await readToken(args)
  const client = new ControlClient({
    urls,
    token,
    ca: await readTrust({ ca: args.ca, token, urls }),
    say: (message) => terminal.say(message),
    ...(terminal.progress === undefined ? {} : { progress: terminal.progress }),
  })
  try {
    return await work(client)
  } finally {
    client.close()
  }
}

/** Makes one call with its own client. Throws as `withClient` and the client do. */
export function callOnce<C extends Contract>(
  args: ClientArguments,
  terminal: Terminal,
  contract: C,
  input?: CallInput<C>,
): Promise<ResponseOf<C>> {
  return withClient(args, terminal, (client) => client.call(contract, input))
}

/** Parses the URLs of `--control`, or of `given`. `HOST:PORT` alone means http. Throws UsageError. */
export function readControlUrls(text: string, given = '--control'): readonly string[] {
  const urls = text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => (part.includes('://') ? part : `http://${part}`))
  if (urls.length === 0) throw new UsageError(`${given} contains no URL`)
  return urls.map((part) => {
    const url = URL.parse(part)
    const isBare = url?.pathname === '/' && url.search === '' && url.hash === ''
    if (url !== null && isBare && /^https?:$/.test(url.protocol)) return url.origin
    throw new UsageError(`${given} must be http://HOST:PORT, not "${part}"`)
  })
}
