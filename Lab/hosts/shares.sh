#!/bin/bash
# shares.sh [PACKAGE.deb...] - tests the file shares of one emulated node against Linux's NFS server and Samba on san: a backup repository,
# a wrong password, a silent server, a reboot and the removal. Needs root. KEEP=1 keeps the hosts.
# shellcheck source=Lab/hosts/common.sh
. "$(dirname "$(realpath "$0")")/common.sh"
nodes=(n1) server=10.90.0.9 password='se,cr=et %n' root=/mnt/apus-shares

# count STATE NUMBER - whether that many shares have the state.
count() { [ "$(deadline=20 run n1 "apus share list --json" | grep -c "\"state\" : \"$1\"")" = "$2" ]; }

install_nodes "$@"
add_packages n1 "nfs-common, cifs-utils"
add_packages san "nfs-kernel-server, samba"
create_cluster shares n1
echo "$password" >"$share/password"
run san "set -e; useradd apus; install -d -o apus /srv/nfs /srv/smb
  echo '/srv/nfs *(rw,no_root_squash,no_subtree_check)' >/etc/exports; exportfs -ra
  printf '[files]\npath = /srv/smb\nread only = no\n' >>/etc/samba/smb.conf; systemctl restart smbd
  cat /srv/share/password /srv/share/password | smbpasswd -s -a apus"

step "a wrong password is reported, and the mount point accepts no files"
output=$(run n1 "echo wrong | apus share add smb //$server/files --user apus --password-file -" 2>&1) && die "a wrong password was accepted"
[[ $output == *"denied access"* ]] || die "the error does not name its cause: $output"
! run n1 "touch $root/smb/file" 2>/dev/null || die "a file was created on the system disk"

step "NFS and SMB store a repository, and NFS the witness"
run n1 "apus share set smb --password-file /srv/share/password"
run n1 "apus share add my-nfs $server:/srv/nfs && apus share add quorum $server:/srv/nfs --use witness"
for name in smb my-nfs; do deadline=300 run n1 "apus backup add $name --to $root/$name/apus-backups" >/dev/null; done
run san "test -f /srv/nfs/apus-backups/config -a -f /srv/smb/apus-backups/config" || die "the repositories are not on the server"
deadline=120 run n1 "apus cluster quorum set --witness share:\$(echo $root/quorum/apus-witness-*)"
for name in smb quorum; do ! run n1 "apus share remove $name" 2>/dev/null || die "the share $name was removed while in use"; done
[[ $(run n1 "journalctl --no-pager; cat /run/systemd/system/mnt-*; apus share list --json") != *"$password"* ]] || die "the password is visible"

step "the shares return after a power cut"
"$hosts" power-off n1
"$hosts" power-on n1
eventually 240 "the shares are mounted" count mounted 3
eventually 120 "the witness is removed" run n1 "apus cluster quorum set --witness none"

step "a silent server is reported, and blocks neither apusd nor its restart"
run san "nft 'add table ip mute; add chain ip mute in { type filter hook input priority 0; }; add rule ip mute in tcp dport { 445, 2049 } drop'"
eventually 180 "the shares have failed" count failed 3
deadline=90 run n1 "systemctl restart apusd"
eventually 120 "apusd responds" run n1 "apus share list"
run san "nft delete table ip mute"
eventually 300 "the shares have recovered" count mounted 3

step "a removed share leaves nothing on the node"
run n1 "apus share remove quorum"
eventually 90 "the mount point is removed" run n1 "test ! -e $root/quorum && ! ls /run/systemd/system | grep quorum"
step "done"
