package api

import (
	"context"
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/internal/input"
)

// Register adds an operation to the API. The OpenAPI document is made from the types of its input and its
// output.
//
// The fields of an input have the tag path, query or header with the name of a parameter, and may have
// default and the tags of huma.SchemaFromField. The field Body is the body of the request, and RawBody the
// same as it was sent. A Body with the tag verbatim gets the bytes unchecked.
//
// The fields of an output have the tag header. The field Body is the body of the answer. An output without
// one is a 204. An output of type stream writes the answer itself.
//
// Register is generic only to check the handler's type, because generic code is compiled anew for each operation.
func Register[I, O any](a *API, rt *Route, op huma.Operation, f func(context.Context, *I) (*O, error)) {
	a.register(rt, &op, f)
}

// Stream is an answer that its handler writes itself, as a long one.
type Stream struct {
	write func(w http.ResponseWriter, r *http.Request)
}

// NewStream returns a response that write writes.
func NewStream(write http.HandlerFunc) *Stream { return &Stream{write} }

// ServeHTTP writes the response.
func (s *Stream) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.write(w, r) }

// binding connects a handler's input and output types with requests and responses.
type binding struct {
	input         *inputs
	output        *outputs
	hasSecretURLs bool
}

// register adds an operation whose handler is a func(context.Context, *I) (*O, error).
func (a *API) register(rt *Route, op *huma.Operation, handler any) {
	f := reflect.ValueOf(handler)
	in, out := f.Type().In(1).Elem(), f.Type().Out(0).Elem()
	declared := op
	bind := sync.OnceValue(func() binding {
		b := binding{a.bindInput(declared, in), a.bindOutput(declared, out), returnsSecretURLs(out)}
		rt.verbatim = b.input.verbatim
		return b
	})
	if a.borrowed { // a node or a sandbox serves few of its routes, so it binds each at the first request
		op = a.documented(op.Method, op.Path)
	} else {
		bind()
		a.openapi.AddOperation(op)
	}
	if op == nil {
		panic("admin: the borrowed document lacks " + rt.pattern()) // only if a route depends on the Config
	}
	asPut := sync.OnceValue(func() *putRoute { return newPutRoute(rt, in, out) })
	a.mux.HandleFunc(rt.pattern(), func(w http.ResponseWriter, r *http.Request) {
		bound := bind()
		if trial, ok := w.(*precheck); ok {
			trial.refusal = a.precheck(trial, rt, op, r)
			return
		}
		ctx, body, err := a.guard(rt, op, w, r)
		if err != nil {
			a.Refuse(w, r, err)
			return
		}
		ctx, keyed, isRepeat := a.beginWrite(ctx, rt, w, r, body)
		if isRepeat {
			return
		}
		defer a.keyed.finish(keyed)
		handle := func(ctx context.Context) (any, error) {
			given, err := bound.input.read(r, body)
			if err != nil {
				return nil, err
			}
			a.useBookedAddresses(r.PathValue("account"), given)
			results := f.Call([]reflect.Value{reflect.ValueOf(ctx), reflect.ValueOf(given)})
			err, _ = results[1].Interface().(error)
			return results[0].Interface(), err
		}
		var made any
		if rt.Method == http.MethodPut {
			made, err = a.servePut(ctx, asPut(), r, handle)
		} else {
			made, err = handle(ctx)
		}
		if err != nil {
			a.refused(ctx, rt, Caller(ctx), ProblemOf(err))
			a.Refuse(w, r.WithContext(ctx), err)
			return
		}
		if s, ok := made.(*Stream); ok {
			s.write(w, r.WithContext(ctx))
			return
		}
		if bound.hasSecretURLs {
			a.maskURLs(ctx, rt, r.PathValue("account"), reflect.ValueOf(made).Elem().FieldByIndex(bound.output.body))
		}
		keyed.respond(w, func(w http.ResponseWriter) {
			bound.output.write(w, r, reflect.ValueOf(made).Elem(), Caller(ctx).screen)
		})
	})
}

// inputs makes a handler's input of a request.
type inputs struct {
	of        reflect.Type
	params    []param
	body, raw []int // where the fields Body and RawBody are; nil: there are none
	verbatim  bool
}

// param is a parameter of an operation.
type param struct {
	at       []int // where its field is
	in, name string
	missing  string // what counts if it is not given
}

// bindInput adds parameters and body to the operation's document.
func (a *API) bindInput(op *huma.Operation, t reflect.Type) *inputs {
	in := &inputs{of: t}
	for _, f := range reflect.VisibleFields(t) {
		switch {
		case f.Anonymous: // its fields follow
		case f.Name == "RawBody":
			in.raw = f.Index
		case f.Name == "Body":
			in.body, in.verbatim = f.Index, f.Tag.Get("verbatim") == "true"
			if a.borrowed {
				continue
			}
			op.RequestBody = &huma.RequestBody{
				Required: f.Type.Kind() != reflect.Pointer,
				Content:  map[string]*huma.MediaType{TypeJSON: {Schema: huma.SchemaFromField(a.openapi.Components.Schemas, f, t.Name()+"Body")}},
			}
		default:
			in.params = append(in.params, a.bindParam(op, f))
		}
	}
	return in
}

