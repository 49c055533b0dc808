package input

import (
	"net/netip"
	"net/url"

	"github.com/bursar-dev/bursar/internal/message"
)

// PricesURL checks the address of a price map. Whoever can change the file on its way decides
// what calls cost, so plain HTTP is for loopback. The error does not repeat the address, which may
// have a secret.
func PricesURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, message.New("The URL is not valid. Enter the address of a price list, such as https://example.com/prices.json.")
	}
	address, _ := netip.ParseAddr(u.Hostname()) // a name is no loopback address
	if u.Scheme == "http" && u.Hostname() != "localhost" && !address.IsLoopback() {
		return nil, message.New("The URL must begin with https://, unless it is on localhost.")
	}
	return u, nil
}
