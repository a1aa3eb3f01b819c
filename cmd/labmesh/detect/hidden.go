package detect

import (
	"bytes"
	"regexp"
)

// A source may ask whether any part of a path is hidden: by the dot after a slash, or for each part, in the same line or the one before.
var (
	dotSigns  = []string{`startswith(".")`, `startswith('.')`, `startswith((".",`, `startswith(('.',`, `[0] == "."`, `[0] == '.'`, `, ".")`, `"/."`, `'/.'`}
	dotInPath = regexp.MustCompile(`["']/\.["'] (not )?in |Contains\(.*, "/\."\)`)
	dotInPart = regexp.MustCompile(`startswith|\[0\]|HasPrefix`)
	eachPart  = regexp.MustCompile(`\bin \S*(\.parts|\.split\((os\.(path\.)?sep|["']/["'])\))|range strings\.Split(Seq)?\(.*("/"|Separator)`)
)

// skipsHidden reports whether a source may take all files for hidden ones where a directory above the project is hidden.
func skipsHidden(text []byte) bool {
	if !hasSign(text, dotSigns...) {
		return false
	}
	var before []byte
	for line := range bytes.Lines(text) {
		if hasSign(line, dotSigns...) && (dotInPath.Match(line) || dotInPart.Match(line) && (eachPart.Match(line) || eachPart.Match(before))) && !bytes.Contains(line, []byte("relative_to(")) {
			return true
		}
		before = line
	}
	return false
}
