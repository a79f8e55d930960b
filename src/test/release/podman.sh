# shellcheck disable=SC2154 # It shares variables with the scripts that source it.
# Sourced by the tests that use Docker Compose on Podman. Builds the image and starts Podman's API in a
# network namespace of its own. The base image comes from debootstrap.
SUITE=${SUITE:-trixie}
. "$(dirname "$0")/common.sh"
command -v docker-compose >/dev/null || fail "docker-compose is missing. Put version 2 or later on the PATH."
[ -x /usr/lib/podman/aardvark-dns ] || fail "containers could not resolve names. Run: apt-get install aardvark-dns netavark"
prepare podman runc catatonit iptables ip jq
deploy=$scratch/source/deploy
runtime=$(mktemp -d) # The path of a socket must be short.
# The images are kept for later runs.
storage=(--root "$debian-images" --runroot "/run/kintsugi-test-$suite" --network-config-dir "$runtime")

# Podman must work without systemd, and on a host that cannot raise its limits.
export CONTAINERS_CONF=$scratch/containers.conf
cat >"$CONTAINERS_CONF" <<TOML
[containers]
default_ulimits = ["nproc=4096:4096", "nofile=4096:4096"]
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
[network]
network_backend = "netavark"
TOML

podman() {
  nsenter --target "${init[n1]}" --net podman "${storage[@]}" "$@"
}

compose() {
  DOCKER_HOST=unix://$runtime/api docker-compose --progress quiet --file "$deploy/$file" "$@"
}

# Builds with the host's network, which apt-get needs. The arguments are the Dockerfile and the tag.
build() {
  command podman "${storage[@]}" build --quiet --network host --format docker --pull-never \
    --file "$deploy/$1" --ignorefile "$deploy/$1.dockerignore" --tag "docker.io/library/$2" "$home"
}

remove_containers() {
  local status=$?
  [ $status = 0 ] || [ -z "${file:-}" ] || compose logs --tail 30 || true
  podman rm --all --force --time 0 >/dev/null || true
  kill "$service" || true
  podman volume rm --all >/dev/null || true
  rm -rf "$runtime"
  kill "${init[n1]}"
  unset 'init[n1]'
  (exit $status) && clean_up || clean_up
}

unshare --net sleep infinity &
init[n1]=$!
await "the network namespace" test ! /proc/$!/ns/net -ef /proc/self/ns/net
nsenter --target $! --net ip link set lo up
nsenter --target $! --net podman "${storage[@]}" system service --time 0 "unix://$runtime/api" &
service=$!
trap remove_containers EXIT

step "Building"
mkdir "$scratch/source"
cp -r "$home/deploy" "$deploy"
[ "$(ulimit -Hn)" -ge 65536 ] \
  || sed -i -E "s/( *)nofile: 65536/\1nofile: $(ulimit -Hn)\n\1nproc: 4096/" "$deploy"/{,cluster/}compose.yaml
podman image exists debian:13-slim \
  || tar -c -C "$debian" . | podman import --quiet - docker.io/library/debian:13-slim
build Dockerfile kintsugi
