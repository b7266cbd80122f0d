// The part of `kubernetes-node` that runs outside the namespaces. kubernetes-node-inside.ts runs in them.
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { connect, createServer, type Server as NetServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { isRoot } from '../../install/debian.ts'
import { Unavailable, type Details, type Server } from '../server.ts'
import { controlPlaneSteps, KUBERNETES } from './kubernetes.ts'

/** The node's address. kubernetes-node.sh assigns it. */
export const NODE_ADDRESS = '192.0.2.1'

// The packages are unpacked, not installed, so that they cannot change the machine. Then busybox becomes an image.
const RUNTIME = `
apt-get -o APT::Sandbox::User=root -qq download containerd runc busybox-static iptables libxtables12 libip4tc2 libip6tc2
for file in *.deb; do dpkg -x "$file" debian; rm "$file"; done
mkdir -p image/files/{bin,tmp}
cd image
cp ../debian/bin/busybox files/bin
chmod 1777 files/tmp
for name in $(files/bin/busybox --list | grep -vx busybox); do ln -s busybox "files/bin/$name"; done
tar -C files -cf layer.tar .
echo '{"os":"linux","architecture":"'$(dpkg --print-architecture)'","config":{"Env":["PATH=/bin"],"Cmd":["sleep","inf"]},
  "rootfs":{"type":"layers","diff_ids":["sha256:'$(sha256sum layer.tar | cut -c-64)'"]}}' > config.json
echo '[{"Config":"config.json","RepoTags":["localhost/busybox:1"],"Layers":["layer.tar"]}]' > manifest.json
tar -cf ../busybox.tar manifest.json config.json layer.tar
cd ..
rm -r image`

/** Has its own network, mounts, processes and cgroups, which all disappear when it stops. */
export const KUBERNETES_NODE: Server = {
  name: 'kubernetes-node',
  version: KUBERNETES.version,
  license: KUBERNETES.license,
  about: 'Kubernetes with one node that runs pods',
  system: ['ip', 'nft', 'openssl', 'unshare', 'unzip'],
  steps: [
    ...controlPlaneSteps('cni-plugins=1.3.0', 'coredns=1.8.4'),
    { using: 'apt-get', script: RUNTIME },
  ],
  async start({ dir, home, port, processes }) {
    if (!isRoot()) throw new Unavailable('kubernetes-node requires root')
    if (!existsSync('/sys/fs/cgroup/memory/tasks'))
      throw new Unavailable('kubernetes-node requires cgroups v1')
    for (const name of ['ready.json', 'api.sock']) rmSync(`${dir}/${name}`, { force: true })
    const api = relay(() => connect(`${dir}/api.sock`))
    await once(api.listen(port, '127.0.0.1').unref(), 'listening')
    const inside = [
      process.execPath,
      join(import.meta.dirname, 'kubernetes-node-inside.ts'),
      home,
      dir,
      port,
    ]
    const pid = await processes.serve(join(import.meta.dirname, 'kubernetes-node.sh'), inside, {
      ready: port,
    })
    const ready = processes.until('the node', async () => existsSync(`${dir}/ready.json`))
    const failure = await Promise.race([ready, processes.ended])
    if (typeof failure === 'string') throw new Error(failure)
    const [unshare] = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ')
    return {
      ...(JSON.parse(readFileSync(`${dir}/ready.json`, 'utf8')) as Details),
      address: NODE_ADDRESS,
      enter: ['nsenter', `--net=/proc/${unshare}/ns/net`],
      ctr: [
        `${home}/debian/usr/bin/ctr`,
        '--address',
        `${dir}/containerd.sock`,
        '--namespace',
        'k8s.io',
      ],
    }
  },
}

/** Returns a server that forwards each connection to a new socket from `open`. */
export function relay(open: () => Socket): NetServer {
  return createServer({ allowHalfOpen: true }, (socket) => {
    const other = open()
    for (const [from, to] of [
      [socket, other],
      [other, socket],
    ] as const) {
      from.unref().on('error', () => to.destroy())
      from.pipe(to)
    }
  })
}
