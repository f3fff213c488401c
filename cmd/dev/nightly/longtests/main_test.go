package main

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestArguments(t *testing.T) {
	size, err := os.ReadFile("../../../../simulation/testenv/size.go")
	if err != nil {
		t.Fatal(err)
	}
	checkout := fstest.MapFS{"simulation/testenv/size.go": {Data: size}}
	const head = `package p; import ("troupe/simulation/testenv"; "troupe/browser");`
	for name, text := range map[string]string{
		"browser/start.go": `func Start() { testenv.Long(t) }`,
		"a/a.go":           `func Run(rounds int) {}`,
		"a/rig_test.go":    `func (r rig) rounds() { testenv.Reduced() }; var table = []func(){func() { r.rounds() }}`,
		"a/a_test.go": `
			func TestPlain() { Run(1); testenv.Need(t) }
			func TestSubtest() { t.Run("", func() { testenv.Long(t) }) }
			func TestBrowser() { browser.Start() }
			func FuzzTable() { for range table {} }`,
		"b/b_test.go": `func TestOtherPackage() { rounds() }`,
		"c/c_test.go": `func TestMain() { size = testenv.Short() }; func TestAny() {}`,
	} {
		checkout[name] = &fstest.MapFile{Data: []byte(head + text)}
	}
	const want = "-run ^(FuzzTable|TestAny|TestBrowser|TestMain|TestSubtest)$ ./c troupe/a"
	if got, err := arguments(checkout, []string{"./c", "troupe/a", "troupe/b"}); got != want {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
	if got, err := arguments(checkout, []string{"./b"}); err == nil {
		t.Errorf("a package without long tests gives %q", got)
	}
}
