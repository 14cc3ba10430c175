#!/bin/bash
# bench.sh [apus] [libvirt] - compares Apus with libvirt under nested KVM, with vhost-net and kernel disks, and prints rows for Bench/README.md.
#
# Uses the running hosts of `kvm.sh cluster`, on which no other VM should run. In each of RUNS runs (default: 3), the sides boot the same guest in
# random order, on the same extent of the same LUN. Both measure its load, and in the first MIGRATIONS runs (default: 2) also a live migration.
# apusd and libvirtd run all the time. With an argument it measures only that side and keeps the other side's last results. Needs root.
# STORAGE=local compares a thick disk in the volume directory of `single.sh --bench` with a preallocated raw file on the same file system.
# shellcheck source=Lab/hosts/kvm-common.sh
. "$(dirname "$(realpath "$0")")/kvm-common.sh"
KEEP=1
results=$share/bench
runs=${RUNS:-3} migrations=${MIGRATIONS:-2} number=3
command_line='console=ttyS0 quiet cryptomgr.notests mitigations=off init_on_alloc=0 apus.load=/dev/vda'
storage=${STORAGE:-san} volume=vms disk_type=block disk_source="dev='/dev/mapper/libvirt-bench'" raw_file=/var/lib/apus-volumes/libvirt-bench.raw
if [ "$storage" = local ]; then nodes=(n1) migrations=0 volume=local disk_type=file disk_source="file='$raw_file'"; fi

# measure_load SIDE - appends the guest's network and disk rates to the files SIDE.NAME.
measure_load() {
  local json name
  # The first requests of a boot also pay for translating the code.
  at_client timeout 600 "$client" load "$(address_of $number)" --seconds 0.5 >/dev/null || die "$1: the warm-up failed"
  json=$(at_client timeout 600 "$client" load "$(address_of $number)" --seconds 2) || die "$1: the load measurement failed"
  echo "$1, load: $json"
  for name in receiveMbit sendMbit requests read1 read32 write1 write32 readMB writeMB; do field $name <<<"$json" >>"$results/$1.$name"; done
}

# measure_migration SIDE - migrates the guest from n1 to n2 with the function migrate_SIDE.
measure_migration() {
  local start milliseconds probe=$results/probes/probe-7.json
  start_probes "$results/probes" $number 7
  sleep 3
  start=$(date +%s%N)
  "migrate_$1" || die "$1: the migration failed"
  milliseconds=$((($(date +%s%N) - start) / 1000000))
  sleep 5
  stop_probes
  echo "$1, migration: $milliseconds ms, $(cat "$probe")"
  awk "BEGIN { print $milliseconds / 1000 }" >>"$results/$1.seconds"
  field gapMaxMs <"$probe" >>"$results/$1.gap"
  field lost <"$probe" >>"$results/$1.lost"
}
migrate_apus() { on n1 600 "apus vm migrate bench --to n2"; }
migrate_libvirt() { on n1 600 "virsh -q migrate --live --tls bench qemu+tcp://n2/system --migrateuri tcp://10.90.0.2"; }

# create_vm - creates the VM unless it exists. It also reserves the extent that libvirt's guest uses.
create_vm() {
  local guest
  guest=$("$here/../guest/build.sh")
  install -m 644 "$guest/vmlinuz" "$guest/initrd.zst" "$share/"
  cat >"$share/bench.yaml" <<YAML
name: bench
memory: 256 MiB
cpu: Nehalem
machine: pc-q35-7.2
firmware: { kernel: /srv/share/vmlinuz, initrd: /srv/share/initrd.zst, commandLine: "$command_line" }
disks: [{ name: root, size: 64 MiB }]
networks: [{ name: lan, bridge: br0, mac: "$(mac_of $number)" }]
YAML
  on n1 300 "apus vm show bench >/dev/null 2>&1 || apus vm create /srv/share/bench.yaml --volume $volume" || die "cannot create the VM"
  [ "$(vm_field bench state)" = stopped ] || on n1 300 "apus vm stop bench --force" || die "cannot stop the VM"
}

