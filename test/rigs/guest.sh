#!/bin/bash
# Checks the installed package on a stock Linux system: Debian 14 with its own kernel, systemd, cgroup v2 and AppArmor.
# QEMU emulates that guest in software, without a network. The rig needs root, an x86-64 machine, Docker 23 or later
# with Compose 2 and buildx, and the Debian packages mmdebstrap, qemu-system-x86 and openssh-client.
#   check          up, then run the checks as an ordinary user, then down. It takes about 30 CPU minutes
#   up             build the guest's disk from this checkout, and boot it
#   run COMMAND... run a shell command in the guest as that user
#   down           power the guest off. Its Debian files and its console log remain in GUEST_RIG
set -euo pipefail

script=$(realpath "$0")
checkout=${script%/test/rigs/*}
state=${GUEST_RIG:-/var/tmp/firedrill-guest}
root=$state/root
home=$root/home/user
port=${GUEST_RIG_PORT:-22422}

fail() { echo "guest rig: $*" >&2; exit 1; }

# Usage: login USER COMMAND...
login() {
  ssh -q -F none -i "$state/key" -p "$port" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
    -o ConnectTimeout=60 "$1@127.0.0.1" "${@:2}"
}

install_debian() {
  local packages=linux-image-cloud-amd64,tiny-initramfs,systemd-sysv,udev,kmod,mount,libpam-systemd,dbus-user-session
  packages+=,apparmor,openssh-server,docker.io,docker-cli,docker-compose,iptables,iproute2,procps,passwd,libatomic1
  local new=$state/new-root
  rm -rf --one-file-system "$new" "$state/key"
  mmdebstrap --variant=apt --include=$packages --dpkgopt=force-unsafe-io \
    --aptopt="$(apt-config dump Acquire::Check-Valid-Until)" forky "$new"
  ssh-keygen -q -t ed25519 -N '' -f "$state/key"
  chroot "$new" useradd --create-home --shell /bin/bash --groups docker user
  install -Dm600 "$state/key.pub" "$new/root/.ssh/authorized_keys"
  install -Dm600 "$state/key.pub" "$new/home/user/.ssh/authorized_keys"
  printf '[Match]\nName=en*\n[Network]\nAddress=10.0.2.15/24\nGateway=10.0.2.2\n' >"$new/etc/systemd/network/en.network"
  echo guest >"$new/etc/hostname"
  echo '127.0.0.1 localhost guest' >"$new/etc/hosts"
  echo 'nameserver 127.0.0.1' >"$new/etc/resolv.conf"
  chroot "$new" systemctl -q enable systemd-networkd
  chroot "$new" systemctl -q mask systemd-networkd-wait-online apt-daily.timer apt-daily-upgrade.timer
  chroot "$new" sh -c 'mktirfs -o /initrd -m no -M no --include-modules=virtio_pci,virtio_blk,ext4 $(ls /lib/modules)'
  mv "$new" "$root"
}

# The guest can neither download nor build in reasonable time, so it receives the package's cache and all images.
install_firedrill() {
  "$checkout/firedrill" test --help >/dev/null
  local node=("$checkout"/.firedrill/toolchain/node_modules/node-*/bin/node) prefix=$root/usr/local tarball
  install "${node[0]}" "$prefix/bin/node"
  tarball=$(npm --prefix "$checkout" run --silent package -- "$state")
  npm install --global --ignore-scripts --prefix "$prefix" "$state/$tarball"
  local installed=(env "XDG_CACHE_HOME=$home/.cache" "PATH=$prefix/bin:$PATH" firedrill)
  "${installed[@]}" doctor --smoke

  rm -rf "$home/app"
  cp -r "$checkout/test/fixtures/hardened" "$home/app"
  cat >"$home/app/compose.guest.yaml" <<'END'
services:
  app: { build: !reset null, image: guest-app }
  db: { build: !reset null, image: guest-db }
END
  sed -i 's/^compose: .*/compose: [compose.yaml, compose.guest.yaml]/' "$home/app/firedrill.yaml"
  docker compose --project-name guest --file "$home/app/compose.yaml" build

  # Another checkout may have moved the tag "latest", so the images are selected by the tag of their source version.
  local bases images tag
  tag=$("${installed[@]}" up --build-only --topology "$home/app/firedrill.yaml" | sed -n 's/.*, tag //p')
  chroot "$root" chown -R user: /home/user
  bases=$(docker images --format '{{.Repository}}:{{.Tag}}' -f reference=debian:trixie-slim -f reference=firedrill-base)
  images=$(docker image inspect --format '{{join .RepoTags " "}}' firedrill-{debian,runtime,node,pod,disks}:"$tag")
  # shellcheck disable=SC2086 # Both variables are lists of names.
  docker save --output "$root/images.tar" $bases $images guest-app guest-db
  docker rmi guest-app guest-db
}

up() {
  [[ ! -e $state/pid ]] || fail "a guest already exists in $state. Run \"down\" first."
  mkdir -p "$state"
  [[ -d $root ]] || install_debian
  install_firedrill
  mke2fs -q -F -t ext4 -d "$root" "$state/disk.raw" 20G
  rm "$root/images.tar"
  # With -icount, the guest's clock counts instructions. No timeout then depends on the speed or load of this machine.
  qemu-system-x86_64 -accel tcg,tb-size=1024 -icount shift=0,sleep=on -cpu Nehalem -smp 1 -m 4G -display none \
    -daemonize -pidfile "$state/pid" -serial "file:$state/console.log" -device virtio-rng-pci \
    -kernel "$root"/boot/vmlinuz-* -initrd "$root/initrd" \
    -append 'root=/dev/vda rootfstype=ext4 rw console=ttyS0 mitigations=off norandmaps quiet' \
    -drive "file=$state/disk.raw,format=raw,if=virtio,cache=unsafe" \
    -nic "user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:$port-:22"
  local deadline=$((SECONDS + 1800))
  until login root docker version &>/dev/null; do
    ((SECONDS < deadline)) || fail "Docker did not start in the guest. See $state/console.log."
    sleep 5
  done
  login root docker load --input /images.tar
}

down() {
  if [[ -e $state/pid ]]; then pkill --pidfile "$state/pid" qemu-system || true; fi
  rm -f "$state/pid" "$state/disk.raw"
}

check() {
  up
  trap down EXIT
  login user sh -ex <<'END'
id
uname -r
docker info --format '{{.ServerVersion}}, cgroup v{{.CgroupVersion}}, {{.CgroupDriver}}, {{.SecurityOptions}}' |
  grep 'cgroup v2, systemd, .*apparmor'
firedrill doctor --smoke </dev/null
cd app
FIXED=1 firedrill run --case new-address --no-dashboard </dev/null
firedrill down </dev/null
test -z "$(docker ps --all --quiet)"
END
  local kernel_log
  kernel_log=$(login root dmesg)
  ! grep 'apparmor="DENIED"' <<<"$kernel_log" || fail 'AppArmor denied an operation.'
  echo 'The guest passed every check.'
}

((EUID == 0)) || fail "building the guest's disk requires root. Run this as root."
case ${1:-}/${2:-} in
  check/ | up/ | down/) "$1" ;;
  run/?*) login user "${@:2}" ;;
  *) fail 'usage: check | up | run COMMAND... | down' ;;
esac