func (a *API) bindParam(op *huma.Operation, f reflect.StructField) param {
	p := param{at: f.Index, missing: f.Tag.Get("default")}
	for _, in := range []string{"path", "query", "header"} {
		if name := f.Tag.Get(in); name != "" {
			p.in, p.name = in, name
		}
	}
	if p.in == "" {
		panic(fmt.Sprintf("admin: operation %s: the input's field %s has no place in a request", op.OperationID, f.Name))
	}
	if a.borrowed || f.Tag.Get("hidden") == "true" {
		return p
	}
	schema := huma.SchemaFromField(a.openapi.Components.Schemas, f, "")
	shown := &huma.Param{Name: p.name, In: p.in, Description: schema.Description, Required: p.in == "path" || f.Tag.Get("required") == "true", Schema: schema}
	if p.in == "query" {
		shown.Explode = new(bool) // a list is one value, with commas
	}
	op.Parameters = append(op.Parameters, shown)
	return p
}

// read returns the input of a request that the guard has checked.
func (in *inputs) read(r *http.Request, body []byte) (any, error) {
	made := reflect.New(in.of)
	query := r.URL.Query()
	for i := range in.params {
		p := &in.params[i]
		text := ""
		switch p.in {
		case "path":
			text = r.PathValue(p.name)
		case "query":
			text = query.Get(p.name)
		case "header":
			text = r.Header.Get(p.name)
		}
		if text == "" {
			text = p.missing
		}
		if text == "" {
			continue
		}
		if err := setParam(made.Elem().FieldByIndex(p.at), text); err != nil {
			return nil, InvalidField(p.name, "The parameter %q has an invalid value, %.64q. Check that the value has the right format and is within the allowed range.", p.name, text)
		}
	}
	if in.raw != nil {
		made.Elem().FieldByIndex(in.raw).SetBytes(body)
	}
	if in.verbatim {
		made.Elem().FieldByIndex(in.body).SetBytes(body)
	} else if in.body != nil {
		if err := json.Unmarshal(body, made.Elem().FieldByIndex(in.body).Addr().Interface()); err != nil {
			return nil, InvalidField("body", "The request's body cannot be read: %v.", input.Explain(err))
		}
	}
	boundTimes(made)
	return made.Interface(), nil
}

// setParam writes the text of a parameter into its field.
func setParam(f reflect.Value, text string) error {
	if u, ok := f.Addr().Interface().(encoding.TextUnmarshaler); ok {
		return u.UnmarshalText([]byte(text))
	}
	switch f.Kind() {
	case reflect.String:
		f.SetString(text)
	case reflect.Bool:
		f.SetBool(text == "true")
	case reflect.Int, reflect.Int64:
		n, err := strconv.ParseInt(text, 10, 64)
		f.SetInt(n)
		return err
	case reflect.Uint64:
		n, err := strconv.ParseUint(text, 10, 64)
		f.SetUint(n)
		return err
	case reflect.Float64:
		x, err := strconv.ParseFloat(text, 64)
		f.SetFloat(x)
		return err
	case reflect.Slice:
		f.Set(reflect.ValueOf(strings.Split(text, ",")))
	default:
		panic("admin: parameters of type " + f.Type().String() + " are not read")
	}
	return nil
}

// outputs makes an answer of a handler's output.
type outputs struct {
	headers []param
	body    []int // where the field Body is; nil: the answer is a 204

	isOptional bool // Body has the tag optional: it is a pointer, and nil makes the answer a 204
}

// bindOutput adds the successful answer to the operation's document.
func (a *API) bindOutput(op *huma.Operation, t reflect.Type) *outputs {
	out := &outputs{}
	if t == reflect.TypeFor[Stream]() {
		return out
	}
	schemas := a.openapi.Components.Schemas
	ok, status := &huma.Response{Headers: map[string]*huma.Param{}}, http.StatusNoContent
	for _, f := range reflect.VisibleFields(t) {
		if f.Name == "Body" {
			if out.body, status = f.Index, http.StatusOK; a.withResponses {
				ok.Content = map[string]*huma.MediaType{TypeJSON: {Schema: responseSchema(op.OperationID, huma.SchemaFromField(schemas, f, t.Name()+"Body"))}}
			}
			if f.Tag.Get("optional") == "true" {
				op.Responses[strconv.Itoa(http.StatusNoContent)] = &huma.Response{Description: http.StatusText(http.StatusNoContent), Headers: ok.Headers}
				out.isOptional = true
			}
			continue
		}
		name := f.Tag.Get("header")
		if name == "" || f.Type.Kind() != reflect.Uint64 {
			panic(fmt.Sprintf("admin: operation %s: the output's field %s is neither Body nor a header with a number", op.OperationID, f.Name))
		}
		out.headers = append(out.headers, param{at: f.Index, name: name})
		if !a.borrowed {
			ok.Headers[name] = &huma.Header{Schema: huma.SchemaFromField(schemas, f, "")}
		}
	}
	ok.Description = http.StatusText(status)
	op.Responses[strconv.Itoa(status)] = ok
	return out
}

func (out *outputs) write(w http.ResponseWriter, r *http.Request, made reflect.Value, s *Screen) {
	for _, h := range out.headers {
		w.Header().Set(h.name, strconv.FormatUint(made.FieldByIndex(h.at).Uint(), 10))
	}
	isLeftOut := out.isOptional && made.FieldByIndex(out.body).IsNil()
	if out.body == nil || isLeftOut {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	w.Header().Set("Content-Type", TypeJSON)
	if err := WriteBody(w, made.FieldByIndex(out.body).Interface(), s); err != nil && r.Context().Err() == nil {
		panic(fmt.Errorf("admin: the response cannot be written: %w", err)) // harden cuts it off
	}
}

// WriteBody writes the body of a response as JSON: with no null that the document forbids, and without what a
// screen hides. body is not nil.
func WriteBody(w io.Writer, body any, s *Screen) error {
	filled, _ := withoutNulls(reflect.ValueOf(body))
	return writeJSON(w, s.answer(filled.Interface()))
}

func writeJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false) // easier to read in a terminal
	return e.Encode(v)
}
