package junit

import (
	"encoding/json"
	"strings"
)

// PropertiesBytesMax bounds what [Appendix] returns.
const PropertiesBytesMax = 2 << 10

// propertiesMark stands before the properties in a message.
const propertiesMark = "\n--- properties ---\n"

// Property is something that a test has said of itself, or that is known of its run. A case may have several of one name.
type Property struct {
	Name  Text `json:"name"`
	Value Text `json:"value"`
}

// Appendix is the end of a message that holds properties, as a line of JSON; "" for none. So they go wherever a result goes: into
// the ledger, and through nodes that know nothing of them. Where some have no room, a last one says so.
func Appendix(all []Property) string {
	if len(all) == 0 {
		return ""
	}
	full := Property{"labmesh", "some properties had no room"}.encoded()
	var kept []string
	room := PropertiesBytesMax - len(propertiesMark) - len("[]") - len(full)
	for _, p := range all {
		if text := p.encoded(); len(text) < room {
			kept, room = append(kept, text), room-len(text)-len(",")
		}
	}
	if len(kept) < len(all) {
		kept = append(kept, full)
	}
	return propertiesMark + "[" + strings.Join(kept, ",") + "]"
}

func (p Property) encoded() string {
	data, _ := json.Marshal(p) // it is made of texts
	return string(data)
}

// CutAppendix parts a message from the properties at its end.
func CutAppendix(message string) (own string, all []Property) {
	at := strings.LastIndex(message, propertiesMark)
	if at < 0 || json.Unmarshal([]byte(message[at+len(propertiesMark):]), &all) != nil || len(all) == 0 {
		return message, nil
	}
	return message[:at], all
}
