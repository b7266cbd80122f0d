import type { ApiContext } from '#control-plane/api/context.ts'
import type { WriteRequest } from '#control-plane/ports.ts'
import { SELF_SERVICE_ROLE } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Developer } from './account.ts'
import type { Portal } from './portals.ts'

/** The action that changes one Consumer. `change` gets it as it is when the write is planned, and may throw. */
export function buildEdit(
  name: string,
  call: string,
  change: (current: Definition | undefined) => Developer,
): WriteRequest['action'] {
  return {
    type: 'edit',
    kind: 'Consumer',
    name,
    asked: { call },
    change(current) {
      const { team, labels, spec } = change(current)
      const parsed = parseDefinition({ kind: 'Consumer', name, team, labels, spec })
      if (parsed.ok) return parsed.value
      throw new RaftwayError('INVALID_DEFINITION', 'The Consumer would not be valid.', {
        issues: parsed.issues,
      })
    },
  }
}

/** Writes in the name of a portal, so that the history can tell it from the changes of operators. Rejects as `ControlPlane.node.write`. */
export async function writeAsPortal(
  api: ApiContext,
  portal: Portal,
  {
    action,
    message,
    client,
  }: Pick<WriteRequest, 'action' | 'message'> & { readonly client: string },
): Promise<void> {
  const author = `portal ${portal.name}`
  const origin = { caller: `portal:${portal.name}`, role: SELF_SERVICE_ROLE, address: client }
  await api.plane.node.write({
    key: null,
    author,
    origin,
    message,
    action,
    ifConfigRevision: null,
    dryRun: false,
  })
}
