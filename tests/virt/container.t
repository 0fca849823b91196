#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which containers ocf:ferry:container touches, and how it copes with a runtime that fails. The
# cluster is real. The runtimes need more of the kernel than a test can expect, so ./runtime stands
# in for them; tests/lab/t/container*.t have the real ones.
# shellcheck disable=SC2317 # functions are called by until_true and check
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
needs jq "ocf:ferry:container" || tap_end

sed "s|@helper@|$builddir/ferry-container|" "$srcdir/agents/agent.in" >/run/agent-vm
for program in podman runc criu; do
	rm -f /usr/sbin/$program && cp "$srcdir/tests/virt/runtime" /usr/sbin/$program
done
# On an overlay, files seem to be on another file system than their directory.
mkdir -p /run/runtime /var/lib/ferry && mount -t tmpfs state /var/lib/ferry || exit 99
instance=redis
export OCF_RESKEY_name=redis OCF_RESKEY_image=redis OCF_RESKEY_run_opts="--network none" \
	OCF_RESKEY_stop_mode=checkpoint

runs() { [ -e /run/runtime/pid ]; }
exists() { [ -e /run/runtime/container ]; }
# changes: prints the calls since the last one that may have changed a container
changes() {
	grep -vE '^(container inspect|image inspect|state) ' /run/runtime/calls
	: >/run/runtime/calls
}
crash() { podman stop redis && rm -rf /run/ferry; }

# left_alone WHAT [PARAMETER=VALUE]...
left_alone() {
	kind=$1
	shift
	changes >/dev/null
	returns "$kind: the probe does not find it" 7 probe "$@"
	returns "$kind: the start fails on this node" 5 start "$@"
	expect_output "$kind: it says why" "not this resource's; rename or remove it"
	returns "$kind: the stop succeeds" 0 stop "$@"
	silent "$kind: nothing was done to it" "$(changes)"
}

podman create --name redis --network none redis
left_alone "a stopped container"
podman rm redis
podman run -d --name redis -v /srv:/data redis
left_alone "a running container"
podman rm redis
podman run -d --name redis --label ferry.container=web redis
left_alone "another resource's container"
podman rm redis

returns "Ferry's own: start" 0 start
crash
returns "Ferry's own: it is replaced after a crash" 0 start
returns "Ferry's own: stop" 0 stop stop_mode=shutdown
check "Ferry's own: it is removed" not exists
podman create --name redis --label ferry.container=true redis
returns "one of an earlier release is replaced" 0 start

# Earlier releases adopted any running container, and recorded only its process.
jq '.Config = {}' /run/runtime/container >"$tmp/plain" && cp "$tmp/plain" /run/runtime/container
returns "one that an earlier release has adopted: stop" 0 stop stop_mode=shutdown
check "it is removed" not exists

podman run -d --name=redis --network none redis
returns "takeover: the probe finds what ocf:heartbeat:podman has started" 0 probe
returns "takeover: it is saved" 0 stop on_full=fail
check "takeover: and removed" not exists
rm -r /var/lib/ferry/adopted
returns "takeover: a node that has not seen it restores it" 0 start on_stale=fail
check "takeover: from its checkpoint" grep '^container restore' /run/runtime/calls
crash
returns "takeover: it is replaced after a crash" 0 start
agent stop stop_mode=destroy

# after_namesake ACTION [OPTION]...: prints how often a start restores, once that has found one
after_namesake() {
	finder=$1 mount="run_opts=--volume=/srv:/data"
	shift
	{
		agent start "$mount" && agent stop "$mount"
		podman run -d --name redis "$@" redis sh
		agent "$finder" "$mount"
		podman rm redis
		changes
	} >/dev/null
	agent start "$mount" && grep -c '^container restore' /run/runtime/calls
	agent stop stop_mode=destroy
}
is "a namesake without mounts leaves the checkpoint valid" "$(after_namesake start)" 1
is "a start that finds one with mounts makes it stale" "$(after_namesake start -v /srv:/data)" 0
is "so does a probe" "$(after_namesake probe -v /srv:/data)" 0

# Another cluster has no owner record, and another configuration.
store=/var/lib/ferry/shared
shared=checkpoint_store=$store
record="//template[starts-with(@id,'ferry-stamp-')]"
agent start $shared && agent stop $shared
before=$(cksum $store/*)
cibadmin -Q --xpath "$record" >"$tmp/record.xml" && cibadmin -D --xpath "$record"
echo '# another' >>/etc/corosync/corosync.conf
returns "another cluster's namesake does not start on the same store" 5 start $shared
expect_output "it says why" "set another name or store" "delete $store/redis.ferry-stamp"
podman run -d --name=redis --network none redis
returns "one that runs already is stopped" 0 stop $shared
check "it cannot discard the checkpoint" \
	not "$builddir/ferry-container" discard --name redis --checkpoint-store $store --yes
is "the store is unchanged" "$(cksum $store/*)" "$before"
cibadmin -C -o resources -x "$tmp/record.xml"
changes >/dev/null
returns "its own cluster starts it, even with a new configuration" 0 start $shared on_stale=fail
check "from its checkpoint" grep '^container restore' /run/runtime/calls
crash
cibadmin -D --xpath "$record"
returns "and even if the CIB has lost its record" 0 start $shared
agent stop stop_mode=destroy

# survives CALL [PARAMETER=VALUE]...: a stop in which that call is killed once
survives() {
	call=$1
	shift
	changes >/dev/null
	echo "$call" >/run/runtime/fault
	returns "'$call' is killed: the stop succeeds" 0 stop "$@"
	is "'$call' is killed: it is repeated" "$(grep -c "^$call" /run/runtime/calls)" 2
	check "'$call' is killed: the container has ended" not runs
}
for call in "container inspect" stop rm; do
	agent start
	survives "$call" stop_mode=shutdown
done
for call in "image inspect" "container checkpoint" rm; do
	agent start
	survives "$call" on_full=fail pre_dump=false
	returns "'$call' is killed: the memory is kept" 0 start on_stale=fail
	check "'$call' is killed: and restored" grep '^container restore' /run/runtime/calls
done

touch /run/runtime/broken
returns "a runtime that never answers fails the stop" 1 stop CRM_meta_timeout=8000
expect_output "it says why" "ocf-exit-reason:redis: podman container inspect exited with 125"
rm /run/runtime/broken
agent stop stop_mode=destroy

# edit FILTER: changes what podman says about the container
edit() { jq "$1" /run/runtime/container >"$tmp/new" && cp "$tmp/new" /run/runtime/container; }

podman run -d --name=redis --network none redis
volume=/run/runtime/volumes/$(printf %064d 2)
mkdir -p "$volume/_data" && echo precious >"$volume/_data/file"
edit ".Mounts = [{Type: \"volume\", Name: \"${volume##*/}\", Source: \"$volume/_data\"}]"
touch /run/runtime/slow-export
echo "container restore" >/run/runtime/fault
returns "an export times out and cannot be undone: the stop fails" 1 stop on_full=fail \
	pre_dump=false CRM_meta_timeout=12000