# measure_apus RUN
measure_apus() {
  connect_client $number
  on n1 300 "apus vm start bench --on n1" || die "the VM does not start"
  eventually 400 "the VM answers the client" answers $number
  expect_kvm n1 "$(vm_field bench processID)" 1
  measure_load apus
  [ "$1" -gt "$migrations" ] || measure_migration apus
  on n1 300 "apus vm stop bench --force" || die "cannot stop the VM"
}

# map_disk HOST - gives libvirt a disk. Apus maps a thick disk in the same way: linearly onto the multipath device of data1.
map_disk() {
  local offset
  if [ "$storage" = local ]; then on "$1" 120 "fallocate -l 64M $raw_file"; return; fi
  offset=$(vm_field bench byteOffset) || die "cannot find the VM's disk"
  on "$1" 120 "dmsetup create libvirt-bench \
    --table \"0 131072 linear \$(realpath /dev/disk/by-id/dm-uuid-mpath-360014050000000200004000800000000) $((offset / 512))\""
}
# unmap_disk HOST - also succeeds if the host has no such disk.
unmap_disk() { on "$1" 200 "rm -f $raw_file; [ ! -e /dev/mapper/libvirt-bench ] || dmsetup remove --retry libvirt-bench"; }

start_libvirt() {
  local host
  openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=bench -keyout "$share/ca-key.pem" -out "$share/ca-cert.pem" 2>/dev/null
  cp "$here/../../Bench/libvirt-node.sh" "$share/"
  for host in "${nodes[@]}"; do
    on "$host" 120 "systemd-run --quiet --collect --unit apus-bench-libvirt --slice apusvm.slice -p PrivateMounts=yes \
      /srv/share/libvirt-node.sh 10.90.0.${host#n} /srv/share" \
      || die "cannot start libvirtd on $host"
  done
  for host in "${nodes[@]}"; do eventually 400 "libvirtd on $host" on "$host" 300 "virsh -q domcapabilities --machine q35 --virttype kvm >/dev/null"; done
}
# stop_libvirt - QEMU ends with libvirtd's unit. A host on which nothing was started is no error.
stop_libvirt() {
  local host
  for host in "${nodes[@]}"; do
    on "$host" 200 "systemctl stop apus-bench-libvirt machine-qemu*.scope 2>/dev/null; rm -rf /run/libvirt" && unmap_disk "$host" ||
      echo "cannot clean up after libvirt on $host" >&2
  done
}

# write_domain - the domain has the virtual hardware that Apus builds. Bench/differences.md lists what remains different.
write_domain() {
  cat >"$share/bench.xml" <<XML
<domain type='kvm'>
  <name>bench</name>
  <genid/>
  <memory unit='MiB' dumpCore='off'>256</memory>
  <vcpu>1</vcpu>
  <os>
    <type arch='x86_64' machine='pc-q35-7.2'>hvm</type>
    <kernel>/srv/share/vmlinuz</kernel>
    <initrd>/srv/share/initrd.zst</initrd>
    <cmdline>$command_line</cmdline>
  </os>
  <features><acpi/><smm state='off'/><vmport state='off'/></features>
  <pm><suspend-to-mem enabled='no'/><suspend-to-disk enabled='no'/></pm>
  <cpu mode='custom' match='exact' check='none'><model fallback='forbid'>Nehalem</model></cpu>
  <devices>
    <disk type='$disk_type' device='disk' model='virtio-non-transitional'>
      <driver name='qemu' type='raw' cache='none' io='native'/>
      <source $disk_source/>
      <target dev='vda' bus='virtio'/>
      <address type='pci' bus='1' slot='8'/>
    </disk>
    <interface type='bridge'>
      <mac address='$(mac_of $number)'/>
      <source bridge='br0'/>
      <model type='virtio-non-transitional'/>
      <rom enabled='no'/>
      <address type='pci' bus='1' slot='1'/>
    </interface>
    <serial type='file'><source path='/run/libvirt/serial.log'/></serial>
    $(cat "$here/../../Bench/libvirt-devices.xml")
  </devices>
</domain>
XML
}

