package detect_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// TestWhatAChangeConcerns is what was changed, then what imports that, and so on.
func TestWhatAChangeConcerns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		framework suiterun.Framework
		files     map[string]string
		want      map[string]string // by the file that was changed
	}{
		{suiterun.Pytest, map[string]string{
			"src/shop/__init__.py": "", "src/shop/cart.py": "from . import price\nfrom .price import (\n    net,\n    gross,  # with tax\n)\n", "src/shop/price.py": "import os, json as j\n", "src/other.py": "",
			"tests/conftest.py": "import other\n", "tests/test_cart.py": "def test_a():\n    from shop.cart import Cart\n", "tests/test_price.py": "import shop.price as p\nopen('prices.csv')\n", "tests/deep/test_none.py": "from shoppe import x\n",
			"lazily/test_a.py": "lazy import late\n", "lazily/test_b.py": "lazy from late import x\n", "lazily/late.py": "",
		}, map[string]string{
			"src/shop/price.py":       "src/shop/price.py src/shop/cart.py tests/test_price.py tests/test_cart.py",
			"src/shop/cart.py":        "src/shop/cart.py tests/test_cart.py",
			"tests/test_cart.py":      "tests/test_cart.py",
			"src/other.py":            "src/other.py tests/conftest.py tests/deep/test_none.py tests/test_cart.py tests/test_price.py",
			"tests/data/prices.csv":   "tests/data/prices.csv tests/test_price.py",
			"lazily/late.py":          "lazily/late.py lazily/test_a.py lazily/test_b.py",
			"src/shop/gone.py":        "src/shop/gone.py",
			"tests/deep/test_none.py": "tests/deep/test_none.py",
		}},
		{suiterun.Go, map[string]string{
			"go.mod": "module example.com/x\n", "a/a.go": "package a\n", "a/a_test.go": "package a\n\nimport \"testing\"\n", "b/b.go": "package b\n\nimport \"example.com/x/a\"\n", "b/b_test.go": "package b_test\n",
			"c/c.go": "package c\n", "c/c_test.go": "package c\n\nimport \"example.com/x/b\"\n", "d/d.go": "package d\n\nimport \"example.com/x/c\"\n", "d/d_test.go": "package d\n",
		}, map[string]string{
			"a/a.go": "./a ./b ./c", "a/testdata/deep/x": "./a ./b ./c", "b/b.go": "./b ./c", "c/c.go": "./c ./d", "d/d.go": "./d",
		}},
	} {
		root := t.TempDir()
		for name, text := range c.files {
			at := filepath.Join(root, filepath.FromSlash(name))
			must.Do(t, os.MkdirAll(filepath.Dir(at), 0o700))
			must.Do(t, os.WriteFile(at, []byte(text), 0o600))
		}
		p := detect.Suite{Framework: c.framework, Root: root}
		for changed, want := range c.want {
			if got := strings.Join(p.Concerned(slices.Sorted(maps.Keys(c.files)), []string{changed}), " "); got != want {
				t.Errorf("%s: %s, want %s", changed, got, want)
			}
		}
	}
}
