# The chart under a kubelet and the restricted Pod Security Standard: an install, a deleted pod, and an upgrade.
# It installs /in/old/bursar, and upgrades to /in/bursar.
. /in/lib.sh || { echo "this runs only inside the guest: see .ci/guest"; exit 2; }
cd
PATH=$PATH:/in/bin:/in/old
. /in/deploy/test/kubernetes.sh
core=/api/v1/namespaces/bursar

# must is check for a step that all later ones need.
must() {
  local before=$failed
  check "$@"
  [ $failed = $before ] || finish
}

finish() {
  if [ $failed != 0 ]; then
    tail -n 12 ./*.log /var/log/pods/*/*/*.log | cut -c1-400
    api $core/events | jq -r '.items[] | select(.type == "Warning") | .involvedObject.name + ": " + .message'
  fi
  echo "$failed wrong"
  exit $((failed > 0))
}

prepare() {
  kubectl create --validate=false -f - >/dev/null <<END
apiVersion: v1
kind: Namespace
metadata: {name: bursar, labels: {pod-security.kubernetes.io/enforce: restricted}}
$(volumes 5)
END
}

# The guest has one processor, so the pods ask for less.
release() {
  GOGC=400 helm upgrade --install bursar /in/deploy/helm/bursar --disable-openapi-validation \
    --set "image.repository=localhost/bursar,image.tag=$1,image.pullPolicy=Never,nodes.spread=preferred" \
    --set nodes.resources.requests.cpu=200m,nodes.resources.requests.memory=256Mi,gateway.resources.requests.cpu=100m >/dev/null
}

all_ready() {
  api $core/pods | jq -e --arg image "localhost/bursar:$1" '[.items[]
    | select(.metadata.deletionTimestamp == null and .spec.containers[0].image == $image and .status.containerStatuses[0].ready)
    ] | length == 5' >/dev/null
}

service() { api "$core/services/$1" | jq -r .spec.clusterIP; }
never_restarted() { api $core/pods | jq -e 'all(.items[]; .status.containerStatuses[0].restartCount == 0)' >/dev/null; }

answered=0 refused=0
counted_call() {
  if call "$gateway" >response; then
    answered=$((answered + 1))
  else
    echo "a call failed with curl's status $?: $(cat response)"
    refused=$((refused + 1))
    return 1
  fi
}

calls_until_ready() {
  local end=$((SECONDS + 600))
  until counted_call; all_ready "$1"; do
    [ $SECONDS -lt $end ] || return 1
    sleep 3
  done
}

over_budget() {
  local key
  key=$(bursar key create acme general tiny --budget usd=0.000001/day 2>&1 | grep -oE 'bk_[A-Za-z0-9_-]{20,}' | head -1)
  call "$gateway" "$key" | jq -e '.error.message | test("budget"; "i")' >/dev/null
}

recorded() { [ "$(bursar ledger list acme --limit 0 | grep -c usd=)" = $answered ]; }

must "the pods' network is up" start_network
must "containerd runs" start_containerd
must "the first image is imported" import_image bursar:old /in/old/bursar
must "the second image is imported" import_image bursar:new /in/bursar
must "the control plane runs" start_control_plane
must "the kubelet runs" start_kubelet
must "the namespace and the volumes exist" prepare
must "the chart installs" release old
must "three nodes and two gateways are ready" within 600 all_ready old

gateway=$(service bursar-gateway):7060
export BURSAR_ADMIN=http://$(service bursar):7080
export BURSAR_TOKEN=$(api $core/secrets/bursar | jq -r '.data["root-token"] | @base64d')
must "the gateways' Service is ready" ready "$gateway"
setup
check "a call is answered" counted_call
check "a call over its budget is refused" over_budget
check "no container has restarted" never_restarted

must "a node's pod and a gateway's pod are deleted" kubectl delete pod bursar-0 bursar-gateway-0 --wait=false
must "both come back" calls_until_ready old

must "the chart upgrades" release new
must "every pod runs the new image" calls_until_ready new
check "a call is answered after the upgrade" counted_call
check "no call has failed" [ $refused = 0 ]
check "no new container has restarted" never_restarted
check "the ledger has all $answered calls" within 30 recorded
check "the ledger verifies" /in/bursar ledger verify acme
finish
