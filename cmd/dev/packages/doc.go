// Command packages builds Troupe's release packages: a tarball, a deb, an rpm and an OCI image for
// each architecture, the Helm chart, and SHA256SUMS. It needs Go, make and git, but not root, Helm
// or a container daemon. docs/operations/INSTALL.md explains how to use the packages.
//
// contents.go lists their files: what `make install` installs, the systemd unit and configuration
// from the system folder, the manual, and the licences of all linked code.
//
// Builds are reproducible. The same commit and Go version give the same bytes on any machine,
// because files are sorted and carry the commit's time. `make check-packages` tests that.
//
// troupe.pgo is the profile for profile-guided optimization. `make renew-profile` replaces it.
//
// Start with main.go. Each package format has its own file.
package main
