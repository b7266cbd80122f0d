import type { Request, Response } from 'express'
import { describeError, RaftwayError } from '../../../shared/errors.ts'
import type { OutgoingBackup } from '../../ports.ts'
import { otherWork } from '../../../shared/process/turns.ts'
import type { Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { Query } from '../bodies/query.ts'
import { CONSISTENCY, finishRead } from '../definitions/reads.ts'

/** Concurrent backups of one node. Each one delays the removal of deleted data. @limit Cluster and admin API */
const BACKUPS_MAX = 2
/** How long a client may receive nothing of its backup before it is disconnected. */
const BACKUP_STALL_MS_MAX = 30_000

/** `GET /v1/snapshot`: a backup of the whole replicated state in one file. */
export function snapshotCalls(api: ApiContext): Call[] {
  const service = new BackupService(api)
  return [
    {
      path: '/v1/snapshot',
      isOpenEnded: true,
      methods: {
        get: {
          // The backup contains token hashes and sealed secrets.
          need: { right: 'operate' },
          handle: (_api, request, response) => service.serve(request, response),
        },
      },
    },
  ]
}

class BackupService {
  readonly #api: ApiContext
  #open = 0

  constructor(api: ApiContext) {
    this.#api = api
  }

  /** Sends a backup with everything that was acknowledged before the call. Throws NO_LEADER, TIMEOUT or OVERLOADED. */
  async serve(request: Request, response: Response): Promise<void> {
    const query = new Query(request.url, [CONSISTENCY])
    await finishRead(this.#api, query)
    // Each backup keeps data on disk that is deleted in the meantime, so their number is limited.
    if (this.#open >= BACKUPS_MAX) {
      const detail = `This node already serves ${BACKUPS_MAX} backups (BACKUPS_MAX).`
      throw new RaftwayError('OVERLOADED', detail)
    }
    this.#open++
    try {
      const backup = await this.#api.plane.openBackup()
      const forget = this.#api.authenticator.watchOver(request, (code, reason) => {
        this.#api.logger.warn({ code, reason }, 'a backup was aborted')
        response.destroy()
      })
      try {
        await this.#send(backup, request, response)
      } finally {
        forget()
        await backup.close()
      }
    } finally {
      this.#open--
    }
  }

  async #send(backup: OutgoingBackup, request: Request, response: Response): Promise<void> {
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
        if (this.#api.isStopping()) throw new RaftwayError('STOPPING', 'This node is stopping.')
        if (response.write(piece)) await otherWork()
        else await untilDrained(response)
      }
      response.end()
    } catch (error) {
      // The headers are already sent. The client detects the failure by the missing footer.
      this.#api.logger.warn({ reason: describeError(error) }, 'a backup was aborted')
      response.destroy()
    }
  }
}

/**
 * Resolves when the client has read the pending data or has disconnected. Disconnects a client that reads nothing for
 * too long.
 */
async function untilDrained(response: Response): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const timer = setTimeout(() => response.destroy(), BACKUP_STALL_MS_MAX)
  response.once('drain', resolve)
  response.once('close', resolve)
  await promise
  clearTimeout(timer)
  response.off('drain', resolve)
  response.off('close', resolve)
}
