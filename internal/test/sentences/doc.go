// Package sentences judges the form of the messages that tests meet, by the rules of package message.
package sentences
