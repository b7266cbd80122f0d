import { join } from 'node:path'
import type { CheckedServerOptions } from '../../../control-plane/options.ts'
import type { StoreOptions } from './protocol.ts'

/** Free space that is not for records, as a multiple of what the node reserves for itself. */
const RESERVES = 4

/** The options of a node's store of access records. Null if it keeps none. */
export function storeOptions(options: CheckedServerOptions): StoreOptions | null {
  const { dataDir, analytics, diskReserveBytes } = options
  if (analytics === null) return null
  const dir = join(dataDir, 'analytics')
  return { ...analytics, dir, freeBytesMin: RESERVES * diskReserveBytes }
}
