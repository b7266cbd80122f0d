# Part of the scripts of all packages. A process loads code on demand, and an upgrade replaces its files. So the command runs
# hard links to them, which are deleted by a later upgrade when no process uses their Node any more.
versions=/usr/lib/raftway-versions
mkdir -p -m 755 $versions
for version in $versions/v.*; do
  is_used=no
  for program in $versions/current/bin/node /proc/[0-9]*/exe; do
    [ ! "$program" -ef "$version/bin/node" ] || is_used=yes
  done
  [ $is_used = yes ] || rm -rf "$version"
done
version=$(mktemp -d $versions/v.XXXXXXXX)
cp -alT /usr/lib/raftway "$version"
ln -sfT "$version" $versions/next
mv -T $versions/next $versions/current
RELOAD_FAILED='The gateway still runs the previous version. See "journalctl -u raftway-gateway", then run "systemctl reload raftway-gateway".'
