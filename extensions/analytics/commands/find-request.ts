import type { FindRequest, PastRequest } from '#cli/past-requests.ts'
import { ANALYTICS } from '../contracts.ts'

/** Most requests in question are recent, and a search of all records takes much longer. */
const RANGES = ['-1h', '1970-01-01']

/** Finds the record of a request by its id, for `raftway explain --request`. */
export const findRequest: FindRequest = async (client, id) => {
  for (const from of RANGES) {
    const query = { from, filter: [`requestId:${id}`] }
    const found = await client.call(ANALYTICS.listRequests, { query })
    // In a filter, `*` matches any text.
    const items = found.items.filter(({ requestId }) => requestId === id)
    const [newest] = items
    if (newest === undefined) continue
    // Internal APIs write records with the same id. That of the client's request encloses them.
    const [outermost = newest] = items
      .filter(
        (each) => Date.parse(each.time) + Number(each['durationMs']) + 1 >= Date.parse(newest.time),
      )
      .sort((a, b) => Number(b['durationMs']) - Number(a['durationMs']))
    return outermost as PastRequest // Records have all fields.
  }
  return null
}
