// Gateways load operators' extensions too, so the code of nodes and of the client loads on first use.
import type { ControlClient } from '#cli/client/control-client.ts'
import type { Call } from '#control-plane/api/calls.ts'
import {
  CUSTOM_TAG,
  type BodyOf,
  type Contract,
  type FieldsOf,
  type ParamsOf,
  type ResponseOf,
} from '#shared/api/contract.ts'
import {
  defineCommand,
  type Command,
  type CommandSpec,
  type OptionSpecs,
  type PositionalSpecs,
} from '#shared/registry/command.ts'
import type { ExitCode } from '#shared/registry/exit-codes.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'

/** Describes a call. `query` has a zod schema for each parameter, and `body` and `response` are zod schemas. */
type CallSpec = Pick<
  Contract,
  'id' | 'route' | 'summary' | 'need' | 'query' | 'body' | 'response'
> & {
  /** The handler uses `maySee` for all that it returns or changes. Otherwise, tokens that are limited to a label get 403. */
  readonly isScoped?: true
}

/**
 * Defines a call of the admin API, for `calls` of an extension's `node` part. The node that receives it checks the caller's right,
 * validates the input, and responds with what the handler returns.
 *
 * @example
 * const countNotes = defineCall(
 *   {
 *     id: 'countNotes',
 *     route: 'GET /v1/note-count',
 *     summary: 'Count the notes',
 *     need: { right: 'read', kind: 'Note' },
 *     response: z.strictObject({ count: z.int() }),
 *   },
 *   () => ({ count: notes.size }),
 * )
 */
export function defineCall<const Spec extends CallSpec>(
  spec: Spec,
  handler: (input: {
    readonly params: ParamsOf<Spec>
    readonly query: FieldsOf<Spec, 'query'>
    readonly body: BodyOf<Spec>
    /** Whether the caller's token may read the definition with this name. */
    readonly maySee: (kind: Kind, name: string) => boolean
  }) => ResponseOf<Spec> | Promise<ResponseOf<Spec>>,
): Omit<Call, 'contract'> & { readonly contract: Spec & Pick<Contract, 'tag'> } {
  const contract = { ...spec, tag: CUSTOM_TAG }
  return {
    contract,
    async handle(api, request, response) {
      refuseLimitedCaller(spec, api.authenticator.admitted(request).caller)
      const { localCall } = await import('#control-plane/api/calls.ts')
      const { seenByName } = await import('#control-plane/api/definitions/shown.ts')
      const maySee = seenByName(api, request)
      // The node has validated the input with these schemas.
      const call = localCall<Contract>(contract, ({ params, query }, body) =>
        handler({ params, query, body, maySee } as never),
      )
      await call.handle(api, request, response)
    },
  }
}

/** The core cannot tell which definitions a handler uses, so it cannot apply the team of a token. Throws FORBIDDEN. */
function refuseLimitedCaller(
  { isScoped }: CallSpec,
  { team }: { readonly team?: string | undefined },
): void {
  if (team === undefined || isScoped === true) return
  const detail = `This call concerns all definitions, but the token is for the team ${team}: use one without a team.`
  throw new RaftwayError('FORBIDDEN', detail)
}

/**
 * Like `defineCommand`, for a command that calls the admin API. It adds `--control`, `--context` and the options for tokens, and `run`
 * gets a client for that cluster.
 *
 * @example
 * await defineClientCommand({
 *   usage: 'note-count',
 *   summary: 'Count the notes',
 *   examples: [['raftway note-count', 'In the current context']],
 *   positionals: {},
 *   options: {},
 *   async run(_args, terminal, client) {
 *     printJson(terminal, await client.call(countNotes.contract))
 *     return EXIT.ok
 *   },
 * })
 */
export async function defineClientCommand<
  const O extends OptionSpecs,
  const P extends PositionalSpecs,
>(
  spec: Omit<CommandSpec<O, P>, 'run'> & {
    run(
      ...args: [...Parameters<CommandSpec<O, P>['run']>, client: Pick<ControlClient, 'call'>]
    ): Promise<ExitCode>
  },
): Promise<Command> {
  const { CONTROL_OPTION, withClient } = await import('#cli/client/client-options.ts')
  return defineCommand({
    ...spec,
    options: { ...spec.options, ...CONTROL_OPTION },
    // The arguments have the members of both sets of options.
    run: (args, terminal) =>
      withClient(args as never, terminal, (client) => spec.run(args as never, terminal, client)),
  })
}
