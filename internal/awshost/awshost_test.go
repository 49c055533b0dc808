package awshost

import "testing"

func TestARegionHasItsPartitionsDomain(t *testing.T) {
	for region, want := range map[string]string{
		"eu-west-1":      "https://s3.eu-west-1.amazonaws.com",
		"us-gov-west-1":  "https://s3.us-gov-west-1.amazonaws.com",
		"cn-northwest-1": "https://s3.cn-northwest-1.amazonaws.com.cn",
		"eusc-de-east-1": "https://s3.eusc-de-east-1.amazonaws.eu",
		"us-isob-east-1": "https://s3.us-isob-east-1.sc2s.sgov.gov",
	} {
		if got := URL("s3", region); got != want {
			t.Errorf("%s: %s, want %s", region, got, want)
		}
	}
}
