// Package awshost gives the address of an AWS service in a region. AWS's partitions, such as China and the European
// Sovereign Cloud, each have their own domain.
package awshost
