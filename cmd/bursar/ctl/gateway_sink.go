package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

type sinkCmd struct {
	Set    sinkSetCmd    `cmd:"" help:"Export logs of an account's AI calls. The logs hold metadata; prompts and responses are included only with --content."`
	List   sinkListCmd   `cmd:"" help:"List log exports."`
	Health sinkHealthCmd `cmd:"" help:"Show the errors and the dropped records of log exports in the last hour."`
	Delete sinkDeleteCmd `cmd:"" help:"Delete a log export."`
}

var sinkColumns = []column[client.Sink]{
	{title: "SINK", cell: func(s client.Sink) string { return s.ID }},
	{title: "TYPE", cell: func(s client.Sink) string { return strings.TrimSuffix(s.Type+"/"+s.Encoding, "/") }},
	{title: "URL", cell: func(s client.Sink) string { return s.URL }},
	{title: "HEADERS", cell: func(s client.Sink) string { return strings.Join(s.HeaderNames, ",") }},
	{title: "ENTITY", cell: func(s client.Sink) string { return text(s.Entity) }},
	{title: "CONTENT", cell: func(s client.Sink) string { return yes(s.Privacy != nil && !*s.Privacy) }},
	{title: "SAMPLE", number: true, cell: func(s client.Sink) string { return fmt.Sprint(*cmp.Or(s.Sample, new(1.0))) }},
}

type sinkSetCmd struct {
	Account string            `arg:"" help:"ID of the account."`
	ID      string            `arg:"" help:"ID of the log export, of your choice."`
	Type    string            `needed:"" enum:",http,otlp" default:"" help:"Export format: http (JSON) or otlp (OpenTelemetry spans)." placeholder:"TYPE"`
	URL     string            `name:"url" needed:"" help:"Destination URL; for OTLP it ends with /v1/traces." placeholder:"URL"`
	Header  map[string]string `names:"headers" help:"Header to send, such as X-Key=VALUE; repeatable. Omit this flag to keep the stored headers." placeholder:"NAME=VALUE"`
	Entity  string            `help:"Only calls of this entity and its descendants." placeholder:"ID"`
	Sample  float64           `help:"Sample rate, from 0 (no calls) to 1 (all)." default:"1"`
	Content bool              `names:"privacy" negatable:"" help:"Include prompts and responses in the logs. This also shows people's real names instead of pseudonyms."`

	Encoding string `enum:"protobuf,json," default:"" help:"Encoding for --type otlp: protobuf or json. If omitted, an existing export keeps its encoding and a new one uses protobuf." placeholder:"NAME"`
	AdminFlags
	changeFlags[client.Sink]
}

func (c *sinkSetCmd) Run(ctx context.Context, k *kong.Context) error {
	privacy := !c.Content
	return c.With(k, func(s *Conn) error {
		return table(s, sinkColumns).one(s.PutSink(ctx, c.Account, client.Sink{
			ID: c.ID, Type: c.Type, URL: c.URL, Headers: c.Header, Entity: nonEmpty(c.Entity), Sample: ifGiven(k, "sample", &c.Sample), Privacy: ifGiven(k, "content", &privacy),
			Encoding: c.Encoding,
		}))
	})
}

type sinkListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	AdminFlags
}

func (c *sinkListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return table(s, sinkColumns).all(s.Sinks(ctx, c.Account)) })
}

type sinkHealthCmd struct {
	Account string `arg:"" optional:"" help:"ID of the account. If omitted, shows the cluster-wide log exports that are defined in the nodes' --providers files."`
	AdminFlags
}

func (c *sinkHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	columns := serviceHealthColumns("SINK")
	dropped := column[client.ServiceHealth]{title: "DROPPED", number: true}
	dropped.cell = func(h client.ServiceHealth) string { return fmt.Sprint(h.Dropped) }
	columns = slices.Insert(columns, len(columns)-1, dropped)
	return c.With(k, func(s *Conn) error { return table(s, columns).all(s.SinkHealth(ctx, c.Account)) })
}

type sinkDeleteCmd struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" help:"ID of the log export."`
	AdminFlags
}

func (c *sinkDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return s.DeleteSink(ctx, c.Account, c.ID) })
}
