// @module-tag slow
import { apiContract } from '../../conformance/api.ts'
import { startCluster } from '../../nodes/cluster.ts'

apiContract('three nodes', async () => {
  const running = await startCluster(3)
  return { leader: running.url(0), follower: running.url(1), close: () => running.close() }
})