returns "a probe finds podman's dump" 1 probe
rm -f /run/runtime/slow-export /run/runtime/fault
returns "the next stop saves it" 0 stop on_full=fail
check "the files of the adopted volume are kept" grep -r precious /run/runtime/volumes
changes >/dev/null
agent start
check "so is the memory" grep '^container restore' /run/runtime/calls
agent stop stop_mode=destroy

agent start && agent stop
mkdir /run/runtime/storage && mount -t tmpfs -o size=1M small /run/runtime/storage
returns "podman's storage is full: the start fails" 1 start
umount /run/runtime/storage
returns "and leaves the checkpoint valid" 0 start on_stale=fail
agent stop stop_mode=destroy

agent start && agent stop
echo "container restore" >/run/runtime/fault
agent start
format=/var/lib/ferry/container/redis/dump/ferry.json
rm $format && mkdir $format
returns "a held dump cannot be stored again" 1 stop on_full=fail
check "the stored one is kept" ls /var/lib/ferry/checkpoint/redis@container.*.ram
rmdir $format
returns "the next stop replaces it" 0 stop on_full=fail

# start_with_volume TEXT
start_with_volume() {
	volume=/run/runtime/volumes/$(printf %064d 3)
	agent start
	mkdir -p "$volume/_data" && echo "$1" >"$volume/_data/file"
	edit ".Mounts = [{Type: \"volume\", Name: \"${volume##*/}\", Source: \"$volume/_data\"}]"
}
start_with_volume saved && agent stop && agent start
check "a volume's old files are deleted by its restore" not grep -r saved /run/runtime/volumes
start_with_volume unused && agent stop
returns "a changed container starts afresh" 0 start run_cmd=other
check "the volume of its checkpoint is kept" grep -r unused /run/runtime/volumes
start_with_volume crashed && crash && agent stop
check "that of a crashed container is kept" grep -r crashed /run/runtime/volumes

agent start && edit '.AppArmorProfile = "missing"' && agent stop
echo "run --rm" >/run/runtime/fault
returns "a node that lacks the AppArmor profile fails the start" 5 start
check "and keeps the checkpoint" ls /var/lib/ferry/checkpoint/redis@container.*.ram
agent stop stop_mode=destroy
check "the checkpoint can be discarded" "$builddir/ferry-container" discard --name redis --yes
returns "no memory is expected after that" 0 start on_stale=fail

# discard_from STORE [NAME [TIMEOUT_MS]]
discard_from() {
	"$builddir/ferry-container" discard --name "${2:-redis}" --checkpoint-store "$1" --yes \
		--timeout "${3:-}" >"$tmp/output" 2>&1
}
# starts_by [PARAMETER=VALUE]...: prints whether a start creates the container or restores it
starts_by() {
	changes >/dev/null
	agent start "$@" && changes | grep -oE '^(create|container restore)'
}
is_shown_stopped() { crm_mon -1 --inactive | grep -q 'redis.*Stopped'; }
is_idle() { crmadmin --status node1 | grep -q S_IDLE; }
libcib=$(realpath "$(ldconfig -p | awk '/libcib\.so\./ { print $NF; exit }')")
agent stop
check "a discard fails if it finds neither store nor record" not discard_from "$tmp/typo" reddis
expect_output "it says so" "the cluster does not know it" "check the name"
default=/var/lib/ferry/checkpoint
check "it fails with the default store too" not discard_from $default reddis
check "a discard from a store that does not exist" discard_from "$tmp/typo"
expect_output "says that the files remain" \
	'will not be restored, but its files have not been deleted'
check "it does not create the store" not test -e "$tmp/typo"
is "the container starts afresh" "$(starts_by)" create

agent stop stop_mode=destroy
agent start $shared && agent stop $shared
mount -t tmpfs -o mode=755 empty $store
podman create --name redis --label ferry.container=redis --network none redis
mount --bind /dev/null "$libcib"
check "a discard fails if it has neither store nor CIB" not discard_from $store
expect_output "it says so too" "nothing was discarded"
check "also if --checkpoint-store has been forgotten" not discard_from $default
umount -l "$libcib"
check "and removes no container" exists
check "a discard from an empty mount point" discard_from $store
expect_output "says the same" 'will not be restored, but its files have not been deleted'
check "it leaves no sidecar file there" not test -e $store/redis.ferry-stamp
umount $store
is "the checkpoint in the real store is not restored" "$(starts_by $shared)" create
agent stop $shared
rm $store/redis.ferry-stamp
check "a discard from a store that has only lost its sidecar file" discard_from $store
check "deletes the checkpoint" not ls $store/redis@*
agent start $shared && agent stop $shared
check "a discard without --checkpoint-store" discard_from $default
expect_output "says that it has deleted nothing" 'its files have not been deleted'
is "but the checkpoint is not restored" "$(starts_by $shared)" create
agent stop $shared
for manifest in "$store"/redis@*.json; do echo damaged >"$manifest"; done
mount --bind /dev/null "$libcib"
check "a discard needs the CIB, since another node may be restoring it" not discard_from $store
umount -l "$libcib"
mount --bind /bin/false "$(command -v crm_mon)"
check "and Pacemaker's word on where it runs" not discard_from $store
umount -l "$(command -v crm_mon)"
check "without them it deletes nothing" ls $store/redis@container.*.ram
check "a discard of an unreadable checkpoint" discard_from $store
check "deletes it" not ls $store/redis@*
check "a discard from a shared store can be repeated" discard_from $store
agent start && agent stop
podman create --name redis --label ferry.container=redis --network none redis
mount --bind /dev/null "$libcib"
check "one from a local store needs the CIB, because of replicas" not discard_from $default
umount -l "$libcib"
check "it has removed no container" exists
check "it succeeds when repeated" discard_from $default
returns "and no memory is expected" 0 start on_stale=fail
# The owner record does not mention the dump of a migration, or of a stop without quorum.
cibadmin -Q --xpath "$record" >"$tmp/record.xml" && agent stop
check "a container is saved without a note in its record" \
	cibadmin -R -o resources -x "$tmp/record.xml"
