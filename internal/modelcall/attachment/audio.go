package attachment

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math"
)

const (
	audioTokensASecond = 32 // Gemini's, which every API can reach; OpenAI bills fewer

	speechBytesASecond = 4_000  // of compressed audio whose length cannot be read: 32 kbit/s
	rawBytesASecond    = 16_000 // of samples without a header: 16 bits at 8 kHz
	maxAudioBytes      = 32 << 20
)

var be, le = binary.BigEndian, binary.LittleEndian

// audioTokens estimates a file as audio, and reports whether its format has nothing else. head has its first sniffBytes.
func audioTokens(head []byte, content io.Reader, size int64) (tokens int64, isAudio bool) {
	has := func(at int, magic string) bool { return bytes.HasPrefix(head[at:], []byte(magic)) }
	r := bufio.NewReader(io.LimitReader(content, maxAudioBytes))
	var seconds float64
	isAudio = true
	switch {
	case has(0, "RIFF") && has(8, "WAVE"):
		seconds = wavSeconds(head, size)
	case has(0, "FORM") && has(8, "AIF"):
		seconds = aiffSeconds(head, size)
	case has(0, "fLaC"): // 20 bits of sample rate, 8 others, and 36 of samples
		info := be.Uint64(head[18:])
		seconds = float64(info&(1<<36-1)) / float64(info>>44)
	case has(0, "OggS"):
		seconds = oggSeconds(head, r, size)
	case has(0, "ID3") && head[3] <= 4, isFrame(head):
		seconds = framesSeconds(head, r, size)
	case has(4, "ftyp"):
		seconds, isAudio = mp4Seconds(r), has(8, "M4A")
	case has(0, "\x1a\x45\xdf\xa3"): // WebM, which browsers record without a duration
		isAudio = bytes.Contains(head, []byte("A_OPUS")) && !bytes.Contains(head, []byte("V_"))
	default:
		return size * audioTokensASecond / rawBytesASecond, false
	}
	if known := seconds > 0 && !math.IsInf(seconds, 0); !known {
		seconds = float64(size) / speechBytesASecond
	}
	return int64(min(math.Round(seconds)*audioTokensASecond, maxTokens)), isAudio
}

// wavSeconds goes by the file's size, because a streamed header has no length.
func wavSeconds(head []byte, size int64) float64 {
	_, chunk, _ := bytes.Cut(head, []byte("fmt "))
	if len(chunk) < 20 {
		return float64(size) / rawBytesASecond
	}
	channels, rate, bits := le.Uint16(chunk[6:]), le.Uint32(chunk[8:]), le.Uint16(chunk[18:])
	return float64(8*size) / float64(channels) / float64(rate) / float64(bits)
}

func aiffSeconds(head []byte, size int64) float64 {
	_, chunk, _ := bytes.Cut(head, []byte("COMM"))
	if len(chunk) < 22 {
		return float64(size) / rawBytesASecond
	}
	const bias = 16_383 + 63 // of an 80-bit float with a whole mantissa
	rate := math.Ldexp(float64(be.Uint64(chunk[14:])), int(be.Uint16(chunk[12:]))-bias)
	return float64(be.Uint32(chunk[6:])) / rate
}

// oggSeconds reads the position of the last page, which counts samples.
func oggSeconds(head []byte, r *bufio.Reader, size int64) float64 {
	rate := 48_000.0 // of Opus
	if _, vorbis, _ := bytes.Cut(head, []byte("\x01vorbis")); len(vorbis) >= 9 {
		rate = float64(le.Uint32(vorbis[5:]))
	}
	var samples int64
	for {
		const header = 27 // its last byte counts the lengths that follow
		page, _ := r.Peek(header + 255)
		if len(page) < header || string(page[:4]) != "OggS" {
			return float64(samples)/rate + unreadSeconds(size)
		}
		samples = max(samples, int64(le.Uint64(page[6:])))
		length := header + int(page[header-1])
		for _, segment := range page[header:min(length, len(page))] {
			length += int(segment)
		}
		size -= skip(r, length)
	}
}

// mp4Seconds reads the movie's header, which may follow its data.
func mp4Seconds(r *bufio.Reader) float64 {
	for {
		box, err := r.Peek(40)
		if err != nil || be.Uint32(box) < 8 {
			return 0
		}
		switch name, version := string(box[4:8]), box[8]; {
		case name == "moov":
			skip(r, 8)
		case name != "mvhd":
			skip(r, int(min(be.Uint32(box), maxAudioBytes)))
		case version == 0:
			return float64(be.Uint32(box[24:])) / float64(be.Uint32(box[20:]))
		default:
			return float64(be.Uint64(box[32:])) / float64(be.Uint32(box[28:]))
		}
	}
}

// framesSeconds adds up the frames of MP3 or AAC, each of which may have another bit rate.
func framesSeconds(head []byte, r *bufio.Reader, size int64) (seconds float64) {
	if !isFrame(head) { // an ID3 tag, whose length has seven bits in each byte
		size -= skip(r, 10+(int(head[6])<<21|int(head[7])<<14|int(head[8])<<7|int(head[9])))
	}
	for {
		header, err := r.Peek(frameHeader)
		if err != nil {
			return seconds + unreadSeconds(size)
		}
		length, lasts := frame(header)
		if length < frameHeader {
			skip(r, 1)
			continue
		}
		seconds += lasts
		size -= skip(r, length)
	}
}

const frameHeader = 7

// By their indexes in a frame's header; 0: reserved.
var (
	aacRates   = [16]int{96_000, 88_200, 64_000, 48_000, 44_100, 32_000, 24_000, 22_050, 16_000, 12_000, 11_025, 8_000, 7_350}
	mp3Rates   = [4][4]int{{11_025, 12_000, 8_000}, {}, {22_050, 24_000, 16_000}, {44_100, 48_000, 32_000}}
	mpeg1Kbits = [16]int{0, 32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320}
	mpeg2Kbits = [16]int{0, 8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160}
)

func isFrame(header []byte) bool {
	length, _ := frame(header)
	return length >= frameHeader
}

// frame returns the bytes and the duration of the frame with that header. It is none if it is shorter than frameHeader.
func frame(h []byte) (length int, seconds float64) {
	sync, version := be.Uint16(h), h[1]>>3&3
	isAAC, isMP3 := sync&0xfff6 == 0xfff0, sync&0xffe6 == 0xffe2
	if rate := aacRates[h[2]>>2&15]; isAAC && rate > 0 {
		return int(be.Uint32(h[2:]) >> 5 & 0x1fff), 1024 * float64(h[6]&3+1) / float64(rate)
	}
	rate := mp3Rates[version][h[2]>>2&3]
	if !isMP3 || rate == 0 {
		return 0, 0
	}
	samples, kbits, padding := 576, mpeg2Kbits[h[2]>>4], int(h[2]>>1&1)
	if isMPEG1 := version == 3; isMPEG1 {
		samples, kbits = 1152, mpeg1Kbits[h[2]>>4]
	}
	return samples*kbits*1000/8/rate + padding, float64(samples) / float64(rate)
}

func unreadSeconds(size int64) float64 { return float64(size) / speechBytesASecond }

func skip(r *bufio.Reader, n int) int64 {
	skipped, _ := r.Discard(n) // the next Peek meets the end too
	return int64(skipped)
}
