# Boots the systemd of a root folder, in namespaces of its own. It has the network of nobody, and sees no process of ours.
# Started by `unshare`. $1: the folder. $2: a name for its control group. Messages of systemd go to the file $1.log.
set -e
root=$1
if [ $# = 2 ]; then
  # Machines that shared a control group would take each other's services for their own.
  mount -t cgroup2 cgroup2 "$root/mnt"
  mkdir "$root/mnt/$2"
  echo 0 >"$root/mnt/$2/cgroup.procs"
  umount "$root/mnt"
  exec unshare --cgroup bash "$0" "$root"
fi
exec 2>"$root.log"
ip link set lo up
mount --bind "$root" "$root"
for folder in run tmp dev; do mount -t tmpfs tmpfs "$root/$folder"; done
mount -t sysfs sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t proc proc "$root/proc"
for device in null zero full random urandom tty; do
  touch "$root/dev/$device"
  mount --bind "/dev/$device" "$root/dev/$device"
done
mkdir "$root/dev/pts" "$root/dev/shm"
mount -t devpts devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
ln -s /proc/self/fd "$root/dev/fd"
touch "$root/dev/kmsg"
mount --bind "$root.log" "$root/dev/kmsg"
cd "$root"
mkdir .old
pivot_root . .old
exec env -i container=lxc PATH=/usr/sbin:/usr/bin:/sbin:/bin /bin/sh -c \
  'umount -l /.old; rmdir /.old; exec /lib/systemd/systemd --log-target=kmsg'
