package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

type sinkCmd struct {
	Set    sinkSetCmd    `cmd:"" help:"Export logs of an account's AI calls. The logs hold metadata; prompts and responses are included only with --content."`
	List   sinkListCmd   `cmd:"" help:"List log exports."`
	Health sinkHealthCmd `cmd:"" help:"Show the errors and the dropped records of log exports in the last hour."`
	Delete sinkDeleteCmd `cmd:"" help:"Delete a log export."`
}

var sinkColumns = []cli.Column[client.Sink]{
	{Title: "SINK", Cell: func(s client.Sink) string { return s.ID }},
	{Title: "TYPE", Cell: func(s client.Sink) string { return strings.TrimSuffix(s.Type+"/"+s.Encoding, "/") }},
	{Title: "URL", Cell: func(s client.Sink) string { return s.URL }},
	{Title: "HEADERS", Cell: func(s client.Sink) string { return strings.Join(s.HeaderNames, ",") }},
	{Title: "ENTITY", Cell: func(s client.Sink) string { return cli.TextOf(s.Entity) }},
	{Title: "CONTENT", Cell: func(s client.Sink) string { return cli.YesNo(s.Privacy != nil && !*s.Privacy) }},
	{Title: "SAMPLE", Number: true, Cell: func(s client.Sink) string { return fmt.Sprint(*cmp.Or(s.Sample, new(1.0))) }},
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
	cli.AdminFlags
	cli.ChangeFlags[client.Sink]
}

func (c *sinkSetCmd) Run(ctx context.Context, k *kong.Context) error {
	privacy := !c.Content
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, sinkColumns).One(s.PutSink(ctx, c.Account, client.Sink{
			ID: c.ID, Type: c.Type, URL: c.URL, Headers: c.Header, Entity: cli.NonEmpty(c.Entity), Sample: cli.IfGiven(k, "sample", &c.Sample),
			Privacy:  cli.IfGiven(k, "content", &privacy),
			Encoding: c.Encoding,
		}))
	})
}

type sinkListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *sinkListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, sinkColumns).All(s.Sinks(ctx, c.Account)) })
}

type sinkHealthCmd struct {
	Account string `arg:"" optional:"" help:"ID of the account. If omitted, shows the cluster-wide log exports that are defined in the nodes' --providers files."`
	cli.AdminFlags
}

func (c *sinkHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	columns := serviceHealthColumns("SINK")
	dropped := cli.Column[client.ServiceHealth]{Title: "DROPPED", Number: true}
	dropped.Cell = func(h client.ServiceHealth) string { return fmt.Sprint(h.Dropped) }
	columns = slices.Insert(columns, len(columns)-1, dropped)
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, columns).All(s.SinkHealth(ctx, c.Account)) })
}

type sinkDeleteCmd struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" help:"ID of the log export."`
	cli.AdminFlags
}

func (c *sinkDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteSink(ctx, c.Account, c.ID) })
}
