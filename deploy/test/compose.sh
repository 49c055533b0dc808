# The Dockerfile and the compose file, and a balancer that starts while one node is down.
. /in/lib.sh || { echo "this runs only inside the guest: see .ci/guest"; exit 2; }
ln -s /in/bursar /usr/bin
systemctl start docker
stand_ins
cd $HOME/src
export BURSAR_ADMIN=http://127.0.0.1:7080 BURSAR_TOKEN=bt_$(openssl rand -hex 24)
echo "BURSAR_ROOT_TOKEN=$BURSAR_TOKEN" >deploy/.env
docker compose -f deploy/compose.yaml build -q
fill_image
docker compose -f deploy/compose.yaml up -d 2>&1 | grep -E 'Started|rror'
serves() { ready 127.0.0.1:7060 40 && call 127.0.0.1:7060 >/dev/null; }
ready 127.0.0.1:7060
setup
check "control: the cluster answers a call" serves
docker stop deploy-node1-1
check "control: it answers without node1" serves
docker restart deploy-gateway-1
check "it answers after the balancer's restart, without node1" serves
docker restart deploy-lb-1
check "the data plane's balancer starts without node1" ready 127.0.0.1:7000 40
docker start deploy-node1-1
found_node1() { docker logs deploy-gateway-1 2>&1 | grep gateways/gateway1 | tail -1 | grep -E 'is UP|READY'; }
check "the balancer finds node1 again" within 90 found_node1
volumes=/var/lib/docker/volumes
check "the data directory is private" [ "$(stat -c %a:%u $volumes/deploy_node1/_data)" = 700:65532 ]
check "certificates last over nine years" openssl x509 -checkend $((9 * 366 * 86400)) -noout -in $volumes/deploy_certs/_data/node1.pem
echo "$failed wrong"
[ $failed = 0 ]
