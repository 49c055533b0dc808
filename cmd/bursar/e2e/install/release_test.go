package install

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// released returns the path of this machine's file in what GoReleaser has written to BURSAR_DIST.
func released(t *testing.T, pattern string) string {
	t.Helper()
	dist := os.Getenv("BURSAR_DIST")
	if dist == "" {
		t.Skip("runs with BURSAR_DIST, the absolute path of GoReleaser's output")
	}
	found := must(filepath.Glob(filepath.Join(dist, strings.Replace(pattern, "ARCH", runtime.GOARCH, 1))))
	if len(found) == 0 {
		t.Fatalf("%s has no %s", dist, pattern)
	}
	return found[0]
}

func TestAReleaseHasChecksumsAndAnSBOM(t *testing.T) {
	sums := string(must(os.ReadFile(released(t, "checksums.txt"))))
	for _, pattern := range []string{"*linux_ARCH.tar.gz", "*_ARCH.deb", "*.rpm", "*.sbom.json"} {
		path := released(t, pattern)
		if line := fmt.Sprintf("%x  %s\n", sha256.Sum256(must(os.ReadFile(path))), filepath.Base(path)); !strings.Contains(sums, line) {
			t.Errorf("checksums.txt lacks %s", line)
		}
	}
	if sbom := must(os.ReadFile(released(t, "*.sbom.json"))); !strings.Contains(string(sbom), "pkg:golang/github.com/hashicorp/raft@") {
		t.Error("the SBOM does not list the program's modules")
	}
}

func TestTheDebianPackageGovernsCalls(t *testing.T) {
	deb := released(t, "*_ARCH.deb")
	needs(t, "dpkg-deb")
	s, root := newSite(t), t.TempDir()
	s.run("dpkg-deb", "--extract", deb, root)
	if version := s.run(root+"/usr/bin/bursar", "version"); !strings.HasPrefix(version, "bursar v") {
		t.Errorf("the version is %s", version)
	}
	s.runUnits(root+"/usr/bin/bursar", root+"/usr/lib/systemd/system/")
}

// Buildah runs the Dockerfile's last stage. The released program stands in for the first, which needs a registry.
func TestTheImageGovernsCallsAsItsUser(t *testing.T) {
	archive := released(t, "*linux_ARCH.tar.gz")
	if needs(t, "tar", "buildah", "umoci", "chroot"); os.Geteuid() != 0 {
		t.Skip("chroot needs root")
	}
	s, dir := newSite(t), t.TempDir()
	stage, layout, bundle := filepath.Join(dir, "stage"), filepath.Join(dir, "oci"), filepath.Join(dir, "bundle")
	roots := s.write(stage+"/etc/ssl/certs/ca-certificates.crt", s.cert)
	if err := os.Chmod(roots, 0o644); err != nil {
		t.Fatal(err)
	}
	s.run("install", "-d", stage+"/out/data")
	s.run("install", "-d", "-m", "0700", stage+"/out/lib/bursar")
	s.run("tar", "-xf", archive, "-C", stage+"/out", "bursar")
	_, last, _ := strings.Cut(string(must(os.ReadFile(deploy+"Dockerfile"))), "\nFROM scratch")
	s.write(dir+"/context/Dockerfile", []byte("FROM scratch"+last))
	s.run("buildah", "--root", dir+"/storage", "--runroot", dir+"/run", "--storage-driver=vfs", "build", "--isolation=chroot", "--pull-never",
		"--build-context", "build="+stage, "--tag", "oci:"+layout+":test", dir+"/context")
	s.run("umoci", "unpack", "--image", layout+":test", bundle)

	var config struct {
		Process struct {
			User struct{ UID, GID int }
			Args []string
		}
	}
	if err := json.Unmarshal(must(os.ReadFile(bundle+"/config.json")), &config); err != nil || config.Process.User.UID == 0 {
		t.Fatalf("the image runs %+v: %v", config.Process, err)
	}
	const root = "bt_the-root-token-of-this-test"
	inside := []string{fmt.Sprintf("--userspec=%d:%d", config.Process.User.UID, config.Process.User.GID), bundle + "/rootfs"}
	s.run("chroot", append(inside, config.Process.Args[0], "certs", "master-key", "/certs/master-key")...)
	env := strings.Fields(s.local(s.addHost("node"), `BURSAR_NODE_ID=node BURSAR_BOOTSTRAP_EXPECT=1 BURSAR_INSECURE_PEERS=true BURSAR_ROOT_TOKEN=`+root+`
		BURSAR_GATEWAY_ADDR=:7060 BURSAR_HTTP_ADDR=:7070 BURSAR_ADMIN_ADDR=:7080 BURSAR_PEER_ADDR=:7090 BURSAR_GOSSIP_ADDR=:7091
		BURSAR_MASTER_KEY_FILE=/certs/master-key BURSAR_PROVIDER_ALLOW=127.0.0.0/8`))
	env = append(env, "SSL_CERT_FILE=", "SSL_CERT_DIR=") // the image's own roots, in place of those that every test's process gets
	s.launch("image", "chroot", env, append(inside, config.Process.Args...)...)
	s.govern("http://node:7080", root, "http://node:7060")
}