# measure_libvirt RUN
measure_libvirt() {
  local host pid
  for host in "${nodes[@]}"; do map_disk "$host" || die "cannot create libvirt's disk on $host"; done
  connect_client $number
  on n1 300 "virsh -q create /srv/share/bench.xml" || die "libvirt does not start the guest"
  eventually 400 "libvirt's guest answers the client" answers $number
  pid=$(on n1 60 "cat /run/libvirt/qemu/bench.pid") || die "cannot find libvirt's QEMU"
  expect_kvm n1 "$pid" 1
  # The guest gets the same CPU share as that of Apus. Before Linux 6.4, the worker of vhost-net does not follow its process.
  on n1 60 "for pid in $pid \$(pgrep -x vhost-$pid); do
    echo \$pid >/sys/fs/cgroup/apusvm.slice/apus-bench-libvirt.service/cgroup.procs || exit; done" || die "cannot move QEMU to apusvm.slice"
  measure_load libvirt
  host=n1
  if [ "$1" -le "$migrations" ]; then measure_migration libvirt; host=n2; fi
  on $host 300 "virsh -q destroy bench" || die "libvirt does not stop the guest"
  for host in "${nodes[@]}"; do unmap_disk "$host" || die "cannot remove libvirt's disk on $host"; done
}

# spread FILE - prints the minimum, median and maximum of the numbers in a file.
spread() { sort -g "$1" | awk '{ v[NR] = $1 } END { print v[1], (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[NR] }'; }
# row NAME UNIT RESULT PEER GOAL - prints a row with the columns of apus-bench. GOAL is "ratio >= N", "ratio <= N" or "max = 0".
row() {
  [ -s "$results/apus.$3" ] && [ -s "$results/libvirt.$3" ] || return 0
  echo "$(spread "$results/apus.$3") $(spread "$results/libvirt.$3") $5" |
    awk -v name="$1" -v unit="$2" -v peer="$4" -v goal="$5" -v runs="$(wc -l <"$results/apus.$3")" '{
      ratio = $5 == 0 ? "-" : sprintf("%.2f", $2 / $5)
      met = $7 == "max" ? $3 == 0 : $5 != 0 && ($8 == ">=" ? $2 / $5 >= $9 : $2 / $5 <= $9)
      printf "| nested-%s | %s | %d | %g / %g / %g | %s | %g / %g / %g | %s | %s | %s |\n", name, unit, runs, $1, $2, $3, peer, $4, $5, $6, ratio, goal,
        met ? "yes" : "**no**"
    }'
}

sides=("$@")
[ $# != 0 ] || sides=(apus libvirt)
for side in "${sides[@]}"; do [[ $side =~ ^(apus|libvirt)$ ]] || { sed -n 2,7p "$0" >&2; exit 64; }; done
[ -x "$client" ] || { echo "Lab/hosts/bench.sh: there is no KVM cluster; start one with \`Lab/hosts/kvm.sh cluster\`" >&2; exit 1; }
trap 'clean_up; stop_libvirt' EXIT
mkdir -p "$results"
create_vm
write_domain
start_libvirt
for side in "${sides[@]}"; do rm -f "$results/$side".*; done
for run in $(seq "$runs"); do
  for side in $(shuf -e "${sides[@]}"); do
    step "$side, run $run of $runs"
    "measure_$side" "$run"
  done
done
step "done"
if [ "$storage" = local ]; then
  for operation in read write; do
    for depth in 1 32; do row "local-disk-$operation-$depth" IOPS "$operation$depth" "libvirt, raw file" "ratio >= 0.95"; done
    row "local-disk-$operation-sequential" MB/s "${operation}MB" "libvirt, raw file" "ratio >= 0.95"
  done
  exit
fi
row guest-net-receive Mbit/s receiveMbit libvirt "ratio >= 1"
row guest-net-send Mbit/s sendMbit libvirt "ratio >= 1"
row guest-net-requests requests/s requests libvirt "ratio >= 1"
for operation in read write; do
  for depth in 1 32; do row "guest-disk-$operation-$depth" IOPS "$operation$depth" libvirt "ratio >= 0.95"; done
done
row live-idle-256M s seconds "virsh --tls" "ratio <= 0.2"
row live-idle-256M-gap ms gap "virsh --tls" "ratio <= 1"
row live-idle-256M-lost datagrams lost "virsh --tls" "max = 0"
