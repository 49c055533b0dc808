package input

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

func TestALargeMapMeansWhatItSaysAndReachesTheDecoderInSmallOnes(t *testing.T) {
	for _, keys := range []int{maxKeys - 1, maxKeys, maxKeys + 1, 3 * maxKeys, 1000} {
		text := "below: [{notes: &base {k0: hidden, more: merged}}]\nnotes:\n  <<: *base\n"
		want := map[string]string{"more": "merged"}
		for i := range keys {
			text += fmt.Sprintf("  k%d: 0%[1]d\n", i)
			want[fmt.Sprint("k", i)] = fmt.Sprint("0", i)
		}
		for name, decode := range decoders {
			var got sample
			if err := decode([]byte(text), &got); err != nil || !cmp.Equal(want, got.Notes) {
				t.Errorf("%s, %d keys: %v\n%s", name, keys, err, cmp.Diff(want, got.Notes))
			}
			if err := decode([]byte(text+"  k0: again\n"), new(sample)); err == nil || !strings.Contains(err.Error(), `"k0" already defined at line 4`) {
				t.Errorf("%s, %d keys, one of them twice: %v", name, keys, err)
			}
		}
		doc, err := Tree([]byte(text))
		if err != nil || hasLargeMap(doc) {
			t.Fatalf("%d keys: %v; or the decoder compares each with every other", keys, err)
		}
		if members, err := Members(doc.Content[3]); err != nil || len(members) != len(want) {
			t.Errorf("%d keys: %d members, %v", keys, len(members), err)
		}
	}
}

func hasLargeMap(n *yaml.Node) bool {
	isLarge := n.Kind == yaml.MappingNode && len(n.Content) > 2*maxKeys
	return isLarge || slices.ContainsFunc(n.Content, hasLargeMap)
}

func TestAliasesAreRefusedBeyondTheirLimitByName(t *testing.T) {
	const each = 1000 // values of the anchor
	text := "- &one a\n- &many [" + strings.Repeat("a,", each-1) + "]\n" + strings.Repeat("- *many\n", MaxAliased/each)
	if _, err := Tree([]byte(text)); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if _, err := Tree([]byte(text + "- *one\n")); err == nil || !strings.Contains(err.Error(), fmt.Sprint("at most ", MaxAliased)) {
		t.Errorf("one more: %v", err)
	}
}
