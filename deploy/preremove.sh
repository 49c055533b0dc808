#!/bin/sh
# Stops the services before their package is removed. Their data and /etc/bursar stay.
set -e

# dpkg says "remove", and rpm how many versions remain. An upgrade must leave the node running.
[ "$1" = remove ] || [ "$1" = 0 ] || exit 0

if [ -d /run/systemd/system ]; then
  # The gateway first: it reports its last calls to a node.
  systemctl disable --now bursar-gateway.service
  systemctl disable --now bursar.service
fi
