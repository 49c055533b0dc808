package attachment

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"strings"
	"testing"
)

func objectStream(objects string) string {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	w.Write([]byte(objects))
	w.Close()
	return "9 0 obj\n<</Type/ObjStm\n/Filter/FlateDecode>>stream\r\n" + b.String() + "\nendstream\n"
}

const header, page = "%PDF-1.7\n%\xff\xff\xff\xfb\xef\xbe\n", "<</Type /Page/Parent 2 0 R>>\n"

var files = map[string]struct {
	content string
	tokens  int64
}{
	"pages":              {header + strings.Repeat(page, 50), 50 * PageTokens},
	"one page, often":    {header + "<</Count 70/Kids[]/Type/Pages>>" + page, 70 * PageTokens},
	"too low a count":    {header + "<</Type/Pages/Count 1>>" + page + "<</Type%\n/P#61ge>>", 2 * PageTokens},
	"saved again":        {header + node(1, "/Count 1") + page + page, PageTokens},
	"bookmarks":          {header + "<</Type/Pages/Count 400 0 R>><</Type/Outlines/Count 90>>" + page, PageTokens},
	"object streams":     {header + objectStream(strings.Repeat(page, 20)) + objectStream(page) + page, 22 * PageTokens},
	"encrypted":          {header + page + "<</Type/ObjStm>>stream\n" + strings.Repeat("\x93", 200<<10), 50 * PageTokens},
	"a compression bomb": {header + page + objectStream(strings.Repeat(" ", 1<<20)+page), linkedPages * PageTokens},
	"too many names":     {header + page + objectStream(strings.Repeat("/", 2_000)), linkedPages * PageTokens},
	"cut off":            {header, linkedPages * PageTokens},
	"an absurd count":    {header + "<</Type/Pages/Count 99999999999999999999>>", maxTokens},
	"an image":           {"\x89PNG\r\n\x1a\n" + strings.Repeat("x", 50_000), ImageTokens},
	"a spreadsheet":      {"PK\x03\x04" + strings.Repeat("x", 80<<10), 20 * PageTokens},
	"a text":             {strings.Repeat("a,b", 9_000), 9_000},
}

func TestAFileIsEstimatedInEverySpelling(t *testing.T) {
	for name, f := range files {
		plain := base64.StdEncoding.EncodeToString([]byte(f.content))
		for i, s := range []string{
			plain,
			"data:application/octet-stream;base64," + plain,
			base64.RawURLEncoding.EncodeToString([]byte(f.content)),
			strings.NewReplacer("/", `\/`, "+", `\u002B`, "JVBE", `JVBE\r\n`).Replace(plain),
		} {
			if got := Inline([]byte(s), PageTokens, Work{}).Tokens; got != f.tokens {
				t.Errorf("%s, spelling %d: %d tokens, want %d", name, i, got, f.tokens)
			}
		}
	}
}

func node(kids int, rest string) string {
	return "<</Type/Pages/Kids[" + strings.Repeat("3 0 R ", kids) + "]" + rest + ">>\n"
}

func TestOldPagesOfAnEditedPDFCountOnlyIfItsTreeIsInDoubt(t *testing.T) {
	branches := strings.Repeat(node(6, "/Parent 2 0 R/Count 6"), 5)
	for name, c := range map[string]struct {
		tree  string
		pages int64
	}{
		"flat":                 {node(30, "/Count 30"), 30},
		"deep":                 {branches + node(5, "/Count 30"), 30},
		"pages were added":     {node(2, "/Count 2") + node(30, "/Count 30"), 30},
		"inherited resources":  {branches + node(5, "/Resources<</Font<</F<</A<ab>>>>>>>/Count 30"), 30},
		"after stray brackets": {strings.Repeat("<<x", 40) + ">>>" + node(30, "/Count 30"), 30},
		"an indirect count":    {node(1, "/Count 1") + branches + node(5, "/Count 9 0 R"), 90},
		"no root":              {branches, 90},
		"fewer than its kids":  {node(30, "/Count 1"), 90},
		"fewer than a branch":  {branches + node(5, "/Count 5"), 90},
	} {
		for _, tree := range []string{c.tree, objectStream(c.tree)} {
			file := base64.StdEncoding.AppendEncode(nil, []byte(header+strings.Repeat(page, 90)+tree))
			if got := Inline(file, PageTokens, Work{}); got.Tokens != c.pages*PageTokens || got.Tokens+got.Surplus != 90*PageTokens {
				t.Errorf("%s: %+v, want %d of 90 pages", name, got, c.pages)
			}
		}
	}
}

func zeros(n int) string { return strings.Repeat("\x00", n) }