cp -a $default "$tmp/replicas"
check "that dump is discarded" discard_from $default
cp -a "$tmp/replicas/." $default
is "and a replica of it is not restored" "$(starts_by)" create
cibadmin -Q --xpath "$record" >"$tmp/record.xml" && agent stop
cibadmin -R -o resources -x "$tmp/record.xml"
mv $default "$tmp/current" && cp -a "$tmp/replicas" $default
check "a discard on a node that has only a stale dump" discard_from $default
cp -a "$tmp/current/." $default
is "keeps the current one from being restored too" "$(starts_by)" create
agent stop stop_mode=destroy
agent start $shared && agent stop $shared stop_mode=destroy

agent start $shared CRM_meta_on_node=node2 && agent stop $shared stop_mode=destroy
cibadmin -C -o resources -X '<primitive id="redis" class="ocf" provider="ferry" type="container">
	<meta_attributes id="m"><nvpair id="n" name="is-managed" value="false"/></meta_attributes>
	</primitive>' && crm_resource --wait
check "a discard fails if node2 may have started it by hand" not discard_from $store
expect_output "it names the node" "unmanaged, and may be running on node2"
crm_resource -r redis --meta -p target-role -v Stopped >/dev/null &&
	crm_resource -r redis --meta -d is-managed >/dev/null && crm_resource --wait
check "it succeeds if Pacemaker has stopped it" discard_from $store
cibadmin -D --xpath "//primitive[@id='redis']" && crm_resource --wait
# The record of an action that was run by hand has the container's name for the resource's ID.
agent start $shared CRM_meta_on_node=node2 && agent stop $shared stop_mode=destroy
cibadmin -C -o resources -X '<primitive id="p_redis" class="ocf" provider="ferry" type="container">
	<instance_attributes id="i"><nvpair id="o" name="name" value="redis"/></instance_attributes>
	<meta_attributes id="m"><nvpair id="n" name="is-managed" value="false"/></meta_attributes>
	</primitive>' && crm_resource --wait
check "a discard finds a resource whose ID is not the name" not discard_from $store
expect_output "and knows that it is unmanaged" "unmanaged, and may be running on node2"
crm_resource -r p_redis --meta -p target-role -v Stopped >/dev/null &&
	crm_resource -r p_redis --meta -d is-managed >/dev/null
cibadmin -C -o nodes -X '<node id="2" uname="node2"><instance_attributes id="j">
	<nvpair id="p" name="maintenance" value="true"/></instance_attributes></node>'
cibadmin -C -o status -X '<node_state id="2" uname="node2"/>'
check "a discard fails if only node2 is in maintenance mode" not discard_from $store
expect_output "for the same reason" "unmanaged, and may be running on node2"
cibadmin --delete-all --force --xpath "//*[@uname='node2']"
cibadmin -D --xpath "//primitive[@id='p_redis']" && crm_resource --wait
# During a start the record still says that it is saved. Here the start is node1's.
agent start $shared && agent stop $shared
cibadmin -C -o resources -X '<primitive id="redis" class="ocf" provider="pacemaker" type="Dummy">
	<operations><op id="q" name="monitor" interval="0" timeout="300s"/></operations>
	</primitive>'
crm_resource --wait && hostname node2
check "a discard fails while Pacemaker starts it elsewhere" not discard_from $store
expect_output "it names that node" "Pacemaker has it on node1"
hostname node1.example.com
check "a host whose name has a domain does not take itself for that node" discard_from $store
# After a refresh it is shown as stopped until its probe has ended.
sed -i '1a while [ -e /run/hold ]; do sleep 0.1; done' /usr/lib/ocf/resource.d/pacemaker/Dummy
hostname node1 && touch /run/hold && crm_resource --refresh -r redis >/dev/null && hostname node2
check "a resource whose probe is slow" until_true 60 is_shown_stopped
: >"$tmp/output"
discard_from $store &
check "makes a discard wait" until_true 60 grep -q 'waiting for the cluster' "$tmp/output"
rm /run/hold
check "which fails when the probe has found it" not wait $!
expect_output "it names the node again" "Pacemaker has it on node1"
# The next call of crm_mon falls into a refresh, which has ended when that call returns.
mv /usr/sbin/crm_mon /usr/sbin/crm_mon.real
cat >/usr/sbin/crm_mon <<'EOF'
#!/bin/sh
mv /usr/sbin/crm_mon.real /usr/sbin/crm_mon
hostname node1 && touch /run/hold && crm_resource --refresh -r redis >/dev/null
until crm_mon -1 --inactive | grep -q 'redis.*Stopped'; do sleep 0.1; done
crm_mon "$@"
rm /run/hold && crm_resource --wait
until crmadmin --status node1 | grep -q S_IDLE; do sleep 0.1; done
hostname node2
EOF
chmod +x /usr/sbin/crm_mon
check "a discard notices a refresh that began and ended meanwhile" not discard_from $store
expect_output "it asks again, and names the node" "Pacemaker has it on node1"
hostname node1 && agent start $shared && agent stop $shared stop_mode=destroy
crm_attribute -n transition-delay -v 1h && crm_resource --wait
until_true 60 is_idle && crm_resource --refresh -r redis >/dev/null && hostname node2
check "with transition-delay, a refresh is not followed by a probe" until_true 60 is_shown_stopped
check "although the cluster is idle" is_idle
check "a discard fails then" not discard_from $store redis 10000
expect_output "it says what is missing" "has not probed redis on node1"
hostname node1 && agent start $shared CRM_meta_on_node=node2 && agent stop $shared stop_mode=destroy
crm_attribute -n stonith-enabled -v true
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
cibadmin -C -o status -X '<node_state id="2" uname="node2" in_ccm="false" crmd="offline"
	join="down" expected="member"/>'
