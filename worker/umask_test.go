package worker_test

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
)

func TestAWishedUmaskLetsNobodyElseWrite(t *testing.T) {
	t.Parallel()
	const stays = -1
	for _, c := range []struct {
		own    *int
		wished string
		want   int
	}{
		{new(0o077), "022", 0o022},
		{new(0o002), "027", 0o027},
		{new(0o027), "000", 0o022},
		{new(0o007), "002", 0o002},
		{new(0o022), "002", stays},
		{new(0o022), "777", stays},
		{new(0o077), "", stays},
		{nil, "022", stays},
	} {
		a := worker.Attempt{Task: labmesh.Task{Spec: &labmesh.Spec{Env: map[string]string{labmesh.UmaskVariable: c.wished}}}}
		if got, other := a.Umask(c.own); other != (c.want != stays) || other && got != c.want {
			t.Errorf("%q gives %03o, %v; want %03o", c.wished, got, other, c.want)
		}
	}
}