// minutes has a minute of audio in each format.
var minutes = map[string]string{
	"WAV":              "RIFF....WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00......\x08\x00" + zeros(480_000),
	"AIFF":             "FORM....AIFFCOMM....\x00\x01\x00\x07\x53\x00\x00\x08\x40\x0b\xfa" + zeros(7),
	"FLAC":             "fLaC" + zeros(14) + "\x01\xf4\x00\xf0\x00\x07\x53\x00",
	"Opus":             "OggS" + zeros(22) + "\x01\x08OpusHeadOggS\x00\x04\x00\xf2\x2b" + zeros(18),
	"Vorbis":           "OggS" + zeros(22) + "\x01\x10\x01vorbis.....\x40\x1f\x00\x00OggS\x00\x04\x00\x53\x07" + zeros(18),
	"MP3 with a cover": "ID3\x04\x00\x00\x00\x04\x00\x00" + zeros(1<<16) + strings.Repeat("\xff\xf3\x14\xc0"+zeros(20), 2_500),
	"variable MP3":     strings.Repeat("\xff\xfb\x94\xc0"+zeros(380)+"\xff\xfb\x14\xc0"+zeros(92), 1_250),
	"unreadable MP3":   "ID3" + zeros(240_000),
	"AAC":              strings.Repeat("\xff\xf1\x6c\x40\x02\x1f\xfc"+zeros(9), 469),
	"M4A":              "\x00\x00\x00\x0cftypM4A \x00\x00\x00\x08mdat....moov....mvhd" + zeros(15) + "\x02\x00\x00\x00\x78" + zeros(80),
	"WebM":             "\x1a\x45\xdf\xa3A_OPUS" + zeros(240_000),
}

func TestAudioIsEstimatedByItsLength(t *testing.T) {
	for name, content := range minutes {
		if got := Inline(base64.StdEncoding.AppendEncode(nil, []byte(content)), PageTokens, Work{}); got != (File{1_920, 1_920, true, Work{}, 0}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

var links = map[string]Links{
	`{"source":{"url":"https://a","type":"url"},"type":"document"}`:                         {0, 1, "url"},
	`{"type":"image","source":{"type":"file","file_id":"f"}}`:                               {1, 0, ""},
	`{"type":"input_file","file\u005fid":"f"}`:                                              {0, 1, "file_id"},
	`{"type":"file","file":{"file_data":"https://a"}}`:                                      {0, 1, "file_data"},
	`{"type":"image_url","image_url":{"url":"data:image/png;base64,"}}`:                     {},
	`{"fileData":{"fileUri":"gs://a"}},{"fileData":{"fileUri":"a","mimeType":"image/png"}}`: {1, 1, "fileUri"},
	`{"toolResult":{"content":[{"video":{"source":{"s3Location":{"uri":"s3://a"}}}}]}}`:     {0, 1, "uri"},
	`{"type":"tool_use","input":{"type":"file","url":"https://a"}}`:                         {},
	`{"content":[{"type":"web_search_result","url":"https://a"}]}`:                          {},
}

func TestLinksAreFoundInEveryAPI(t *testing.T) {
	for parts, want := range links {
		if got := LinksOf([]byte(`{"messages":[{"content":[` + parts + `]}]}`)); got != want {
			t.Errorf("%s: %+v, want %+v", parts, got, want)
		}
	}
}

func FuzzAttachment(f *testing.F) {
	for _, file := range files {
		f.Add([]byte(file.content[:min(len(file.content), 400)]))
	}
	for _, content := range minutes {
		f.Add([]byte(content[:min(len(content), 400)]))
	}
	for parts := range links {
		f.Add([]byte(parts))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		LinksOf(content)
		for _, s := range [][]byte{content, base64.StdEncoding.AppendEncode(nil, content)} {
			if got := Inline(s, PageTokens, Work{}).Tokens; got < ImageTokens || got > maxTokens {
				t.Errorf("%d tokens", got)
			}
		}
	})
}

func BenchmarkPDF(b *testing.B) {
	for name, filler := range map[string]string{"text": page + strings.Repeat("(Some text) Tj ", 200), "slashes": "/", "streams": objectStream(strings.Repeat("/", 2000))} {
		s := base64.StdEncoding.AppendEncode(nil, []byte(header+strings.Repeat(filler, 4<<20/len(filler))))
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(s)))
			b.ReportAllocs()
			for b.Loop() {
				Inline(s, PageTokens, Work{})
			}
		})
	}
}

func TestFilesShareOneAllowanceOfWork(t *testing.T) {
	dense := base64.StdEncoding.AppendEncode(nil, []byte(header+page+objectStream(strings.Repeat("/#41#41", 50_000))+strings.Repeat(" ", 50_000)))
	var work Work
	var tokens []int64
	for range 100 {
		file := Inline(dense, PageTokens, work)
		work.Add(file.Work)
		tokens = append(tokens, file.Tokens)
	}
	if work.names > maxNames || work.inflatedBytes > maxInflatedBytes || tokens[0] != PageTokens || tokens[99] != 12*PageTokens {
		t.Errorf("%+v; the first file has %d tokens, and the last %d", work, tokens[0], tokens[99])
	}
}
