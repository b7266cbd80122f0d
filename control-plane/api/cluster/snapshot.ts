import { CLUSTER } from '#shared/api/cluster.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import { type Call, type IncomingCall, rawCall } from '../calls.ts'
import { drained } from '../response.ts'
import type { OutgoingBackup } from '../../ports.ts'

/** Concurrent backups of one node. Each one delays the removal of deleted data. @limit Cluster and admin API */
const BACKUPS_MAX = 2
/** How long a backup download may stall before the client is disconnected. */
const BACKUP_STALL_MS_MAX = 30_000

/** `GET /v1/snapshot`: a backup of the whole replicated state, with token hashes and sealed secrets, in one file. */
export function snapshotCall(): Call {
  let open = 0
  return rawCall(CLUSTER.getSnapshot, async (call) => {
    const { api, request, response } = call
    // Each backup keeps data on disk that is deleted in the meantime, so their number is limited.
    if (open >= BACKUPS_MAX) {
      const detail = `This node already serves ${BACKUPS_MAX} backups (BACKUPS_MAX).`
      throw new RaftwayError('OVERLOADED', detail)
    }
    await using stack = new AsyncDisposableStack()
    open++
    stack.defer(() => void open--)
    const backup = await api.plane.node.openBackup()
    stack.defer(() => backup.close())
    stack.defer(
      api.authenticator.watchOver(request, (code, reason) => {
        api.logger.warn({ code, reason }, 'a backup was aborted')
        response.destroy()
      }),
    )
    await send(backup, call)
  })
}

async function send(
  backup: OutgoingBackup,
  { api, request, response }: IncomingCall<typeof CLUSTER.getSnapshot>,
): Promise<void> {
  const { clusterId, revision } = backup
  response.setHeader('Raftway-Revision', revision)
  response.setHeader('Content-Type', 'application/octet-stream')
  const name = `raftway-${clusterId.slice(0, 8)}-${revision}.backup`
  response.setHeader('Content-Disposition', `attachment; filename="${name}"`)
  if (request.method === 'HEAD') {
    response.end()
    return
  }
  try {
    for await (const piece of backup.pieces()) {
      if (response.destroyed) return
      if (api.isStopping()) throw new RaftwayError('STOPPING', 'This node is stopping.')
      if (response.write(piece)) await yieldToEventLoop()
      else await drained(response, BACKUP_STALL_MS_MAX)
    }
    response.end()
  } catch (error) {
    // The headers are already sent. The client detects the failure by the missing footer.
    api.logger.warn({ reason: describeError(error) }, 'a backup was aborted')
    response.destroy()
  }
}
