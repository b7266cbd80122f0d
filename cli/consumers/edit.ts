import type { DefinitionResponse } from '#shared/api/common.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { CLIENT_ROUNDS_MAX } from '#shared/base/bounds.ts'
import type { ControlClient } from '../client/control-client.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { ApiProblem } from '../command/failures.ts'
import { writeAndWait, type WaitArguments } from '../propagation.ts'

type Context = { readonly client: ControlClient; readonly terminal: Terminal }

/** Creates a Consumer or Plan, which must not exist yet. */
export function createDefinition(
  context: Context,
  made: {
    readonly kind: 'Consumer' | 'Plan'
    readonly name: string
    readonly team?: string | undefined
    readonly labels?: Readonly<Record<string, string>> | undefined
    readonly spec: unknown
  },
  args: WaitArguments,
): Promise<DefinitionResponse> {
  const { kind, name, ...body } = made
  const headers = { 'If-None-Match': '*' }
  return writeAndWait(
    context,
    definitionContracts(kind).put,
    { params: { name }, body, headers },
    args,
  )
}

/** Reads a Consumer. */
export function readConsumer(client: ControlClient, name: string): Promise<DefinitionResponse> {
  return client.call(definitionContracts('Consumer').get, { params: { name } })
}

/** Returns the spec of a Consumer. The node has checked it with the same schema. */
export function consumerSpec({ spec }: DefinitionResponse): ConsumerSpec {
  return spec ?? {}
}

/**
 * Changes the current version of a Consumer, and retries if someone else writes in between. Secrets in it are redacted, and keep their
 * stored value.
 */
export async function editConsumer(
  context: Context,
  name: string,
  edit: { readonly change: (spec: ConsumerSpec) => ConsumerSpec; readonly args: WaitArguments },
): Promise<DefinitionResponse> {
  for (let round = 1; ; round++) {
    const standing = await readConsumer(context.client, name)
    const { labels, revision } = standing
    const spec = edit.change(consumerSpec(standing))
    try {
      return await writeAndWait(
        context,
        definitionContracts('Consumer').put,
        {
          params: { name },
          body: labels === undefined ? { spec } : { labels, spec },
          headers: { 'If-Match': `"${revision}"` },
        },
        edit.args,
      )
    } catch (error) {
      const isConflict = error instanceof ApiProblem && error.code === 'REVISION_CONFLICT'
      if (!isConflict || round >= CLIENT_ROUNDS_MAX) throw error
    }
  }
}