check "it fails if that node is lost, and not yet fenced" not discard_from $store redis 10000
expect_output "it names the lost node" "has not probed redis on node2"
cibadmin -M -o status -X '<node_state id="2" expected="down"/>'
check "it succeeds when that node has been fenced" discard_from $store
cibadmin --delete-all --force --xpath "//*[@uname='node2']"
crm_attribute -n stonith-enabled -v false && crm_attribute -n transition-delay -D >/dev/null
hostname node1
crm_resource -r redis --meta -p target-role -v Stopped >/dev/null && crm_resource --wait
cibadmin -D --xpath "//primitive[@id='redis']" && crm_resource --wait

agent start && agent stop CRM_meta_on_node=node2
mv /var/lib/ferry/checkpoint /var/lib/ferry/elsewhere
returns "a node that cannot ask for the replica fails the start" 1 start checkpoint_peers=node2
agent stop stop_mode=destroy

mount=run_opts=--volume=/srv:/data
# exited_at TIME: prints how often a start restores, after a probe has found such a namesake
exited_at() {
	{
		agent start $mount && agent stop $mount
		podman create --name redis -v /srv:/data redis sh
		edit ".Id = .Image | .State.FinishedAt = \"$1\""
		agent probe $mount
		podman rm redis
		changes
	} >/dev/null
	agent start $mount && grep -c '^container restore' /run/runtime/calls
	agent stop stop_mode=destroy
}
is "a namesake that exited long ago is harmless" "$(exited_at 2020-01-01T00:00:00Z)" 1
recently=$(date -u +%FT%TZ)
is "a recent one is not" "$(exited_at "$recently")" 0
is "but it counts only once" "$(exited_at "$recently")" 1

cibadmin -C -o resources -X '<primitive id="redis" class="ocf" provider="ferry" type="container">
	<meta_attributes id="m"><nvpair id="n" name="is-managed" value="false"/></meta_attributes>
	</primitive>'
second=OCF_RESOURCE_INSTANCE=second
agent start
returns "a second resource of the same name is not running" 7 probe $second
returns "its stop succeeds" 0 stop $second
check "and leaves the first one alone" runs
agent stop
returns "it does not take the checkpoint" 6 start $second
cibadmin -D --xpath "//primitive[@id='redis']"
returns "a renamed resource does" 0 start $second on_stale=fail
mount --bind /dev/null "$libcib"
{ sleep 3 && umount -l "$libcib"; } &
returns "renamed while it runs, its stop outlasts an error of the CIB" 0 stop stop_mode=destroy
wait $!
check "and ends it" not runs

