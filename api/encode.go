package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/labmesh/labmesh"
)

// Encode is v as JSON. Text that is not UTF-8 has no form there: it is refused by its
// field, where [json.Marshal] would put other characters in its place.
func Encode(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil || !bytes.Contains(data, []byte(`\ufffd`)) && !bytes.Contains(data, []byte("\ufffd")) { // Go 1.27 writes the latter for it
		return data, err
	}
	if field, text := notText(reflect.ValueOf(v)); text != "" {
		field = strings.TrimPrefix(field, ".")
		return nil, labmesh.RefuseField(field, "%s: %.200q is not UTF-8, and would arrive as something else: rename the file, or convert the text", field, text)
	}
	return data, nil
}

// notText finds a string that is not UTF-8, and the way to it.
func notText(v reflect.Value) (field, text string) {
	switch v.Kind() {
	case reflect.String:
		if s := v.String(); !utf8.ValidString(s) {
			return "", s
		}
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			return notText(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return "", ""
		}
		for i := range v.Len() {
			if field, text = notText(v.Index(i)); text != "" {
				return fmt.Sprintf("[%d]%s", i, field), text
			}
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			if _, text = notText(key); text != "" {
				return "", text
			}
			if field, text = notText(value); text != "" {
				return fmt.Sprintf(".%v%s", key, field), text
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field, text = notText(v.Field(i)); text != "" {
				name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
				return strings.TrimSuffix("."+name, ".") + field, text
			}
		}
	}
	return "", ""
}
