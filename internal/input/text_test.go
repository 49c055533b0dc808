package input

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

func zipped(s string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write([]byte(s))
	w.Close()
	return b.String()
}

func utf16Of(s string, order unicode.Endianness) string {
	s, _ = unicode.UTF16(order, unicode.IgnoreBOM).NewEncoder().String(s)
	return s
}

func TestAFileReadsTheSameHoweverItWasSaved(t *testing.T) {
	for _, clean := range []string{"name\nJosé Müller, 5 €\n„Gruß“\nend", "id\n" + strings.Repeat("né ", blockBytes/2) + "\n"} {
		crlf := strings.ReplaceAll(clean, "\n", "\r\n")
		for name, saved := range map[string]string{
			"clean": clean, "bom": bom + clean, "crlf": crlf, "cr": strings.ReplaceAll(clean, "\n", "\r"),
			"16le": utf16Of(bom+crlf, unicode.LittleEndian), "16be": utf16Of(bom+crlf, unicode.BigEndian),
			"gzip": zipped(clean), "gzip 16": zipped(utf16Of(bom+crlf, unicode.LittleEndian)), "gzip twice": zipped(clean[:2]) + zipped(clean[2:]),
		} {
			in := io.Reader(strings.NewReader(saved))
			if len(saved) < 1000 {
				in = iotest.OneByteReader(in)
			}
			if got, err := ReadAll(in, len(clean)); err != nil || string(got) != clean {
				t.Errorf("%s: %.60q, %v", name, got, err)
			}
			if got, err := ReadAll(strings.NewReader(saved), len(clean)-1); got != nil || err == nil || !strings.Contains(err.Error(), "too large") {
				t.Errorf("%s, one byte too many: %.60q, %v", name, got, err)
			}
		}
	}
}

func TestWhatIsNotTextIsRefusedWithItsCause(t *testing.T) {
	whole := zipped("limit: 25000\n")
	for in, want := range map[string]string{
		"é\nb\nJos\xe9\n":                       "line 3 is not UTF-8",
		"a\r\nb\r\xe9\r\n":                      "line 3 is not UTF-8",
		bom + "Jos\xe9\né\n":                    "line 1 is not UTF-8",
		"é and ü and \xc3":                      "line 1 is not UTF-8",
		utf16Of("name\n", unicode.LittleEndian): "UTF-16 without a byte order mark",
		utf16Of("name\n", unicode.BigEndian):    "UTF-16 without a byte order mark",
		"abc\n\x00":                             "line 2 has binary data",
		"\xff\xfea\x00b":                        "not valid UTF-16",
		"PK\x03\x04":                            "zip archive",
		"%PDF-1.7":                              "a PDF",
		whole[:len(whole)-9]:                    "incomplete or damaged",
		"\x1f\x8b":                              "incomplete or damaged",
	} {
		var refused *Error
		if _, err := ReadAll(strings.NewReader(in), 100); !errors.As(err, &refused) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", in, err, want)
		}
	}
}

func TestNoCodePageIsGuessed(t *testing.T) {
	for name, page := range map[string]*charmap.Charmap{
		"José Müller": charmap.Windows1252, "Łukasz Wałęsa": charmap.Windows1250, "Ayşe Yılmaz": charmap.Windows1254,
		"Иван Ким": charmap.Windows1251, "Zoë Müller": charmap.Macintosh,
	} {
		saved, err := page.NewEncoder().String(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, lines := range []int{0, 1, 819, 820, blockBytes} { // around the ends of buffers
			before := strings.Repeat("Ada\r\n", lines)
			got, err := io.ReadAll(Text(strings.NewReader(before + saved + "\r\nBen\r\n")))
			want := &Error{Line: lines + 1, Why: "is not UTF-8: " + howToSave}
			if string(got) != strings.Repeat("Ada\n", lines) || err == nil || err.Error() != want.Error() {
				t.Errorf("%s after %d lines: %d bytes, %v", page, lines, len(got), err)
			}
		}
	}
}

func TestALineThatWasCutOffIsNotPassedOn(t *testing.T) {
	got, err := io.ReadAll(Text(io.MultiReader(strings.NewReader("a: 1\nlimit: 25"), iotest.ErrReader(io.ErrClosedPipe))))
	if string(got) != "a: 1\n" || !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestSecrets(t *testing.T) {
	for in, want := range map[string]string{
		bom + "sk-1\r\n": "sk-1", utf16Of(bom+"sk-1\r\n", unicode.LittleEndian): "sk-1", "AB_CD==\n": "AB_CD==",
		"OPENAI_API_KEY=sk-1": "", "# key\nexport key=sk-1": "", `"sk-1"`: "", " \n": "", strings.Repeat("k", maxSecretBytes+1): "",
	} {
		got, err := Secret(strings.NewReader(in))
		if got != want || (err != nil) != (want == "") || err != nil && strings.Contains(err.Error(), "sk-1") {
			t.Errorf("%.40q: %q, %v", in, got, err)
		}
	}
	t.Setenv("MY_KEY", "k")
	for in, want := range map[string]string{"$MY_KEY": "k", "${MY_KEY}": "k", "MY_KEY": "MY_KEY", "${NO_KEY}": ""} {
		if got, err := FromEnvironment(in); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v", in, got, err)
		}
	}
}

func FuzzText(f *testing.F) {
	for _, s := range []string{"a\r\nb\r", "Jos\xe9", zipped("é\n"), utf16Of(bom+"a\n", unicode.BigEndian)} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		got, err := ReadAll(bytes.NewReader(in), 1<<12)
		slow, slowErr := ReadAll(iotest.OneByteReader(bytes.NewReader(in)), 1<<12)
		if (err == nil) != (slowErr == nil) || !bytes.Equal(got, slow) || !utf8.Valid(got) || bytes.ContainsAny(got, "\r\x00") {
			t.Fatalf("%q, %v; byte by byte %q, %v", got, err, slow, slowErr)
		}
	})
}