# flushes ACTION: prints its flushes of podman's volumes, dumps, commits and deletions, in order
flushes() {
	cp /run/agent-vm "$tmp/agent"
	sed -i "s|^exec |&strace -DfyI1 -o $tmp/trace -e trace=syncfs,%file |" /run/agent-vm
	agent "$1" pre_dump=false
	cp "$tmp/agent" /run/agent-vm
	sed -nE 's/.*syncfs.*<.run(.runtime.volumes)?>.*/flush/p; s/.*execve.*"--export".*/dump/p
		s/.*(rename| link).*redis@container.*/commit/p
		s/.*unlink.*(dumped-|redis@container.*ram").*= 0/delete/p' "$tmp/trace" |
		uniq | xargs
}
if needs strace "the order of flushes"; then
	start_with_volume flushed
	is "its files are flushed before the commit" "$(flushes stop)" "flush dump flush commit"
	is "a restored volume is flushed before its copies are deleted" "$(flushes start)" \
		"flush delete flush delete"
	agent stop stop_mode=destroy
fi

agent start $shared && agent stop $shared stop_mode=destroy
mv $store $store.away
returns "a store that is not mounted may have a migration's dump" 1 start $shared on_stale=fail
agent stop $shared stop_mode=destroy
mkdir -m 700 $store.upper $store.work
mount -t overlay -o lowerdir=$store.away,upperdir=$store.upper,workdir=$store.work shared $store
agent start $shared && agent migrate_to $shared CRM_meta_migrate_target=node2
agent stop $shared && rm $store/redis@*
returns "the stop after a failed migration records the dump" 1 start $shared on_stale=fail
agent stop $shared stop_mode=destroy
umount $store

for call in "container inspect" rm; do
	agent start && agent stop
	echo "$call" >/run/runtime/next-fault
	agent start || agent stop
	returns "a restore fails, and then '$call': the memory is kept" 0 start on_stale=fail
done
agent start && agent stop
touch /run/runtime/late-fault
returns "podman fails after CRIU has resumed it: it runs on" 0 start on_stale=fail
agent stop stop_mode=destroy

agent start && agent stop
podman run -d --name=redis --network none redis
agent probe && crash
returns "started by hand: a probe makes the checkpoint stale" 1 start on_stale=fail
agent start && agent stop
podman run -d --name=redis --network none redis
mount --bind /dev/null "$libcib"
returns "started by hand: it is stopped without the CIB" 0 stop stop_mode=shutdown
umount -l "$libcib"
returns "started by hand: that makes the checkpoint stale too" 1 start on_stale=fail
agent stop stop_mode=destroy

# hold: leaves a held dump that has claimed an epoch, and the sidecar file from before in $tmp
hold() {
	agent start $shared && agent stop $shared
	cp $store/redis.ferry-stamp "$tmp"
	echo "container restore" >/run/runtime/fault
	agent start $shared
}
mount -t tmpfs -o size=16M,mode=700 small $store
hold
echo unreadable >$store/redis.ferry-stamp
returns "a claim that cannot be looked up fails the save" 1 stop $shared on_full=fail \
	CRM_meta_timeout=8000
cp "$tmp/redis.ferry-stamp" $store
agent stop $shared
returns "a claim that has missed the sidecar file keeps the memory" 0 start $shared on_stale=fail
agent stop $shared stop_mode=destroy

hold
cat /dev/zero >$store/filler 2>/dev/null
returns "a stale checkpoint makes room for a held dump" 0 stop $shared on_full=fail
agent stop $shared stop_mode=destroy
umount $store

hold
check "a held dump is discarded without its store" discard_from "$tmp/typo"
expect_output "which ends its epoch, in case it has been stored" "will not be restored"
returns "nothing is held after that" 7 probe $shared
is "and its memory is not restored" "$(starts_by $shared)" create
agent stop $shared stop_mode=destroy

# This ferry-xfer logs its calls, and knows of the replicas in /run/runtime/catalog.
rm -f /usr/sbin/ferry-xfer /usr/local/sbin/ferry-xfer
printf '%s\n' '#!/bin/sh' 'cd /run/runtime; echo "$*" >>calls; cat catalog' >/usr/sbin/ferry-xfer
chmod +x /usr/sbin/ferry-xfer
expired() { awk '/^expire / { epoch = $5 } END { print epoch }' /run/runtime/calls; }
agent start && agent stop
epoch=$(jq .epoch /var/lib/ferry/checkpoint/redis@container.*.json)
is "a late ferryd cannot expire the next checkpoint" "$(expired)" $((epoch - 1))
"$builddir/ferry-container" discard --name redis --yes 2>/dev/null
is "nor after a discard" "$(expired)" "$epoch"

agent start && agent stop
jq '{held: [. + {address: "node1", port: 1, bytes: 1, store: "/store"}]}' \
	/var/lib/ferry/checkpoint/redis@container.*.json >/run/runtime/catalog
mkdir -p /var/lib/ferry/namesake && touch -d '3 days ago' /var/lib/ferry/namesake/redis.due
mv /var/lib/ferry/checkpoint/redis@* "$tmp"
agent probe
mv "$tmp"/redis@* /var/lib/ferry/checkpoint
returns "an old revocation spares a dump that is not fetched yet" 0 start on_stale=fail
rm /usr/sbin/ferry-xfer
agent stop
returns "and the next one too" 0 start on_stale=fail
agent stop stop_mode=destroy

if needs strace "a failed flush"; then
	agent start
	cp /run/agent-vm "$tmp/agent"
	sed -i "s|^exec |&strace -DfI1 -o /dev/null -e inject=syncfs:error=EIO |" /run/agent-vm
	agent stop on_full=fail
	cp "$tmp/agent" /run/agent-vm
	returns "a failed flush is remembered" 1 stop on_full=fail
	returns "until the container is shut down" 0 stop
fi

agent start
touch /run/runtime/slow-export
returns "a pre-dump times out" 1 stop on_full=fail CRM_meta_timeout=8000
rm /run/runtime/slow-export
agent stop on_full=fail
check "the next stop saves the container" ls /var/lib/ferry/checkpoint/redis@container.*.ram

# The CIB is rolled back.
dumps=/var/lib/ferry/checkpoint
keep_record() { cibadmin -Q --xpath "$record" >"$tmp/record.xml"; }
reset_record() { cibadmin -R -o resources -x "$tmp/record.xml"; }
agent start && keep_record && agent stop
agent start && agent stop && agent start && agent stop
reset_record
agent start && agent stop
returns "a stale dump of a later epoch does not hide the valid one" 0 start on_stale=fail
agent stop stop_mode=destroy
rm -f $dumps/redis@*

# As without quorum
save_unrecorded() { agent start && keep_record && agent stop && reset_record; }
for place in $dumps/ "$tmp"; do
	save_unrecorded
	mv $dumps/redis@* "$place" 2>/dev/null
	podman run -d --name=redis --network none redis
	agent probe && podman rm redis
	mv "$place"/redis@* $dumps 2>/dev/null
	returns "a run by hand makes an unrecorded dump stale" 1 start on_stale=fail
done

save_unrecorded
agent probe
rm $dumps/redis@*
returns "a probe records a dump" 1 start on_stale=fail
agent stop stop_mode=destroy

# The node has crashed with a run of 2020, and another one has saved the container since.
for year in 2020 2021; do
	agent start $mount
	edit '.State.StartedAt = "2020-01-01T00:00:00Z" | .Mounts = [{Type: "bind", RW: true}]'
	agent start $mount
	cp -r /run/runtime/container /var/lib/ferry/namesake "$tmp"
	agent stop $mount
	cp "$tmp/container" /run/runtime && cp -r "$tmp/namesake" /var/lib/ferry
	edit ".State.StartedAt = \"$year-01-01T00:00:00Z\""
	returns "only a run by hand counts after a reboot: $year" $((year - 2020)) start $mount \
		on_stale=fail
	agent stop stop_mode=destroy
done

start_with_volume borrowed
echo backup >/run/runtime/users
returns "another container uses its volume: it is not dumped" 1 stop on_full=fail
check "and runs on" runs
rm /run/runtime/users
returns "it is saved once that is gone" 0 stop on_full=fail

agent start && podman rename redis other
returns "after podman rename: stop" 0 stop stop_mode=shutdown
check "after podman rename: it has ended" not runs
podman rm other

# There is no NFS here, so the list is put into a held dump, which the next stop saves.
agent start && agent stop
echo none >/run/runtime/next-fault && agent start
held=/run/ferry/container/redis.json
jq '.shared_paths = "/run"' $held >"$tmp/held" && cp "$tmp/held" $held && agent stop
returns "a shared file system is not mounted: the start fails" 1 start
expect_output "it says why" "/run was on a shared file system" "checkpoint is kept"
agent stop stop_mode=destroy
rm -f /run/runtime/fault
"$builddir/ferry-container" discard --name redis --yes

# An empty FUSE file system stands in for a share.
mknod /dev/fuse c 10 229
mount_share() {
	python3 -c 'if True:
	import ctypes, os, struct
	fd = os.open("/dev/fuse", os.O_RDWR)
	options = b"fd=%d,rootmode=40000,user_id=0,group_id=0" % fd
	assert ctypes.CDLL(None).mount(b"share", b"/run/vol/share", b"fuse.share", 0, options) == 0
	INIT, GETATTR, ENOSYS = 26, 3, 38
	replies = {INIT: struct.pack("II56x", 7, 23),
		GETATTR: struct.pack("16xQ52xI24x", 1, 0o40755)}
	if os.fork() == 0:
		while True:
			opcode, unique = struct.unpack_from("4xIQ", os.read(fd, 1 << 20))
			reply = replies.get(opcode, b"")
			error = 0 if reply else -ENOSYS
			os.write(fd, struct.pack("IiQ", 16 + len(reply), error, unique) + reply)
	' >/dev/null 2>&1
}
# start_on DIRECTORY: the container has the mounts that the node has now
start_on() {
	agent start && edit "{Type: \"bind\", RW: true, Source: \"$1\"} as \$m |
		.Mounts = [\$m + {Destination: \$m.Source}]"
}
# restores WHAT
restores() {
	changes >/dev/null
	returns "$1" 0 start on_stale=fail
	check "from its checkpoint" grep '^container restore' /run/runtime/calls
	agent stop stop_mode=destroy
}
# records_drbd [PARAMETER]...: after a start, whether outdate-peer would find its record
records_drbd() {
	agent start "run_opts=-v /run/replica/data:/data" "$@" || return
	hash=$(printf '\n\n%s' "${recorded:-/dev/drbd7}" | sha256sum | cut -c1-16)
	cibadmin -Q --xpath "$record" | grep -c "$hash"
	agent stop stop_mode=destroy "$@"
}
mkdir /run/replica && mknod /run/drbd7 b 147 7 && mount -t tmpfs /run/drbd7 /run/replica
mkdir /run/replica/data
is "the owner record has the DRBD device of a volume" "$(records_drbd)" 1
is "but not if the checkpoint is on it too" "$(records_drbd checkpoint_store=/run/replica/store)" 0
data="run_opts=-v /run/replica/data:/data"
agent start "$data" && agent stop "$data"
is "a restore records it too" "$(records_drbd on_stale=fail)" 1
mkdir /run/replica/other && mount -t tmpfs other /run/replica/other
is "which a path does not prove" "$(records_drbd checkpoint_store=/run/replica/other/store)" 1
umount /run/replica/other /run/replica
mknod /run/loop b 7 0 && mount -t tmpfs /run/loop /run/replica && mkdir /run/replica/data
recorded=unknown
is "storage that Ferry cannot see through may be on DRBD" "$(records_drbd)" 1
mount -t tmpfs nearer /run/replica/data
is "but not if another mount hides it" "$(records_drbd)" 0
mount -t tmpfs /run/loop /run/replica && mkdir /run/replica/data
is "unless that is covered in turn" "$(records_drbd)" 1
umount /run/replica && umount /run/replica/data
mkdir /run/moved && mount --move /run/replica /run/moved && mount -t tmpfs newer /run/replica
mount --move /run/moved /run/replica
is "the order of the mount table does not count" "$(records_drbd)" 1
umount /run/replica && umount /run/replica

share=/run/vol/share
node2=CRM_meta_on_node=node2
mkdir /run/vol && mount -t tmpfs volume /run/vol && mkdir $share && mount -t tmpfs below $share
if mount_share; then
	umount $share
	for volume in $share /run/vol; do
		mount_share && start_on "$volume" && agent stop
		restores "$volume: a container with a share is restored"

		start_on "$volume" && umount $share && agent stop && mount_share
		restores "$volume: also if the node had unmounted that before the dump"

		start_on "$volume" && agent stop && umount $share
		returns "$volume: not without the share" 1 start
		agent stop && mount_share
		restores "$volume: that keeps the checkpoint"
		umount $share

		start_on "$volume" && agent stop && mount_share
		returns "$volume: another node does not restore it onto a new share" 1 start $node2
		expect_output "it says why" "did not have on node1" "checkpoint is kept"
		agent stop $node2
		returns "$volume: nor does its own" 1 start on_stale=fail
		expect_output "it says why" "$share is on a shared file system, which"
		agent stop stop_mode=destroy && umount $share

		start_on "$volume" && mount_share
		returns "$volume: the share is mounted while it runs: stop" 0 stop on_full=fail
		expect_output "it is not saved" "shut down: $share is on a shared file system"
		umount $share

		rooted="run_opts=-v $volume:$volume"
		mount_share && agent start "$rooted" && agent stop stop_mode=destroy
		umount $share
		returns "$volume: no node starts afresh without a share that it has had" 1 start \
			"$rooted" $node2
		expect_output "it says why" "$share was on a shared file system"
		advice=$(sed -n 's/.*for good, run: //p' "$tmp/output")
		check "nothing has run" not runs
		check "the advice can be run" sh -c "$advice"
		agent stop stop_mode=destroy
		returns "and helps" 0 start "$rooted"
		agent stop stop_mode=destroy
	done

	# The chroot hides the container's mounts.
	start_on /run/vol && kill "$(cat /run/runtime/pid)"
	python3 -c 'import os, time; os.chroot("/run/runtime"); time.sleep(600)' >/dev/null 2>&1 &
	echo $! >/run/runtime/pid
	until_true 60 not grep -q . /proc/$!/mounts
	edit ".Mounts[0] += {Source: \"$share\"}" && mount_share
	agent stop on_full=fail
	restores "a container with a share is saved although it has called chroot()"
	umount $share
	cibadmin -D --xpath "//template[@id='ferry-shares-redis']"
else
	skip "a share that is mounted late" "it needs FUSE and python3"
fi
umount $share

# A local directory stands in for the share that has had the store.
agent start $shared && agent stop $shared && mv $store $store.unmounted
cibadmin -C -o resources -X "<template id='ferry-shares-redis' class='ocf' provider='ferry'
	type='vm'><meta_attributes id='s'><nvpair id='s1' name='paths' value='$store'/>
	</meta_attributes></template>"
returns "no fresh start without the share that has the checkpoint" 1 start $shared
agent stop $shared
rm -r $store && mv $store.unmounted $store
returns "which is kept" 0 start $shared on_stale=fail
agent stop $shared stop_mode=destroy
cibadmin -D --xpath "//template[@id='ferry-shares-redis']"

echo "server:/export $share nfs defaults 0 0" >/etc/fstab
for volume in $share $share/redis /run/vol; do
	returns "$volume: no fresh start without a share of fstab" 1 start \
		"run_opts=-v $volume:/data" "mount_points=$volume"
	expect_output "it says why" "$share is not mounted"
	check "nothing has run" not runs
	agent stop stop_mode=destroy
done
returns "other volumes do not need it" 0 start "run_opts=-v ${share}d:/data"
agent stop stop_mode=destroy
mount -t tmpfs share $share
returns "it starts once that is mounted" 0 start "run_opts=-v $share:/data"
agent stop stop_mode=destroy
umount $share
: >/etc/fstab

agent start && agent stop
echo 2 >/run/runtime/image
returns "a node with another image fails the start" 5 start $node2
expect_output "it says why" "made on node1 from another image" "checkpoint is kept"
agent stop $node2
rm /run/runtime/image
restores "the node that has saved it restores it"
agent start && agent stop
returns "new parameters start it afresh on any node" 0 start $node2 run_cmd=other
agent stop $node2 stop_mode=destroy
agent start && agent stop
echo 2 >/run/runtime/image
returns "so does a new image on the node that has saved it" 0 start
agent stop stop_mode=destroy
agent start $node2 && agent stop $node2
rm /run/runtime/image
returns "or if that node has left" 0 start
agent stop stop_mode=destroy

# start_with_fault FILE CALLS ERRNO: those system calls fail for FILE
start_with_fault() {
	cp /run/agent-vm "$tmp/agent"
	sed -i "s|^exec |&strace -DfI1 -o /dev/null -P $1 -e inject=$2:error=$3 |" /run/agent-vm
	agent start $shared
	cp "$tmp/agent" /run/agent-vm
	expect_output "$3 from ${1##*.} fails the start" "checkpoint is kept"
	agent stop $shared
	returns "and the memory is kept" 0 start $shared on_stale=fail
	check "it is restored" grep '^container restore .*--import-previous' /run/runtime/calls
	agent stop $shared
	changes >/dev/null
}
if needs strace "passing faults of the store"; then
	touch /run/runtime/pre-dumps
	agent start $shared && agent stop $shared && changes >/dev/null
	for errno in EIO ESTALE; do
		start_with_fault $store/redis@pre-dump.*.json pread64 $errno
	done
	start_with_fault $store/redis.ferry-stamp '?access,faccessat' EIO
	rm /run/runtime/pre-dumps
	agent start $shared && agent stop $shared stop_mode=destroy
fi

# Here Pacemaker runs the agent.
mkdir -p /usr/lib/ocf/resource.d/ferry
install -m 755 /run/agent-vm /usr/lib/ocf/resource.d/ferry/container
ferry() { "$builddir/ferry" "$@" >"$tmp/output" 2>&1; }
add_redis() {
	cibadmin -C -o resources -X '<primitive id="redis" class="ocf" provider="ferry"
		type="container"><instance_attributes id="i">
		<nvpair id="i1" name="image" value="redis"/>
		<nvpair id="i3" name="run_opts" value="-v /srv/data:/data"/>
		<nvpair id="i2" name="stop_mode" value="checkpoint"/>
		</instance_attributes></primitive>'
	until_true 60 runs && crm_resource --wait
}
# objects [OPTION]: whether ferry configure does, because of a checkpoint
# shellcheck disable=SC2120 # check passes the option
objects() {
	ferry configure redis --container --params image=redis --apply --dry-run "$@"
	grep -q "has a checkpoint from an earlier resource" "$tmp/output"
}
ferry configure redis --container --params "image=redis run_opts='-v /etc:/a:ro -v /run/vol/b:/b'"
expect_output "ferry configure warns of a local volume" "/run/vol/b is not on a shared file system"
ferry configure redis --container --drbd r0 --mount /run/vol/a \
	--params "image=redis run_opts='-v /run/vol/a/data:/a -v /run/vol/b:/b'"
expect_output "also beside DRBD" "/run/vol/b is not on a shared file system" "--mount=/run/vol/a"
ferry configure redis --container --params "image=redis run_opts=--network lan"
expect_output "it explains a value without quotes" "not 'lan'; quote a value that has spaces"

# delete_redis: as crm configure delete does
delete_redis() {
	crm_resource -r redis --meta -p target-role -v Stopped >/dev/null && crm_resource --wait
	cibadmin -D --xpath "//primitive[@id='redis']" && crm_resource --wait
}
mkdir -p /srv/data/spool && touch /srv/data/file /srv/data/spool/job && add_redis
delete_redis && sleep 2 && cat /srv/data/file && changes >/dev/null && add_redis
check "deleted and added again, it is restored" grep '^container restore' /run/runtime/calls
delete_redis && sleep 2 && echo new >>/srv/data/file
data="run_opts=-v /srv/data:/data"
agent probe "$data"
returns "but not if a file has changed" 1 start "$data"
expect_output "it says why" "/srv/data/file has changed since" "checkpoint is kept"
advice=$(sed -n 's/.*run on node1: //p' "$tmp/output")
agent stop "$data" && sh -c "$advice"
returns "unless the administrator says so" 0 start "$data" on_stale=fail
agent stop "$data" && sleep 2 && rm /srv/data/spool/job
agent probe "$data"
returns "nor if one is gone" 1 start "$data"
agent stop "$data" && "$builddir/ferry-container" discard --name redis --yes

as_cache() { agent start "$data" name=cache && agent stop "$data" name=cache stop_mode=destroy; }
agent start "$data" && agent stop "$data" && as_cache
returns "a run under another name leaves the checkpoint valid" 0 start "$data" on_stale=fail
agent stop "$data" && sleep 2 && echo log >>/srv/data/file
returns "and later starts do not search the volumes" 0 start "$data" on_stale=fail
agent stop "$data" && as_cache && sleep 2 && echo new >>/srv/data/file
returns "it is not restored if such a run has changed a file" 1 start "$data"
expect_output "but kept" "/srv/data/file has changed since" "checkpoint is kept"
agent stop "$data" && "$builddir/ferry-container" discard --name redis --yes
cibadmin -D --xpath "//template[contains(.//@value, 'cache')]"
add_redis

# shellcheck disable=SC2016 # for the wrapper
printf '%s\n' '#!/bin/sh' 'case $* in *target-role*) exit 1 ;; esac' \
	"exec $tmp/crm_resource \"\$@\"" >"$tmp/failing"
real=$(command -v crm_resource)
mv "$real" "$tmp" && install "$tmp/failing" "$real"
ferry remove redis --yes
mv "$tmp/crm_resource" "$real"
expect_output "a ferry remove that fails says what it has changed" "left with stop_mode=shutdown"
# shellcheck disable=SC2046 # a command line
check "and how to undo that" $(sed -n 's/.*instead, run: //p' "$tmp/output")
is "which works" "$(crm_resource -r redis -g stop_mode)" checkpoint
crm_resource --wait
changes >/dev/null
check "ferry remove" ferry remove redis --yes
is "it shuts a container down" "$(changes | grep -oE '^(stop|container checkpoint)')" stop
check "which can be added again" not objects
add_redis && crm_resource -r redis --meta -p target-role -v Stopped >/dev/null
crm_resource --wait
ferry status redis
check "ferry status shows a container's checkpoint" grep '^redis .* old, on node1' "$tmp/output"
"$builddir/ferry-vm" checkpoint list >"$tmp/output"
expect_output "so does ferry-vm checkpoint list" " redis@container epoch "
check "without denying it" not grep "has no checkpoint" "$tmp/output"
chmod o+w $default
ferry status redis
check "ferry status does not deny one that it cannot read" grep '^redis .* unknown ' "$tmp/output"
ferry status redis --json
check "nor does its JSON" jq -e '.guests[0].checkpoint_unknown' "$tmp/output"
chmod o-w $default
mount -t tmpfs -o mode=700 empty $default
ferry status redis
check "nor one that only the owner record knows" grep '^redis .* unknown ' "$tmp/output"
umount $default
ferry remove redis
expect_output "ferry remove mentions a checkpoint" "was saved, not shut down"
check "ferry configure takes that with --force" not objects --force
check "but not without" objects
# shellcheck disable=SC2046 # a command line
check "its advice can be run" "$builddir"/$(sed -n 's/.*or else run: //p' "$tmp/output")
check "and helps" not objects
agent start checkpoint_store=/run/vol/checkpoint && agent stop checkpoint_store=/run/vol/checkpoint
umount /run/vol && objects
# shellcheck disable=SC2046 # a command line
"$builddir"/$(sed -n 's/.*or else run: //p' "$tmp/output") 2>/dev/null
check "also where the store is not mounted" not objects

# adopt_restarting: as if it had been run with --restart=always
adopt_restarting() {
	podman run -d --name=redis --network none redis
	edit '.HostConfig.RestartPolicy.Name = "always"' && agent probe && agent monitor
}
adopt_restarting
is "podman does not restart an adopted container" \
	"$(jq -r .HostConfig.RestartPolicy.Name /run/runtime/container)" no
agent stop stop_mode=destroy
touch /run/runtime/old-podman && adopt_restarting
returns "if it cannot be kept from that, on_full applies" 1 stop on_full=fail
agent stop
expect_output "and it is not saved" "shut down: cannot remove its restart policy"

agent start $shared && mv $store $store.hidden
returns "nothing is saved into the mount point of the store" 1 stop $shared on_full=fail
expect_output "it says why" "not mounted"
rm -rf $store && mv $store.hidden $store
returns "it is saved once that is mounted" 0 stop $shared on_full=fail
agent start $shared
returns "or in a store that is set anew" 0 stop checkpoint_store=$store.new on_full=fail

overlay=run_opts=--volume=/srv:/data:O
agent start $overlay
returns "a container with a temporary overlay is not saved" 1 stop $overlay on_full=fail
agent stop stop_mode=destroy

agent start
cibadmin -C -o resources -X '<primitive id="redis" class="ocf" provider="ferry" type="container">
	<meta_attributes id="m"><nvpair id="n" name="is-managed" value="false"/></meta_attributes>
	<instance_attributes id="i"><nvpair id="j" name="name" value="new"/></instance_attributes>
	</primitive>'
agent stop
expect_output "it is not saved under its old name" "the parameter name has changed"
cibadmin -D --xpath "//primitive[@id='redis']"

# runc_runs BUNDLE
runc_runs() {
	mkdir -p /run/runc/redis "$1" && echo "{\"bundle\":\"$1\"}" >/run/runc/redis/state.json
	runc start redis
}
bundle="image= run_opts= bundle=/srv/redis stop_mode=shutdown"
# shellcheck disable=SC2086 # several parameters
{
	runc_runs /srv/other
	left_alone "another bundle" $bundle
	runc delete redis
	for dir in /srv/redis /run/ferry/bundle/redis; do
		runc_runs $dir
		returns "$dir: the probe finds it" 0 probe $bundle
		returns "$dir: stop" 0 stop $bundle
		check "$dir: it has ended" not runs
	done
	agent start && agent stop
	runc_runs /srv/redis && runc kill redis
	agent stop $bundle
	returns "an exited run of the bundle makes the checkpoint stale" 1 start on_stale=fail
	agent stop stop_mode=destroy
	for call in state kill delete; do
		runc_runs /srv/redis
		survives $call $bundle
	done
	mkdir -p /srv/redis/rootfs
	jq 'del(.linux.namespaces[] | select(.type == "network"))' \
		"$srcdir/tests/fixtures/container/runc-1.1-spec.json" >/srv/redis/config.json
	runc_runs /srv/redis
	agent stop $bundle stop_mode=checkpoint pre_dump=false
	check "a dump that CRIU has completed is used, although runc was killed" \
		grep ' restore --bundle' /run/runtime/calls
}
tap_end
