// Programs that come from the packages of Debian or Ubuntu.
import { spawnSync } from 'node:child_process'
import { systemProgramOf } from './recipe.ts'

/** Program → the package that contains it. `|` separates the names in different releases. */
export const PACKAGES: Readonly<Record<string, string>> = {
  'apt-ftparchive': 'apt-utils',
  buildah: 'buildah',
  chromium: 'chromium',
  createrepo_c: 'createrepo-c',
  curl: 'curl',
  dnf: 'dnf',
  'docker-registry': 'docker-registry',
  'dpkg-deb': 'dpkg',
  git: 'git',
  gpg: 'gnupg',
  h2load: 'nghttp2-client',
  haproxy: 'haproxy',
  ip: 'iproute2',
  java: 'default-jdk-headless',
  javac: 'default-jdk-headless',
  libfaketime: 'libfaketime',
  mmdebstrap: 'mmdebstrap',
  modsecurity: 'libnginx-mod-http-modsecurity',
  'modsecurity-crs': 'modsecurity-crs',
  mount: 'mount',
  mvn: 'maven',
  nft: 'nftables',
  nginx: 'nginx',
  nsenter: 'util-linux',
  openssl: 'openssl',
  pkill: 'procps',
  prometheus: 'prometheus',
  promtool: 'promtool | prometheus',
  python3: 'python3-venv',
  rpmbuild: 'rpm',
  rsyslogd: 'rsyslog',
  'ssh-keygen': 'openssh-client',
  script: 'bsdutils',
  skopeo: 'skopeo',
  traffic_server: 'trafficserver',
  unshare: 'util-linux',
  unzip: 'unzip',
  varnishd: 'varnish',
  wrk: 'wrk',
}

// Debian starts a server when it installs one, unless policy-rc.d forbids it.
const INSTALL = `
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  trap "rm -f $policy" EXIT
  printf '#!/bin/sh\\nexit 101\\n' > $policy
  chmod +x $policy
fi
export DEBIAN_FRONTEND=noninteractive
apt-get update -q
apt-get satisfy -q -y --no-install-recommends -o DPkg::Lock::Timeout=300 "$@"`

/** Whether this process runs as root. */
export function isRoot(): boolean {
  return process.getuid?.() === 0
}

/** Returns the command that installs the packages of these programs. It uses sudo if necessary. */
export function aptCommand(programs: readonly string[]): readonly [string, ...string[]] {
  const packages = new Set(programs.flatMap((program) => PACKAGES[program] ?? []))
  const command = ['bash', '-ec', INSTALL, 'apt', ...packages] as const
  return isRoot() ? command : ['sudo', '-n', ...command]
}

/** Returns why a program of the operating system is missing and cannot be installed, or null if there is no obstacle. */
export function obstacleTo(program: string): string | null {
  if (systemProgramOf(program) !== null) return null
  const name = PACKAGES[program]
  if (name === undefined || systemProgramOf('apt-get') === null)
    return `${program} is not on the PATH; install it first`
  if (isRoot() || spawnSync('sudo', ['-n', 'true']).status === 0) return null
  return `${program} requires root: sudo apt-get satisfy '${name}'`
}
