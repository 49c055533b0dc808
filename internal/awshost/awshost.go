package awshost

import "strings"

// domains has the partitions outside amazonaws.com, by the prefix of their regions. The source is partitions.json in AWS's SDK.
var domains = []struct{ regionPrefix, domain string }{
	{"cn-", "amazonaws.com.cn"},
	{"eusc-", "amazonaws.eu"},
	{"us-iso-", "c2s.ic.gov"},
	{"us-isob-", "sc2s.sgov.gov"},
	{"us-isof-", "csp.hci.ic.gov"},
	{"eu-isoe-", "cloud.adc-e.uk"},
}

// URL returns the address of a service, such as https://s3.eu-west-1.amazonaws.com.
func URL(service, region string) string {
	domain := "amazonaws.com"
	for _, partition := range domains {
		if strings.HasPrefix(region, partition.regionPrefix) {
			domain = partition.domain
		}
	}
	return "https://" + service + "." + region + "." + domain
}
