package runner

import "testing"

func TestAWishedUmaskLetsNobodyElseWrite(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		own          *int
		wished, want string
	}{
		{new(0o077), "022", "022"},
		{new(0o002), "027", "027"},
		{new(0o027), "000", "022"},
		{new(0o007), "002", "002"},
		{new(0o022), "002", ""},
		{new(0o022), "777", ""},
		{new(0o077), "", ""},
		{nil, "022", ""},
	} {
		if got := grantedUmask(c.wished, c.own); got != c.want {
			t.Errorf("%q gives %q, want %q", c.wished, got, c.want)
		}
	}
}
