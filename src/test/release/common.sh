# shellcheck disable=SC2154 # It shares variables with the scripts that source it.
# Sourced by the tests in this directory, which test the files of bin/release and must run as root.
# SUITE and MIRROR choose the Debian system. It is kept in target/release-test for later runs.
set -euo pipefail
home=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
PATH=$PATH:/usr/sbin:/sbin
suite=${SUITE:-bookworm}
debian=$home/target/release-test/$suite
packages=("$home"/target/release/kintsugi_*.deb)
package=${packages[0]}

declare -A init # The process id of each machine's first process.
machine=n1

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

step() {
  echo "[$SECONDS s] $*"
}

# Usage: await WHAT COMMAND...
await() {
  local deadline=$((SECONDS + ${await_seconds:-300}))
  until "${@:2}" >"$scratch/await.log" 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "timed out waiting for $1: $(tail -n 5 "$scratch/await.log")"
    sleep 1
  done
}

# Creates a minimal Debian system with systemd, and a scratch directory.
prepare() {
  [ "$(id -u)" = 0 ] || fail "run this test as root."
  [ -f "$package" ] || fail "run bin/release first."
  local tool
  for tool in debootstrap curl "$@"; do
    command -v "$tool" >/dev/null \
      || fail "$tool is missing. Run: apt-get install buildah catatonit curl debootstrap iproute2 iptables jq podman runc systemd-container"
  done
  if [ ! -d "$debian" ]; then
    step "Creating $debian"
    rm -rf --one-file-system "$debian.new"
    mkdir -p "$debian.new"
    debootstrap --variant=minbase --include=systemd,dbus "$suite" "$debian.new" ${MIRROR:+"$MIRROR"} >/dev/null
    mv "$debian.new" "$debian"
  fi
  scratch=$(mktemp -d "$debian-XXXXXX")
  trap clean_up EXIT
  head -c 3000000 /dev/urandom >"$scratch/object"
}

clean_up() {
  local status=$?
  for machine in "${!init[@]}"; do
    [ $status = 0 ] || run journalctl --no-pager --lines 40 || tail -n 40 "$scratch/$machine.log"
    kill -KILL "${init[$machine]}" || true
  done
  wait
  find /sys/fs/cgroup -depth -type d -path "*/kintsugi-test-$$-*" -delete 2>/dev/null || true
  rm -rf --one-file-system "$scratch"
  [ $status != 0 ] || step "Passed"
}

# Runs systemd-nspawn on $scratch/$machine. The arguments must choose the network.
nspawn() {
  local name=kintsugi-test-$$-$machine hierarchy
  if [ ! -d /run/systemd/system ]; then
    # Without systemd on the host, nothing else gives the machine a control group.
    for hierarchy in /sys/fs/cgroup{,/systemd,/unified}; do
      [ ! -e "$hierarchy/cgroup.procs" ] \
        || { mkdir -p "$hierarchy/$name" && echo $BASHPID >"$hierarchy/$name/cgroup.procs"; }
    done
    set -- --keep-unit "$@"
  fi
  exec systemd-nspawn --quiet --directory "$scratch/$machine" --machine "$name" --register=no \
    --link-journal=no --console=read-only "$@" >>"$scratch/$machine.log" 2>&1
}

boot() {
  nspawn --boot "$@" &
  await "systemd of $machine" find_init $! systemd
  await "$machine to boot" run systemctl is-active multi-user.target
}

# The arguments are the process id of systemd-nspawn and the name of the machine's first process.
find_init() {
  local found
  found=$(pgrep --parent "$1" --exact "$2") || { cat "$scratch/$machine.log"; return 1; }
  init[$machine]=$found
}

shut_down() {
  kill -s RTMIN+4 "${init[$machine]}"
  await "$machine to shut down" test ! -e "/proc/${init[$machine]}"
  unset "init[$machine]"
}

# Runs a command in the machine.
run() {
  nsenter --target "${init[$machine]}" --all env -i PATH=/usr/sbin:/usr/bin "$@"
}

