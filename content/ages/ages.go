// Package ages tells workers in which order the files of a bundle were written (decision 57).
//
// A bundle has no times, and make decides by them: in a fresh copy it takes a program for up to date whose source was changed.
// The text of a [List] has, for each regular file in the order of the bundle, how many distinct times are later than its own.
// These ranks are written as differences, deflated, in base64, after the start of the bundle's id.
package ages

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh/content"
)

// List has the times of the regular files of a bundle.
type List struct {
	// Builds says that one of them is read by a tool that compares times, such as make.
	Builds bool

	times []int64
}

// Add takes the next file of the bundle.
func (l *List) Add(name string, written time.Time) {
	l.times = append(l.times, written.UnixNano())
	l.Builds = l.Builds || slices.Contains([]string{"Makefile", "makefile", "GNUmakefile", "build.ninja", "Snakefile", "Rakefile"}, path.Base(name)) ||
		slices.Contains([]string{".mk", ".smk", ".pyx"}, path.Ext(name))
}

// Text is the list for [Set], in at most so many bytes: where that is too little, the oldest files get one time. It is "" where
// nothing fits.
func (l *List) Text(bundle string, most int) string {
	ranks := ranksOf(l.times)
	for oldest := len(ranks); oldest > 0; oldest /= 2 {
		if text := prefix(bundle) + encode(ranks, oldest); len(text) <= most {
			return text
		}
	}
	return ""
}

func ranksOf(times []int64) []int {
	distinct := slices.Compact(slices.Sorted(slices.Values(times)))
	ranks := make([]int, len(times))
	for i, at := range times {
		place, _ := slices.BinarySearch(distinct, at)
		ranks[i] = len(distinct) - 1 - place
	}
	return ranks
}

// Fits reports whether a text is the list of a bundle.
func Fits(text, bundle string) bool { return strings.HasPrefix(text, prefix(bundle)) }

func prefix(bundle string) string { return fmt.Sprintf("%.8s:", bundle) }

func encode(ranks []int, oldest int) string {
	var plain []byte
	before := 0
	for _, rank := range ranks {
		rank = min(rank, oldest)
		plain, before = binary.AppendVarint(plain, int64(rank-before)), rank
	}
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression) // the level is valid, and a buffer takes all
	_, _ = w.Write(plain)
	_ = w.Close()
	return base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

// decode reads as many ranks as it can, and as a bundle may have files.
func decode(text, bundle string) (ranks []int) {
	filesMax := content.Bundle().Files
	text, fits := strings.CutPrefix(text, prefix(bundle))
	list := bufio.NewReader(flate.NewReader(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(text))))
	for rank := int64(0); fits && len(ranks) < filesMax; {
		difference, err := binary.ReadVarint(list)
		if err != nil {
			break
		}
		rank = min(max(rank+difference, 0), int64(filesMax))
		ranks = append(ranks, int(rank))
	}
	return ranks
}
