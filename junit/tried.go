package junit

import "regexp"

// What the reason of a skip says of other programs on the machine.

var (
	gaveUp = regexp.MustCompile(`(?i)(cannot|can't|could not|couldn't|did not|didn't|failed to|unable to) (be )?(start|launch|open|bind|listen|lock|acquire|reserve|claim)`)

	namesMemory = regexp.MustCompile(`(?i)\b(memory|v?ram)\b`)
	tooLittle   = regexp.MustCompile(`(?i)enough|sufficient|allocat|\b(too little|out of)\b|(^|[^\w-])(low|free)($|[^\w-])|\d ?[mg]i?b?\b`) // not low-memory or lock-free
	ranOut      = regexp.MustCompile(`MemoryError|\bOOM\b`)
)

// TriedInVain reports whether the reason of a skip says that a test has tried to get something, which another program may have had.
// Who lacks it altogether mostly says that otherwise.
func TriedInVain(reason string) bool { return gaveUp.MatchString(reason) || ShortOfMemory(reason) }

// ShortOfMemory reports whether that is memory, also that of a GPU. Large tests look at how much is free before they begin.
func ShortOfMemory(reason string) bool {
	return namesMemory.MatchString(reason) && tooLittle.MatchString(reason) || ranOut.MatchString(reason)
}
