# shellcheck disable=SC2034,SC2154 # It shares variables with the scripts that source it.
# Sourced after common.sh. Runs Kubernetes on this host, with each machine in namespaces of its own.
# The machine "control" has the control plane, DNS and kube-proxy, and routes between the others.
# Node N has the address 10.0.N.2, a kubelet, containerd and the pods in 10.1.N.0/24.
nodes=(n1 n2 n3)
cgroup=kintsugi-test-$$-pods
unset "${!KUBERNETES_@}" "${!HELM_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY

require_kubernetes() {
  local tool
  for tool in coredns etcd helm kube{-apiserver,-controller-manager,-proxy,-scheduler,ctl,let}; do
    command -v "$tool" >/dev/null || fail "$tool is missing. Put these packages of conda-forge on the PATH:" \
      "coredns etcd kubernetes-client kubernetes-helm kubernetes-node kubernetes-server"
  done
  [ -x /usr/lib/cni/ptp ] || fail "the CNI plugins are missing. Run: apt-get install containernetworking-plugins"
}

# Runs a program of the host in the network of the control plane.
client() {
  HOME=$scratch XDG_CACHE_HOME=$scratch/.cache KUBECONFIG=$scratch/kubeconfig \
    nsenter --target "${init[control]}" --net --pid "$@"
}

kubectl() {
  client kubectl "$@"
}

helm() {
  client helm "$@"
}

daemon() {
  run "$(command -v "$1")" "${@:2}" >"$scratch/$machine-$1.log" 2>&1 &
}

create_machine() {
  mkdir -p "$scratch/$machine"/{lib,log}
  unshare --net --mount --pid --uts --ipc --fork --mount-proc catatonit -P >"$scratch/$machine.log" 2>&1 &
  await "the namespaces of $machine" find_init $! catatonit
  # /proc/sys is read-only, or the kubelet would change settings of the host's kernel.
  run sh -ec "
    mount --bind '$scratch/$machine/lib' /var/lib
    mount --bind '$scratch/$machine/log' /var/log
    mount -t tmpfs tmpfs /run
    mount --bind /proc/sys/net /proc/sys/net
    mount --rbind -o ro /proc/sys /proc/sys
    mount --make-rshared /
    hostname $machine
    ip link set lo up
    echo 1 >/proc/sys/net/ipv4/ip_forward"
}

# The kubelet needs its control group to exist, with all controllers.
create_cgroup() {
  local group
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    mkdir -p "/sys/fs/cgroup/$cgroup/$machine"
    for group in /sys/fs/cgroup{,"/$cgroup"}; do
      sed -E 's/\w+/+&/g' "$group/cgroup.controllers" >"$group/cgroup.subtree_control"
    done
  else
    for group in /sys/fs/cgroup/*/; do mkdir -p "$group$cgroup/$machine"; done
  fi
}

start_control_plane() {
  local machine=control token
  create_machine
  run ip address add 10.0.0.1/32 dev lo
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$scratch/tokens.csv"
  openssl genrsa -out "$scratch/accounts.key" 2>/dev/null
  cat >"$scratch/kubeconfig" <<YAML
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: "https://10.0.0.1:6443", insecure-skip-tls-verify: true}}]
users: [{name: admin, user: {token: "$token"}}]
YAML
  cat >"$scratch/Corefile" <<COREFILE
. {
  bind 10.0.0.1
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $scratch/kubeconfig test
  }
}
COREFILE
  daemon etcd --data-dir /run/etcd
  daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.0.0.1 --cert-dir /run/certs \
    --token-auth-file "$scratch/tokens.csv" --authorization-mode RBAC --allow-privileged \
    --service-cluster-ip-range 10.2.0.0/24 --kubelet-preferred-address-types InternalIP \
    --service-account-issuer https://kubernetes.default.svc \
    --service-account-{,signing-}key-file="$scratch/accounts.key"
  await "the API server" kubectl get --raw /readyz
  local options=(--kubeconfig "$scratch/kubeconfig" --leader-elect=false --secure-port 0)
  daemon kube-controller-manager "${options[@]}" --flex-volume-plugin-dir /run/plugins
  daemon kube-scheduler "${options[@]}"
  daemon kube-proxy --kubeconfig "$scratch/kubeconfig" --hostname-override n1 --masquerade-all \
    --conntrack-max-per-core 0 --oom-score-adj 0
  daemon coredns -conf "$scratch/Corefile"
  kubectl create --filename - >/dev/null <<YAML
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local-disks, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
YAML
}

# The arguments are the archives of the images, among them localhost/pause.
start_node() {
  local number=${machine#n} directory=$scratch/$machine setting archive
  create_machine
  ip link add "$machine" netns "${init[control]}" type veth peer name eth0 netns "${init[$machine]}"
  client sh -ec "
    ip link set $machine up
    ip address add 10.0.$number.1/24 dev $machine
    ip route add 10.1.$number.0/24 via 10.0.$number.2"
  run sh -ec "
    ip address add 10.0.$number.2/24 dev eth0
    ip link set eth0 up
    ip route add default via 10.0.$number.1"
  create_cgroup
  # The kubelet insists on these values, so it is shown plain files.
  for setting in vm/{overcommit_memory=1,panic_on_oom=0} kernel/{panic=10,panic_on_oops=1} \
    kernel/keys/root_max{keys=1000000,bytes=25000000}; do
    run sh -ec "echo ${setting#*=} >/run/${setting##*/} && mount --bind /run/${setting##*/} /proc/sys/${setting%=*}"
  done
  mkdir "$directory/cni"
  cat >"$directory/cni/pods.conflist" <<JSON
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp",
  "ipam": {"type": "host-local", "subnet": "10.1.$number.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
JSON
  cat >"$directory/containerd.toml" <<TOML
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
restrict_oom_score_adj = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$directory/cni"}
TOML
  cat >"$directory/kubelet.yaml" <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupRoot: /$cgroup/$machine
clusterDNS: [10.0.0.1]
clusterDomain: cluster.local
resolvConf: ""
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
failSwapOn: false
failCgroupV1: false
oomScoreAdj: 0
syncFrequency: 10s
volumePluginDir: /run/plugins
YAML
  daemon containerd --config "$directory/containerd.toml"
  await "containerd of $machine" run ctr version
  for archive; do
    run ctr --namespace k8s.io images import "$archive" >/dev/null
  done
  daemon kubelet --config "$directory/kubelet.yaml" --kubeconfig "$scratch/kubeconfig" --node-ip "10.0.$number.2"
}

# Offers a new ext4 file system on $machine as a local volume. The argument is its name.
add_volume() {
  local path=$scratch/$machine/$1
  mkdir "$path"
  mkfs.ext4 -q -T largefile -J size=4 "$path.img" 2G >/dev/null
  run mount -o loop,noinit_itable "$path.img" "$path"
  kubectl create --filename - >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: $machine-$1}
spec:
  storageClassName: local-disks
  accessModes: [ReadWriteOnce]
  capacity: {storage: 100Gi}
  local: {path: "$path"}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$machine]}]}]
YAML
}
