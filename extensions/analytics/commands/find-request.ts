import { HOPS_MAX, type FindRecords, type PastRequest } from '#cli/past-requests.ts'
import { ANALYTICS } from '../contracts.ts'

/** Most requests in question are recent, and a search of all records takes much longer. */
const RANGES = ['-1h', '1970-01-01']

/** Finds the records of a request by its id, for `raftway explain --request`. */
export const findRecords: FindRecords = async (client, id) => {
  for (const from of RANGES) {
    const query = { from, filter: [`requestId:${id}`], limit: HOPS_MAX }
    const found = await client.call(ANALYTICS.listRequests, { query })
    // In a filter, `*` matches any text.
    const items = found.items.filter(({ requestId }) => requestId === id)
    if (items.length > 0) return items as PastRequest[] // Records have all fields.
  }
  return []
}
