# Kubernetes on one machine, for pods.sh. Its files and logs go into the current directory.
export KUBECONFIG=$PWD/kubeconfig
server=https://127.0.0.1:6443
machine=10.200.0.1 # the address at which pods reach DNS

daemon() { GOGC=400 "$@" >"$1.log" 2>&1 & }

# api PATH reads from the API server. Under emulation, kubectl starts too slowly for polling.
api() { curl -fsm30 --cacert api.crt -H "Authorization: Bearer $(cut -d, -f1 tokens)" "$server$1"; }

start_control_plane() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,1,system:masters" >tokens
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=guest -addext subjectAltName=IP:127.0.0.1 \
    -keyout api.key -out api.crt 2>/dev/null
  cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: guest
contexts: [{name: guest, context: {cluster: guest, user: admin, namespace: bursar}}]
clusters: [{name: guest, cluster: {server: "$server", certificate-authority: api.crt}}]
users: [{name: admin, user: {token: "$token"}}]
END
  daemon etcd --heartbeat-interval=500 --election-timeout=2500
  daemon kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=$machine \
    --endpoint-reconciler-type=none --tls-cert-file=api.crt --tls-private-key-file=api.key --token-auth-file=tokens \
    --service-account-key-file=api.crt --service-account-signing-key-file=api.key --service-account-issuer=$server \
    --service-cluster-ip-range=10.96.0.0/24 --enable-priority-and-fairness=false --disable-admission-plugins=TaintNodesByCondition
  within 300 api /readyz || return
  daemon kube-controller-manager --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false \
    --controllers=statefulset,endpointslice,persistentvolume-binder,pvc-protection,disruption
  daemon kube-scheduler --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false
  # Names are cached for 30 s, as kubeadm has it.
  cat >Corefile <<END
. {
  bind $machine
  kubernetes cluster.local {
    kubeconfig $KUBECONFIG guest
    ttl 30
  }
  cache 30
}
END
  daemon coredns
}

# The default route leads into the pods' bridge. The kernel needs one before it translates a Service's address.
start_network() {
  modprobe -a overlay br_netfilter &&
    ip link add cni0 address 02:00:00:00:00:01 type bridge &&
    ip address add $machine/24 dev cni0 &&
    ip link set cni0 up &&
    ip route add default dev cni0
}

start_containerd() {
  mkdir -p /etc/cni/net.d
  cat >/etc/cni/net.d/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "ipam": {"type": "host-local", "subnet": "10.200.0.0/24"}}]}
END
  cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:guest"
cni.bin_dir = "/in/bin"
END
  daemon containerd --config containerd.toml
  within 120 test -S /run/containerd/containerd.sock
}

# import_image NAME PROGRAM [ARGUMENT]… makes an image that has one program, and the Dockerfile's user.
import_image() {
  local d
  d=$(mktemp -d)
  tar -cf "$d/layer.tar" -C "$(dirname "$2")" "$(basename "$2")"
  jq -n --arg layer "sha256:$(openssl sha256 -r "$d/layer.tar" | cut -c1-64)" '{architecture: "amd64", os: "linux",
    config: {User: "65532:65532", Entrypoint: $ARGS.positional}, rootfs: {type: "layers", diff_ids: [$layer]}}' \
    --args "/$(basename "$2")" "${@:3}" >"$d/config.json"
  jq -n --arg name "localhost/$1" '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' >"$d/manifest.json"
  tar -cC "$d" manifest.json config.json layer.tar | ctr -n k8s.io images import - >/dev/null && rm -r "$d"
}

start_kubelet() {
  import_image pause:guest /bin/busybox sleep 1000000 || return
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
enableServer: false
tlsCertFile: $PWD/api.crt
tlsPrivateKeyFile: $PWD/api.key
clusterDNS: [$machine]
clusterDomain: cluster.local
resolvConf: ""
END
  daemon kubelet --config=kubelet.yaml --kubeconfig=kubeconfig --node-ip=$machine --housekeeping-interval=60s
  within 300 api /api/v1/nodes/guest || return
  daemon kube-proxy --kubeconfig=kubeconfig --conntrack-max-per-core=0
}

# volumes COUNT prints local volumes. They belong to root, as a new disk does.
volumes() {
  local n
  for n in $(seq "$1"); do
    mkdir -p "volumes/$n"
    cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-$n}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  local: {path: $PWD/volumes/$n}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
  done
}
