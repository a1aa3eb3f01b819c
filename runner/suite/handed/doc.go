// Package handed guesses from the text of tests, in Python or Go, whether one needs what another hands on by name: a file, or a
// variable of the environment (decision 49).
//
// A [Source] reads each function, with its helpers, into its [Uses]. A [Look] is what a function comes to before it has made it. [Uses.Leaves] says
// whether an earlier test has made that. Whatever goes by way of the code under test, with a path that the test does not spell out,
// is not seen.
package handed
