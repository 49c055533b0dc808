# The package's unit, from the install through a reboot to a restore as the runbook has it.
. /in/lib.sh || { echo "this runs only inside the guest: see .ci/guest"; exit 2; }
cd
export BURSAR_ADMIN=http://127.0.0.1:7080
settled() { curl -fsm5 http://127.0.0.1:7060/readyz || [ "$(systemctl show -P NRestarts bursar)" -gt 0 ]; }
serves() { within 60 settled && call 127.0.0.1:7060 >/dev/null; }
if [ "$BOOT" = 1 ]; then
  dpkg -i /in/bursar*.deb >/dev/null
  bursar init --host 127.0.0.1 >/dev/null
  install_node
  systemctl -q enable --now bursar
  ready 127.0.0.1:7060
  within 30 cp /var/lib/bursar/root-token token
  BURSAR_TOKEN=$(cat token) setup
  check "control: the service answers a call" serves
  [ $failed = 0 ] && exit 194
  echo "the control failed"; exit 2
fi
export BURSAR_TOKEN=$(cat token)
check "control: it answers after a reboot" serves
bursar backup latest.bursar
check "control: the ledger has both calls" [ "$(bursar ledger list acme | grep -c usd=)" = 2 ]

restored() {
  bursar restore --node-id node-1 --data-dir /var/lib/bursar latest.bursar >/dev/null && systemctl start bursar && serves && return
  journalctl -u bursar -o cat | grep -E 'error:|Failed at' | tail -1
  return 1
}
systemctl stop bursar
find /var/lib/bursar/ -mindepth 1 -delete
check "it answers after a restore into the emptied directory" restored
systemctl stop bursar
old=$(mktemp -d /var/lib/bursar.old.XXXX)
find /var/lib/bursar/ -mindepth 1 -maxdepth 1 -exec mv -t "$old" {} +
check "it answers after the data was moved aside, and a restore" restored

# An archive in a directory, as docs/operations.md has it, on the dynamic user's data.
systemctl stop bursar
useradd --system --uid 970 --user-group --shell /usr/sbin/nologin bursar
install -d -m 700 -o bursar -g bursar /srv/archive
mkdir /etc/systemd/system/bursar.service.d
cat >/etc/systemd/system/bursar.service.d/override.conf <<END
[Service]
ReadWritePaths=/srv/archive
Environment=BURSAR_ARCHIVE=file:///srv/archive
END
systemctl daemon-reload
systemctl start bursar
check "it answers as a fixed user" serves
claimed() { [ "$(stat -c %u /srv/archive/bursar-archive.txt)" = 970 ]; }
check "it writes to the archive" within 90 claimed

# The link is moved by mistake, and the operator follows the warning.
systemctl stop bursar
mv /var/lib/bursar /var/lib/bursar.link
find /srv/archive -mindepth 1 -delete
bursar restore --node-id node-1 --data-dir /var/lib/bursar --archive file:///srv/archive latest.bursar >report 2>&1
$(grep -o 'mv /var/lib/private/.*' report)
check "the restore leaves the archive to the service's user" claimed
systemctl start bursar
check "it answers after only the link was moved, and the restore's advice" serves

process=$(systemctl show -P MainPID bursar)
dpkg -i /in/bursar*.deb >/dev/null
check "an upgrade of the package restarts nothing" [ "$(systemctl show -P MainPID bursar)" = "$process" ]
check "the package can be removed" dpkg -r bursar
check "that stops the service" [ ! -d "/proc/$process" ]
check "its data stays" [ -f /var/lib/bursar/node.json ]
echo "$failed wrong"
[ $failed = 0 ]
