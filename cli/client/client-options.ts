import type { ArgumentsOf, OptionSpecs, Terminal } from '#shared/registry/command.ts'
import type { Contract, ResponseOf } from '#shared/api/contract.ts'
import { ControlClient, type CallInput } from './control-client.ts'
import { UsageError } from '../command/failures.ts'
import {
  allContexts,
  DEFAULT_CONTEXT,
  findContext,
  readContexts,
  readControlUrls,
  type Context,
} from '../contexts/context-file.ts'
import type { EnvironmentArguments } from '../contexts/environment.ts'
import { readTrust } from '../trust.ts'
import { readToken, TOKEN_OPTIONS } from '../token-option.ts'

/** Options of every client command: how to reach the control plane. */
export const CONTROL_OPTION = {
  context: {
    type: 'string',
    describe: 'a cluster that `raftway login` has saved; default the current context',
  },
  control: {
    type: 'string',
    describe:
      'API URLs of control-plane nodes, separated by commas and tried in order; default those of the context, or http://127.0.0.1:7400',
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

/** The parts of a terminal that a client uses. */
type Around = Pick<Terminal, 'log' | 'env'> & Partial<Pick<Terminal, 'progress'>>

/**
 * Runs `work` with a client for the cluster of the arguments or of the context, and always closes the client. Throws UsageError, or
 * CommandFailure if the context cannot be read, or if the variables in the arguments are those of another cluster.
 */
export async function withClient<T>(
  args: ClientArguments & EnvironmentArguments,
  terminal: Around,
  work: (client: ControlClient) => Promise<T>,
): Promise<T> {
  const { control } = args
  if (control !== undefined && args.context !== undefined)
    throw new UsageError(
      '--control (RAFTWAY_CONTROL) and --context (RAFTWAY_CONTEXT) both select a cluster: use only one',
    )
  const hasVariables = (args.environment ?? args.variables) !== undefined
  // The token and the authorities of a context are only for its own nodes, so the file is not even read.
  if (control !== undefined && !hasVariables)
    return withContext({ name: '', control }, args, terminal, work)
  const saved = await readContexts(terminal.env)
  const named = allContexts(saved).find(({ name }) => name === args.environment)?.name
  const context =
    control === undefined
      ? findContext(saved, args.context ?? named ?? saved.current)
      : { name: '', control }
  if (hasVariables)
    await (await import('../contexts/environment.ts')).checkEnvironments(args, context, saved)
  return withContext(context, args, terminal, work)
}

/** Like `withClient`, for a given context. The name is empty if it is not a saved one. Credentials in `args` take precedence. */
export async function withContext<T>(
  context: Context,
  args: Omit<ClientArguments, 'context' | 'control'>,
  terminal: Around,
  work: (client: ControlClient) => Promise<T>,
): Promise<T> {
  const urls = readControlUrls(context.control)
  const token = (await readToken(args)) ?? context.token ?? null
  const savedCa = args.ca === undefined ? context.ca : undefined
  const client = new ControlClient({
    urls,
    token,
    ca: savedCa ?? (await readTrust({ ca: args.ca, token, urls })),
    origin: describeClusterSource(context, terminal.env),
    log: (message) => terminal.log(message),
    ...(terminal.progress === undefined ? {} : { progress: terminal.progress }),
  })
  try {
    return await work(client)
  } finally {
    client.close()
  }
}

/** Returns what selected the cluster, or null if that is obvious: `--control`, or the node on this machine. */
function describeClusterSource({ name, control }: Context, env: Terminal['env']): string | null {
  if (name === '') return control === env['RAFTWAY_CONTROL'] ? 'RAFTWAY_CONTROL' : null
  return name === DEFAULT_CONTEXT.name ? null : `context "${name}"`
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
