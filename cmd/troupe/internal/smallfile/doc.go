// Package smallfile reads files of settings and credentials, and refuses a large file that was named by
// mistake.
package smallfile
