package client

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
)

// CreateOnly returns an Admin whose puts only create. If the object exists, or any item of a list, nothing is written,
// and errors.Is(err, ErrAlreadyExists) is true. Such a put is not retried once a node may have acted on it.
func (a *Admin) CreateOnly() *Admin {
	only := *a
	only.createsOnly = true
	return &only
}

// ClearOmitted returns an Admin whose puts send null for each empty field that null clears. Other puts leave such a field
// out, so it stays. Use it to put back an object that was read and changed.
func (a *Admin) ClearOmitted() *Admin {
	clearing := *a
	clearing.clearsOmitted = true
	return &clearing
}

// KeepOmitted undoes ClearOmitted.
func (a *Admin) KeepOmitted() *Admin {
	keeping := *a
	keeping.clearsOmitted = false
	return &keeping
}

// withNulls returns the JSON of a value of type t with null for each omitted field that null clears.
func withNulls(encoded []byte, t reflect.Type) ([]byte, error) {
	var document any
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	if err := decoder.Decode(&document); err != nil {
		return nil, err
	}
	if !addNulls(document, t) {
		return encoded, nil
	}
	return json.Marshal(document)
}

// addNulls changes a decoded value of type t in place, and reports whether it has added any.
func addNulls(value any, t reflect.Type) (added bool) {
	object, _ := value.(map[string]any)
	list, _ := value.([]any)
	switch t.Kind() {
	case reflect.Pointer:
		return addNulls(value, t.Elem())
	case reflect.Slice:
		for _, item := range list {
			added = addNulls(item, t.Elem()) || added
		}
	case reflect.Map:
		for _, item := range object {
			added = addNulls(item, t.Elem()) || added
		}
	case reflect.Struct:
		if object == nil {
			return false
		}
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			nullClears := f.Tag.Get("omitted") == "stays" && f.Tag.Get("replace") != "keeps"
			if inner, isSent := object[name]; isSent {
				added = addNulls(inner, f.Type) || added
			} else if nullClears {
				object[name] = nil
				added = true
			}
		}
	}
	return added
}
