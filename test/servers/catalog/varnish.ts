import { targetOf, type Server } from '../server.ts'

/** A rival in the cache benchmark. */
export const VARNISH: Server = {
  name: 'varnish',
  version: 'system',
  license: 'BSD-2-Clause',
  about: 'Varnish in front of --target, with one thread pool',
  system: ['varnishd'],
  async start(launch) {
    const { dir, port, processes } = launch
    const addresses = ['-a', `127.0.0.1:${port}`, '-b', targetOf(launch).host]
    const storage = ['-n', `${dir}/work`, '-s', 'malloc,1g']
    const args = ['-F', '-j', 'none', ...addresses, ...storage, '-p', 'thread_pools=1']
    await processes.serve('varnishd', args, { ready: port })
    return { url: `http://127.0.0.1:${port}` }
  },
}
