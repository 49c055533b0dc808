package litellm

import (
	"bytes"
	"errors"
	"io"
	"path"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// manifest is an object of Kubernetes. Its JSON is read as YAML, too.
type manifest struct {
	APIVersion string `yaml:"apiVersion"`
	Kind       string
	Metadata   struct{ Name string }
	Data       map[string]string
	Items      []manifest // of a List
}

// readManifests reads the configuration in the ConfigMaps of a file. It returns false if the file has no objects of Kubernetes.
// An entry is named like a file in a folder, so that includes find each other as they do in a pod.
func (e *Export) readManifests(name string, text []byte) bool {
	var objects []manifest
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var m manifest
		err := d.Decode(&m)
		if err != nil && len(objects) > 0 && !errors.Is(err, io.EOF) {
			e.problem(name, "The Kubernetes object after the %s %.60q cannot be read. Correct that object's YAML, or remove the object from this file.", objects[len(objects)-1].Kind, objects[len(objects)-1].Metadata.Name)
			return true
		}
		if err != nil {
			break
		}
		if m.APIVersion != "" && m.Kind != "" {
			objects = append(append(objects, m.Items...), m)
		}
	}
	found := false
	for _, m := range objects {
		if m.Kind == "ConfigMap" {
			found = e.readConfigMap(name, &m) || found
		} else if m.Items == nil {
			e.note(Ignored, name, "The %.40s %.60q is not read. If it defines environment variables, set them when you run the import.", printable(m.Kind), m.Metadata.Name)
		}
	}
	if len(objects) > 0 && !found {
		e.problem(name, "This file has Kubernetes objects, but no ConfigMap with a LiteLLM config.yaml. Import the file that LiteLLM gets as --config.")
	}
	return len(objects) > 0
}

// readConfigMap reads the entries that are LiteLLM's configuration, and reports whether there is one.
func (e *Export) readConfigMap(file string, m *manifest) (found bool) {
	for _, key := range sorting.Keys(m.Data) {
		name, text := path.Join(file, printable(m.Metadata.Name), printable(key)), []byte(m.Data[key])
		var top map[string]any
		_, err := input.YAMLLastWins(text, &top)
		isBrokenYAML := err != nil && (path.Ext(key) == ".yaml" || path.Ext(key) == ".yml")
		if isBrokenYAML || err == nil && hasSettings(top) {
			e.readConfig(name, text)
			found = true
		} else {
			e.note(Ignored, file, "The entry %.60q of the ConfigMap %.60q is not read, because it is not a config.yaml. If it is an environment variable, set it when you run the import.", key, m.Metadata.Name)
		}
	}
	return found
}