# Runs the host's curl in the machine's network.
http() {
  nsenter --target "${init[$machine]}" --net curl --noproxy '*' --silent --show-error --fail-with-body \
    --max-time 60 --cacert "$ca_file" "$@"
}

# Usage: s3 PATH [OPTION...]
s3() {
  http --aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
    --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "${AWS_ENDPOINT_URL:-https://localhost:9001}/$1" "${@:2}"
}

await_ready() {
  await "the node of $machine" http "${KINTSUGI_URL:-https://localhost:9000}/readyz"
}

# The test must define the function kintsugi.
all_nodes_up() {
  [ "$(kintsugi nodes | grep -c '4/4 up')" = 3 ]
}

write_object() {
  s3 photos --request PUT
  s3 photos/object --upload-file "$scratch/object"
}

check_object() {
  s3 photos/object | cmp - "$scratch/object"
}

logged() {
  grep -E "$1" < <(run journalctl --unit kintsugi --output cat)
}

hash_data() {
  (cd "$scratch/$machine" && find var/lib/kintsugi mnt -type f -print0 | sort -z | xargs -0 sha256sum | sha256sum)
}

# Stores a locked version below a newer one, and a user who may read them. Needs the function kintsugi.
write_history() {
  s3 locked --request PUT --header 'x-amz-bucket-object-lock-enabled: true'
  locked_version=$(s3 locked/object --upload-file "$scratch/object" --write-out '%header{x-amz-version-id}' \
    --header "Content-MD5: $(openssl md5 -binary "$scratch/object" | base64)" \
    --header 'x-amz-object-lock-mode: COMPLIANCE' --header 'x-amz-object-lock-retain-until-date: 2099-01-01T00:00:00Z')
  s3 locked/object --request PUT --data-binary newer
  kintsugi users add ann >/dev/null
  user_key=$(kintsugi keys add --json --user ann --grant locked=read)
}

check_history() {
  grep -q AccessDenied < <(s3 "locked/object?versionId=$locked_version" --request DELETE 2>&1) \
    || fail "a locked version can be deleted"
  s3 "locked/object?versionId=$locked_version" | cmp - "$scratch/object"
  local AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
  AWS_ACCESS_KEY_ID=$(jq -r .access_key <<<"$user_key")
  AWS_SECRET_ACCESS_KEY=$(jq -r .secret_key <<<"$user_key")
  [ "$(s3 locked/object)" = newer ] || fail "the user cannot read the newest version"
}

all_disks_upgraded() {
  ! grep -q '^{"format":3,' "$scratch/$machine"/mnt/*/kintsugi-origin.json
}

# Goes back to /root/older.deb, which must refuse the store and its disks, and forward again.
check_rollback_is_refused() {
  await "the markers" all_disks_upgraded
  run systemctl stop kintsugi
  run install -o kintsugi -m 0400 "$1" /run/cluster.key
  local data disks=("$scratch/$machine"/mnt/*)
  data=$(hash_data)
  run dpkg --force-confold --install /root/older.deb
  run systemctl start kintsugi
  await "the refusal" logged NEWER_FORMAT
  grep 'newer store format' < <(run setpriv --reuid kintsugi --regid kintsugi --clear-groups kintsugi recover \
    --data /tmp/recovered --key-file /run/cluster.key "${disks[@]#"$scratch/$machine"}" 2>&1) \
    || fail "the older release does not refuse the disks"
  [ "$(hash_data)" = "$data" ] || fail "the older release changed the store"
  run dpkg --force-confold --install /root/new.deb
}

# Prints the variables with which a node accepts the credentials of this test.
print_credentials() {
  printf '%s\n' "KINTSUGI_ADMIN_TOKEN=$KINTSUGI_TOKEN" "KINTSUGI_S3_ACCESS_KEY=$AWS_ACCESS_KEY_ID" \
    "KINTSUGI_S3_SECRET_KEY=$AWS_SECRET_ACCESS_KEY"
}

unset AWS_ENDPOINT_URL KINTSUGI_URL
KINTSUGI_TOKEN=token-of-the-release-test
AWS_ACCESS_KEY_ID=release-test
AWS_SECRET_ACCESS_KEY=secret-of-the-release-test
