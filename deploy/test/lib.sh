# For scripts that run in the guest.
export NO_COLOR=1 SYSTEMD_PAGER=
failed=0
check() { if "${@:2}"; then echo "ok    $1"; else echo "WRONG $1"; failed=$((failed + 1)); fi; }
within() { local end=$((SECONDS + $1)); until "${@:2}" >/dev/null 2>&1; do [ $SECONDS -lt $end ] || return 1; sleep 2; done; }
ready() { within "${2:-90}" curl -fsm5 "http://$1/readyz"; }
call() { curl -sm30 --fail-with-body "http://$1/v1/chat/completions" -H "Authorization: Bearer ${2:-$(cat $HOME/key)}" -d '{"model":"demo","max_tokens":20,"messages":[{"role":"user","content":"Hello"}]}'; }

# The quick start, at $BURSAR_ADMIN with $BURSAR_TOKEN.
setup() {
  curl -so /dev/null -w 'setup: %{http_code}\n' "$BURSAR_ADMIN/v1/setup" -H "Authorization: Bearer $BURSAR_TOKEN" \
    --json '{"account":"acme","account_name":"Acme","email":"owner@example.test","password":"seven quiet herons wade"}'
  bursar provider set demo --kind demo --models demo >/dev/null
  bursar prices set demo --in 1 --out 4 >/dev/null
  bursar key create acme general trial --budget usd=1/day 2>&1 | grep -oE 'bk_[A-Za-z0-9_-]{20,}' | head -1 >$HOME/key
}

# The manual's five files of node-1.
install_node() {
  install -m 600 bursar-cluster/node-1.yaml /etc/bursar/bursar.yaml
  install -m 600 bursar-cluster/master-key bursar-cluster/certs/ca.pem /etc/bursar/
  install -m 600 bursar-cluster/certs/node-1.pem /etc/bursar/node.pem
  install -m 600 bursar-cluster/certs/node-1-key.pem /etc/bursar/node-key.pem
}

# No image can be pulled. The Go image becomes BusyBox, Debian's CA roots and a `go` that writes a placeholder.
# HAProxy's becomes Debian's build, with the official image's user, command and stop signal.
stand_ins() {
  local d=$(mktemp -d) name
  mkdir -p $d/go/{bin,etc/ssl/certs} $d/ha $HOME/src
  cp /bin/busybox $d/go/bin/
  for name in sh cp mkdir; do ln -s busybox $d/go/bin/$name; done
  cp -L --parents /usr/bin/install $(ldd /usr/bin/install | grep -o '/[^ ]*') $d/go
  cp /etc/ssl/certs/ca-certificates.crt $d/go/etc/ssl/certs/
  printf '#!/bin/sh\n[ $1 != build ] || { mkdir -p /out; install /src/go.mod /out/bursar; }\n' >$d/go/bin/go
  chmod +x $d/go/bin/go
  tar -cC $d/go . | docker import - "$(awk '/^FROM golang/ {print $2}' /in/deploy/Dockerfile)"
  cp -L --parents /usr/sbin/haproxy $(ldd /usr/sbin/haproxy | grep -o '/[^ ]*') /lib/x86_64-linux-gnu/libgcc_s.so.1 $d/ha 2>/dev/null
  tar -cC $d/ha . | docker import -c 'USER 99' -c 'STOPSIGNAL SIGUSR1' -c 'CMD ["/usr/sbin/haproxy","-W","-db","-f","/usr/local/etc/haproxy/haproxy.cfg"]' - \
    "$(grep -om1 'haproxy:[0-9.]\+' /in/deploy/compose.yaml)"
  cp -r /in/deploy $HOME/src/
  touch $HOME/src/go.{mod,sum}
}

# Puts the binary in the placeholder's place, in the built image's layer. Through BuildKit, it would take many minutes.
fill_image() {
  local d
  for d in $(docker image inspect bursar -f '{{.GraphDriver.Data.LowerDir}}' | tr : ' '); do [ ! -f $d/bursar ] || cp /in/bursar $d/bursar; done
}

# To look around in a running guest, give it a fourth serial port: GUEST_QEMU='-serial unix:PATH,server,nowait'.
if stty -F /dev/ttyS3 -echo 2>/dev/null; then
  bash </dev/ttyS3 >/dev/ttyS3 2>&1 &
fi
