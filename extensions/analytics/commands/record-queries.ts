import { HOPS_MAX, type PastRequest, type RecordQueries } from '#cli/past-requests.ts'
import { ApiProblem } from '#cli/command/failures.ts'
import { ANALYTICS } from '../contracts.ts'

/** Most requests in question are recent, and a search of all records takes much longer. */
const RANGES = ['-1h', '1970-01-01']

/** For `raftway explain --request`, and the column "last used" of keys. */
export const RECORD_QUERIES: RecordQueries = {
  async findRequest(client, id) {
    for (const from of RANGES) {
      const query = { from, filter: [`requestId:${id}`], limit: HOPS_MAX }
      const found = await client.call(ANALYTICS.listRequests, { query })
      // In a filter, `*` matches any text.
      const items = found.items.filter(({ requestId }) => requestId === id)
      if (items.length > 0) return items as PastRequest[] // Records have all fields.
    }
    return []
  },

  async findKeyUses(client, name) {
    try {
      const { items, missing } = await client.call(ANALYTICS.listKeyUses, { params: { name } })
      // A key that looks unused may be revoked, so partial data is worse than none.
      return missing.length > 0 ? null : new Map(items.map((each) => [each.key, each.lastUsedAt]))
    } catch (error) {
      if (error instanceof ApiProblem) return null
      throw error
    }
  },
}
