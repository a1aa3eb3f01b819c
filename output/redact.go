package output

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits on hiding values.
const (
	RedactBytesMin = 4                      // a shorter value is in everything, and is not hidden
	lineBytesMin   = 8                      // the same for one line of several, and for a part of its Base64
	showAfter      = 100 * time.Millisecond // how long what may be the beginning of a value is held back
)

// Redactor hides values, by their names, in what is shown of an attempt: each is
// replaced by "[secret NAME]". Beside a value as it is, it knows it as text in
// JSON, URLs and Base64 (also within more that was encoded, but not broken into
// lines), and each line of a value of several lines. A nil Redactor hides nothing.
type Redactor struct {
	forms [256][]form       // by their first byte; the longest first
	pairs [1 << 16 / 8]byte // the bits of the first two bytes of all forms: most output is passed by these

	hide, reveal *strings.Replacer // in names
}

// form is one way in which a value may be printed.
type form struct {
	text, marker string
}

// NewRedactor hides values, given by their names. It is nil where there is
// nothing to hide.
func NewRedactor(values map[string]string) *Redactor {
	r, known := &Redactor{}, map[string]bool{}
	var numbered []form
	for _, name := range slices.Sorted(maps.Keys(values)) {
		for i, text := range formsOf(values[name]) {
			if !known[text] {
				known[text], numbered = true, append(numbered, form{text, marker(name, i)})
				pair := int(text[0])<<8 | int(text[1])
				r.pairs[pair>>3] |= 1 << (pair & 7)
				r.forms[text[0]] = append(r.forms[text[0]], form{text, marker(name, 0)})
			}
		}
	}
	if len(known) == 0 {
		return nil
	}
	for _, forms := range r.forms {
		slices.SortStableFunc(forms, longerFirst)
	}
	var hide, reveal []string
	slices.SortStableFunc(numbered, longerFirst)
	for _, f := range numbered {
		hide, reveal = append(hide, f.text, f.marker), append(reveal, f.marker, f.text)
	}
	r.hide, r.reveal = strings.NewReplacer(hide...), strings.NewReplacer(reveal...)
	return r
}

func longerFirst(a, b form) int { return cmp.Compare(len(b.text), len(a.text)) }

// marker stands for the n-th form of a value, counted from 0.
func marker(name string, n int) string {
	if n > 0 {
		name += " " + strconv.Itoa(n+1)
	}
	return "[secret " + name + "]"
}

// formsOf are the ways in which a value may be printed.
func formsOf(value string) (forms []string) {
	bare := strings.TrimRight(value, "\r\n") // as a shell's $(…) has it
	for _, v := range []string{value, bare} {
		if len(v) < RedactBytesMin {
			continue
		}
		forms = append(forms, v, url.QueryEscape(v), url.PathEscape(v), inJSON(v, true), inJSON(v, false))
		for _, e := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			forms = append(forms, e.EncodeToString([]byte(v)))
			for shift := range 3 { // wherever it stands in what was encoded
				text := e.EncodeToString(append(make([]byte, shift), v...))
				text = text[(shift*4+2)/3 : (len(v)+shift)*4/3] // the letters that say nothing of what is around it
				if len(text) >= lineBytesMin {
					forms = append(forms, text)
				}
			}
		}
	}
	if strings.Contains(bare, "\n") {
		for line := range strings.Lines(bare) {
			if line = strings.TrimSpace(line); len(line) >= lineBytesMin {
				forms = append(forms, line)
			}
		}
	}
	return forms
}

func inJSON(s string, html bool) string {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(html)
	_ = enc.Encode(s) // a string always can be
	return strings.Trim(b.String(), "\"\n")
}

// String is s without the values.
func (r *Redactor) String(s string) string {
	if r == nil {
		return s
	}
	v := veil{r: r}
	return string(v.pass([]byte(s), true))
}

// Name is String for what must stay unlike others, as the id of a test: an encoded value has a number, as in "[secret NAME 2]".
func (r *Redactor) Name(s string) string {
	if r == nil {
		return s
	}
	return r.hide.Replace(s)
}

// Reveal undoes Name.
func (r *Redactor) Reveal(s string) string {
	if r == nil {
		return s
	}
	return r.reveal.Replace(s)
}

