# Needs GoReleaser 2 and Syft. docs/contributing/releases.md says how to make and test a release.
version: 2
project_name: bursar

builds:
  - main: ./cmd/bursar
    env: [CGO_ENABLED=0]
    flags: [-trimpath, -pgo=cmd/bursar/release.pgo]
    ldflags: ["-s -w -X main.version=v{{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
    targets: [linux_amd64_v1, linux_arm64, darwin_amd64_v1, darwin_arm64, windows_amd64_v1]

archives:
  - formats: [tar.gz]
    format_overrides:
      - {goos: windows, formats: [zip]}
    files:
      - README.md
      - LICENSE
      - NOTICE
      - {src: admin/console/dist/licenses.md, dst: licenses, strip_parent: true}
      - {src: admin/console/dist/inter-license.txt, dst: licenses, strip_parent: true}
      - {src: admin/statement/font/LICENSE, dst: licenses/dejavu.txt}
      - deploy/*.service

# The packages start nothing: a node needs its settings first, and a cluster restarts one node at a time.
nfpms:
  - formats: [deb, rpm]
    file_name_template: "{{ .ConventionalFileName }}"
    description: Budgets, a ledger and a gateway for AI calls
    maintainer: The Bursar authors
    license: Apache-2.0
    section: net
    recommends: [ca-certificates]
    scripts: {preremove: deploy/preremove.sh}
    contents:
      - {src: deploy/*.service, dst: /usr/lib/systemd/system/, file_info: {mode: 0644}}
      - {dst: /etc/bursar, type: dir, file_info: {mode: 0755}}
      - {src: LICENSE, dst: /usr/share/doc/bursar/copyright}
      - {src: NOTICE, dst: /usr/share/doc/bursar/NOTICE}
      - {src: admin/console/dist/licenses.md, dst: /usr/share/doc/bursar/licenses/licenses.md}
      - {src: admin/console/dist/inter-license.txt, dst: /usr/share/doc/bursar/licenses/inter-license.txt}
      - {src: admin/statement/font/LICENSE, dst: /usr/share/doc/bursar/licenses/dejavu.txt}

sboms:
  - artifacts: archive
    env: [SYFT_CHECK_FOR_APP_UPDATE=false]
    args: [$artifact, --output, spdx-json=$document]

checksum:
  name_template: checksums.txt

release:
  draft: true
