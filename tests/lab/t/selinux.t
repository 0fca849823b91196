# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# release: trixie
# The checks of ferry setup, with Debian's policy in permissive mode. The nodes' root file system
# has no labels, so the directory under test is a tmpfs.

. "${FERRY_LAB:?}/lib.sh"
test_lab selinux
ssh_up || bail_out "no ssh"
warnings() { matching SELinux on -t 600 node1 'ferry setup --dry-run 2>&1'; }

none "without a policy, nothing is said" warnings
must "node1 loads the policy" on -t 600 node1 'mount -t selinuxfs none /sys/fs/selinux &&
	load_policy && mount -t tmpfs none /etc/ferry && restorecon /etc/ferry &&
	touch /etc/ferry/vm1.xml && chcon -t user_home_t /etc/ferry/vm1.xml'
for subject in '/etc/ferry$' fence-peer; do
	advice=$(matching "$subject" warnings | sed 's/.*; run: //')
	must "there is a warning about $subject" test -n "$advice"
	ok "its command works: $advice" on -t 900 node1 "$advice"
	none "the warning has gone" matching "$subject|cannot check" warnings
done
test_end
