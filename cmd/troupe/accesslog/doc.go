// Package accesslog embeds a real web server's access log for the demo and the tests.
//
// It has 10,000 lines from May 2015, from 1,753 client addresses, in 2,370,789 bytes. It is
// third-party data under the Apache License 2.0; see NOTICE and LICENSE in this directory.
package accesslog
