import { chmod, mkdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ARCHITECTURES, packageVersion, type Build } from './architectures.ts'
import { OPTION_FILES, OPTIONS_MODE, setUpScript, writeMachineFiles } from './machine-files.ts'
import { run } from './run.ts'

/** Builds an RPM package from `tree`, which contains the program. Returns its path. */
export async function makeRpm(build: Build, tree: string): Promise<string> {
  await writeMachineFiles(tree, {
    version: build.version,
    zshDir: 'usr/share/zsh/site-functions',
  })
  await run('chmod', ['-R', 'u=rwX,go=rX', tree])
  for (const file of OPTION_FILES) await chmod(join(tree, file), OPTIONS_MODE)
  const top = join(build.work, 'rpmbuild')
  await mkdir(top)
  const version = packageVersion(build.version)
  const architecture = ARCHITECTURES[build.architecture].rpm
  const spec = join(top, 'raftway.spec')
  await writeFile(spec, specOf({ version, tree, setUp: await setUpScript() }))
  const options = ['--quiet', '--target', `${architecture}-linux`, '--define', `_topdir ${top}`]
  await run('rpmbuild', ['-bb', ...options, spec], { env: { SOURCE_DATE_EPOCH: build.epoch } })
  const name = `raftway-${version}-1.${architecture}.rpm`
  await rename(join(top, 'RPMS', architecture, name), join(build.out, name))
  return join(build.out, name)
}

/** The first lines keep rpmbuild from changing the files, and from noting when and where it ran. */
function specOf(given: {
  readonly version: string
  readonly tree: string
  readonly setUp: string
}): string {
  return `%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _buildhost localhost
%global _binary_payload w9.zstdio
%global clamp_mtime_to_source_date_epoch 1
%global use_source_date_epoch_as_buildtime 1

Name: raftway
Version: ${given.version}
Release: 1
Summary: API gateway fleet that configures itself
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= 2.28, libatomic, libstdc++
Requires(pre): shadow-utils
Requires(post): shadow-utils, coreutils

%description
A small Raft cluster, the control plane, keeps your definitions. Stateless gateways follow it and serve the traffic. This
package has a node, a gateway, the command line and the web console.

%install
cp -a ${given.tree}/. %{buildroot}/

%files
%defattr(-, root, root)
%dir /etc/raftway
${OPTION_FILES.map((file) => `%config(noreplace) %attr(600, root, root) ${file}`).join('\n')}
/usr/bin/raftway
/usr/lib/raftway
/usr/lib/systemd/system/raftway-*.service
/usr/share/bash-completion/completions/raftway
%doc /usr/share/doc/raftway
/usr/share/man/man1/raftway*
/usr/share/zsh/site-functions/_raftway

%post
${given.setUp}
[ ! -d /run/systemd/system ] || systemctl daemon-reload
if [ "$1" = 1 ]; then
  echo 'To start a node: systemctl enable --now raftway-server'
  echo 'Its first admin token is then in /var/lib/raftway/admin.token. See /usr/share/doc/raftway/docs/operate/install.md'
fi

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl --quiet disable --now raftway-gateway.service raftway-server.service || true
fi

%postun
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # A process of the old version would load parts of the new one.
  [ "$1" = 0 ] || systemctl try-restart raftway-server.service raftway-gateway.service || true
fi
`
}
