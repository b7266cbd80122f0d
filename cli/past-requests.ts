import { SERVICES } from './extensions.ts'
import { UsageError } from '#shared/command/failures.ts'
import type { CoreRecord } from '#shared/records/access-record.ts'
import type { ControlClient } from './client.ts'

/** The fields of an access record that explain a request. `time` is in UTC. */
export type PastRequest = { readonly time: string } & Pick<
  CoreRecord,
  | 'gateway'
  | 'group'
  | 'revision'
  | 'rollout'
  | 'method'
  | 'scheme'
  | 'host'
  | 'path'
  | 'query'
  | 'status'
  | 'code'
  | 'reason'
  | 'route'
>

/** Finds the newest request with an id. Null: there is no such record. */
export type FindRequest = (client: ControlClient, id: string) => Promise<PastRequest | null>

declare module '#shared/extension.ts' {
  interface Services {
    /** In commands: searches stored access records, for `raftway explain --request`. */
    findRequest: FindRequest
  }
}

/** Asks the extension that stores access records. Throws UsageError if there is none. */
export const findRequest: FindRequest = async (client, id) => {
  const find = SERVICES.find('findRequest')
  if (find !== null) return find(client, id)
  throw new UsageError('this build stores no access records: use --revision with METHOD URL')
}
