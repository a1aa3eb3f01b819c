package sweep

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/taskfile"
)

// axis is the values of one name: a list, or a range of numbers.
type axis struct {
	n      int
	list   []string
	places map[string]int // of the values of list

	from, step int64 // in units of the last digit
	digits     int   // after the point
}

// member is a field of an object, in the order in which it was written.
type member struct {
	name  string
	value json.RawMessage
}

func members(raw json.RawMessage) (out []member, err error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return nil, fmt.Errorf("no object: %w", err)
	}
	seen := map[string]bool{}
	for d.More() {
		name, err := d.Token()
		var f member
		if err == nil {
			f.name, _ = name.(string)
			err = d.Decode(&f.value)
		}
		if err != nil {
			return nil, err
		}
		if seen[f.name] {
			return nil, fmt.Errorf("%s is there twice", f.name)
		}
		seen[f.name] = true
		out = append(out, f)
	}
	return out, nil
}

// text is a value as it was typed: a text, a number or a truth value.
func text(raw json.RawMessage) (string, bool) {
	switch raw = bytes.TrimSpace(raw); {
	case len(raw) == 0 || strings.IndexByte("{[n", raw[0]) >= 0:
		return "", false
	case raw[0] == '"':
		var s string
		err := json.Unmarshal(raw, &s)
		return s, err == nil
	}
	return string(raw), true
}

func readAxis(raw json.RawMessage, field string) (axis, error) {
	raw = bytes.TrimSpace(raw)
	if bytes.HasPrefix(raw, []byte("{")) {
		return readRange(raw, field)
	}
	list := []json.RawMessage{raw}
	if bytes.HasPrefix(raw, []byte("[")) {
		if err := json.Unmarshal(raw, &list); err != nil {
			return axis{}, refuse(field, "%v", err)
		}
	}
	if len(list) == 0 || len(list) > listMax {
		return axis{}, refuse(field, "it has %d values; 1 to %d can be in a list, and more in a range such as {from: 1, to: 1000000}", len(list), listMax)
	}
	a := axis{n: len(list), list: make([]string, len(list)), places: make(map[string]int, len(list))}
	for i, one := range list {
		value, ok := text(one)
		if !ok {
			return a, refuse(field, "%.40s is no text and no number", one)
		}
		if _, twice := a.places[value]; twice {
			return a, refuse(field, "%.40s is there twice", value)
		}
		a.list[i], a.places[value] = value, i
	}
	return a, nil
}

func readRange(raw json.RawMessage, field string) (a axis, err error) {
	fields, err := members(raw)
	if err != nil {
		return a, refuse(field, "%v", err)
	}
	typed := map[string]string{}
	for _, f := range fields {
		value, ok := text(f.value)
		if !ok || f.name != "from" && f.name != "to" && f.name != "step" {
			return a, refuse(field, "a range has from, to and step, each a number")
		}
		typed[f.name] = value
	}
	if typed["from"] == "" || typed["to"] == "" {
		return a, refuse(field, "a range has from and to")
	}
	a, err = newRange(typed["from"], typed["to"], typed["step"])
	if err != nil {
		return a, refuse(field, "%v", err)
	}
	return a, nil
}

// newRange is the numbers from one to another, both as they were typed. Without a step they are 1 apart.
func newRange(from, to, step string) (a axis, err error) {
	var first, last, by decimal
	for _, d := range []struct {
		typed string
		to    *decimal
	}{{from, &first}, {to, &last}, {step, &by}} {
		if d.typed == "" {
			continue // there is a step where it is needed
		}
		if *d.to, err = readDecimal(d.typed); err != nil {
			return a, err
		}
	}
	a.digits = max(first.digits, by.digits)
	scale := max(a.digits, last.digits)
	low, high, apart := first.at(scale), last.at(scale), by.at(scale)
	if step == "" {
		apart = decimal{big.NewInt(1), 0}.at(scale)
		if high.Cmp(low) < 0 {
			apart.Neg(apart)
		}
	}
	if apart.Sign() == 0 {
		return a, fmt.Errorf("its step is 0")
	}
	count := new(big.Int).Quo(new(big.Int).Sub(high, low), apart)
	switch {
	case new(big.Int).Sub(high, low).Sign()*apart.Sign() < 0:
		return a, fmt.Errorf("from %s by %s it never comes to %s", from, step, to)
	case count.Cmp(big.NewInt(labmesh.SweepCellsMax)) >= 0:
		return a, fmt.Errorf("it has more than %d values", labmesh.SweepCellsMax)
	}
	if step == "" {
		by = decimal{big.NewInt(int64(apart.Sign())), 0}
	}
	start, steps := first.at(a.digits), by.at(a.digits)
	if !start.IsInt64() || !steps.IsInt64() || !high.IsInt64() {
		return a, fmt.Errorf("it has numbers of too many digits")
	}
	a.n, a.from, a.step = int(count.Int64())+1, start.Int64(), steps.Int64()
	return a, nil
}

// at is the value at a place.
func (a *axis) at(i int) string {
	if a.list != nil {
		return a.list[i]
	}
	v := a.from + int64(i)*a.step
	sign := ""
	if v < 0 {
		sign, v = "-", -v
	}
	digits := strconv.FormatInt(v, 10)
	if a.digits == 0 {
		return sign + digits
	}
	if lack := a.digits + 1 - len(digits); lack > 0 {
		digits = strings.Repeat("0", lack) + digits
	}
	point := len(digits) - a.digits
	return sign + digits[:point] + "." + digits[point:]
}

// find is the place of a value; -1 for none.
func (a *axis) find(value string) int {
	if a.list != nil {
		if i, ok := a.places[value]; ok {
			return i
		}
		return -1
	}
	d, err := readDecimal(value)
	if err != nil || d.digits > a.digits {
		return -1
	}
	off := new(big.Int).Sub(d.at(a.digits), big.NewInt(a.from))
	i, rest := off.QuoRem(off, big.NewInt(a.step), new(big.Int))
	if rest.Sign() != 0 || i.Sign() < 0 || i.Cmp(big.NewInt(int64(a.n))) >= 0 {
		return -1
	}
	return int(i.Int64())
}

// decimal is a number as it was typed, with so many digits after the point.
type decimal struct {
	units  *big.Int
	digits int
}

var number = regexp.MustCompile(`^([-+]?)([0-9]+)(?:\.([0-9]+))?(?:[eE]([-+]?[0-9]{1,2}))?$`)

func readDecimal(typed string) (decimal, error) {
	m := number.FindStringSubmatch(typed)
	if m == nil || len(typed) > 40 {
		return decimal{}, fmt.Errorf("%.40q is no number", typed)
	}
	if err := taskfile.CheckDecimal(typed); err != nil {
		return decimal{}, err
	}
	exponent, _ := strconv.Atoi(m[4]) // 0 for none
	units, _ := new(big.Int).SetString(m[1]+m[2]+m[3], 10)
	d := decimal{units, len(m[3]) - exponent}
	if d.digits < 0 {
		return decimal{d.at(0), 0}, nil
	}
	return d, nil
}

// at is the number in units of another number of digits, which is no less.
func (d decimal) at(digits int) *big.Int {
	if d.units == nil {
		return new(big.Int)
	}
	return new(big.Int).Mul(d.units, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(digits-d.digits)), nil))
}
