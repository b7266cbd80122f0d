import { join } from 'node:path'
import type { NodeExtension } from '../../../control-plane/api/extensions.ts'
import type { AnalyticsOptions } from '../options.ts'
import { ANALYTICS_CALLS } from './calls.ts'
import { EXPORT_CALL } from './export.ts'
import { addAnalyticsMetrics } from './metrics.ts'
import { RECORDS_CALLS } from './records-calls.ts'
import { startTraffic, trafficOf } from './traffic.ts'

/** Free space that is not for records, as a multiple of what the node reserves for itself. */
const RESERVES = 4

/** What analytics adds to a node. */
export const NODE: NodeExtension = {
  calls: [...RECORDS_CALLS, ...ANALYTICS_CALLS, EXPORT_CALL],
  addMetrics(registers, api) {
    const traffic = api === null ? null : trafficOf(api)
    addAnalyticsMetrics(registers, () => (traffic?.hasStore === true ? traffic.store : null))
  },
  async start(api, { options, alarms, tls }) {
    // The node has validated them against the table.
    const { isOn, ...own } = options['analytics'] as AnalyticsOptions
    const dir = join(options.dataDir, 'analytics')
    const freeBytesMin = RESERVES * options.diskReserveBytes
    const analytics = isOn ? { ...own, dir, freeBytesMin } : null
    const traffic = await startTraffic(api, { alarms, tls, analytics })
    return () => traffic.close()
  },
}