// JSON is raw without the values in its texts.
func (r *Redactor) JSON(raw json.RawMessage) json.RawMessage {
	if r == nil || len(raw) == 0 {
		return raw
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	var value any
	if err := d.Decode(&value); err != nil {
		value = string(raw) // it is none
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(r.value(value)); err != nil {
		return nil // what was decoded can be encoded
	}
	return bytes.TrimRight(b.Bytes(), "\n")
}

func (r *Redactor) value(v any) any {
	switch v := v.(type) {
	case string:
		return r.String(v)
	case []any:
		for i := range v {
			v[i] = r.value(v[i])
		}
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, value := range v {
			out[r.String(key)] = r.value(value)
		}
		return out
	}
	return v
}

// skip is where in b, from i on, the first place is at which a form may begin.
func (r *Redactor) skip(b []byte, i int) int {
	for ; i+1 < len(b); i++ {
		if pair := int(b[i])<<8 | int(b[i+1]); r.pairs[pair>>3]&(1<<(pair&7)) != 0 {
			return i
		}
	}
	if i < len(b) && len(r.forms[b[i]]) == 0 {
		i++
	}
	return i
}

// at is the longest form that b begins with. more says that b is all of the
// beginning of a longer one.
func (r *Redactor) at(b []byte) (found *form, more bool) {
	forms := r.forms[b[0]]
	for i := range forms {
		f := &forms[i]
		switch {
		case len(f.text) > len(b):
			more = more || f.text[:len(b)] == string(b)
		case string(b[:len(f.text)]) == f.text:
			return f, more
		}
	}
	return nil, more
}

// veil hides values in one stream, however it is cut into pieces.
type veil struct {
	r     *Redactor
	held  []byte // may be the beginning of a value
	shown int    // of held, because nothing more came for a while
}

// pass is what of the stream may be shown once p has come. What may be the
// beginning of a value is held back, unless p is the last.
func (v *veil) pass(p []byte, last bool) []byte {
	b, shown := p, v.shown
	if len(v.held) > 0 {
		b = slices.Concat(v.held, p)
	}
	v.held, v.shown = nil, 0
	var out []byte // b[:from] as it may be shown, once it is not b itself
	from := shown
	for i := 0; i < len(b); {
		if i = v.r.skip(b, i); i == len(b) {
			break
		}
		f, more := v.r.at(b[i:])
		switch {
		case more && !last:
			v.held, v.shown = bytes.Clone(b[i:]), max(0, shown-i)
			return append(out, b[from:max(from, i)]...)
		case f == nil:
			i++
		default:
			if i += len(f.text); i > shown { // else it was shown whole
				out = append(append(out, b[from:max(from, i-len(f.text))]...), f.marker...)
				from = i
			}
		}
	}
	if out == nil {
		return b[from:]
	}
	return append(out, b[from:]...)
}

// show is what was held back and may wait no longer. If a value follows after all,
// only the rest of it can be hidden.
func (v *veil) show() []byte {
	held, shown := v.held, v.shown
	out := v.pass(nil, true)
	if len(out) == len(held)-shown && bytes.Equal(out, held[shown:]) {
		v.held, v.shown = held, len(held)
	}
	return out
}

// waits reports whether something is held back that was not shown.
func (v *veil) waits() bool { return v != nil && len(v.held) > v.shown }

// put writes p without what is to be hidden.
func (s *stream) put(p []byte) {
	if s.veil != nil {
		p = s.veil.pass(p, false)
	}
	s.write(p)
}

// unveil writes all that is held back.
func (s *stream) unveil() {
	if s.veil != nil {
		s.write(s.veil.pass(nil, true))
	}
}

// Redact has r hide values in all that is written from now on. It is called
// before anything is.
func (o *Output) Redact(r *Redactor) {
	if r == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stdout.veil, o.stderr.veil = &veil{r: r}, &veil{r: r}
	o.show = time.AfterFunc(showAfter, o.showHeld)
}

// showHeld writes what was held back for long enough.
func (o *Output) showHeld() {
	o.mu.Lock()
	waits := !o.closed && (o.stdout.veil.waits() || o.stderr.veil.waits())
	o.mu.Unlock()
	if !waits {
		return
	}
	o.change(func() {
		o.stdout.write(o.stdout.veil.show())
		o.stderr.write(o.stderr.veil.show())
	})
}
