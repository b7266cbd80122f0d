import { join } from 'node:path'
import type { RunningGateway } from '#gateway/main.ts'
import { checkPortIsFree } from '#gateway/process/worker-pool.ts'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'

/**
 * Returns the default addresses of a sidecar: the ports of its last run, or free ones. While no node is reachable, callers know only the
 * old mesh port. A fixed default would not do: after a restart, an application could reach the outbound port of another service.
 */
export async function choosePorts(
  dataDir: string,
): Promise<Readonly<Record<'mesh' | 'outbound' | 'status', string>>> {
  const saved = new Map(await openFile(dataDir, SILENT).read())
  const choose = async (name: string, host: string): Promise<string> => {
    const port = saved.get(name) ?? 0
    return checkPortIsFree({ host, port }).then(
      () => `${host}:${port}`,
      () => `${host}:0`,
    )
  }
  return {
    mesh: await choose('mesh', '0.0.0.0'),
    outbound: await choose('outbound', '127.0.0.1'),
    status: await choose('status', '127.0.0.1'),
  }
}

/** Stores the ports for the next run. Never rejects. */
export function savePorts(dataDir: string, gateway: RunningGateway, logger: Logger): Promise<void> {
  const ports = { ...gateway.otherPorts, status: gateway.statusPort }
  return openFile(dataDir, logger).write(Object.entries(ports))
}

function openFile(dataDir: string, logger: Logger): KeptList<readonly [string, number]> {
  return new KeptList(join(dataDir, 'ports'), 'the ports of this sidecar', logger)
}
