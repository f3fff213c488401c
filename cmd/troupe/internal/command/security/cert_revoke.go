package security

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func certRevokeCommand(s *cli.Session) *cobra.Command {
	var selection certSelection
	var issuedBefore string
	command := &cobra.Command{
		Use:   "revoke [FILE...]",
		Short: "Revoke client certificates",
		Long: `Revokes client certificates on all brokers. A connection that uses a revoked certificate is closed at
its next request. This also works for certificates signed by a CA in --client-authority.

Pass FILE to revoke the client certificates in a PEM or DER file. Use --serial to revoke a
certificate by its serial number, whichever CA issued it. Use --name to revoke all of a user's
existing certificates. --name does not affect the user's password, or certificates that are issued
later.

List revocations with ` + "`troupe cert revoked`" + `, and undo them with ` + "`troupe cert unrevoke`" + `.`,
		Example: `  troupe cert revoke billing.pem
  troupe cert revoke --serial 5F3A90C41B7E22D8A6C0F1E49B3D7A10
  troupe cert revoke --name billing        # if you no longer have the file`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, files []string) error {
			wanted, _, err := selection.parse(files)
			if err != nil {
				return err
			}
			if len(wanted) == 0 {
				return terminal.Usagef("nothing to revoke; pass a certificate file, --serial HEX or --name NAME")
			}
			if c.Flags().Changed("issued-before") {
				if err := setIssuedBefore(wanted, issuedBefore); err != nil {
					return err
				}
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return revoke(c.Context(), s, broker, wanted)
			})
		},
	}
	selection.register(command)
	command.Flags().StringVar(&issuedBefore, "issued-before", "",
		"with --name, revoke only certificates issued before `TIME` (RFC 3339); the default is now")
	return command
}

// setIssuedBefore applies --issued-before to the revocations by user name.
func setIssuedBefore(wanted []client.Revocation, text string) error {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil || at.Unix() <= 0 || at.After(time.Now()) {
		return terminal.Usagef("invalid value %q for --issued-before: must be a time in the past, "+
			"such as 2026-01-31T12:00:00Z", text)
	}
	if !slices.ContainsFunc(wanted, func(r client.Revocation) bool { return r.User != "" }) {
		return terminal.Usagef("--issued-before requires --name")
	}
	for i := range wanted {
		if wanted[i].User != "" {
			wanted[i].IssuedBefore = id.Timestamp(at.UnixMilli())
		}
	}
	return nil
}

func revoke(ctx context.Context, s *cli.Session, broker *client.Client, wanted []client.Revocation) error {
	notes := nameNotes(ctx, broker, wanted) // first, because the caller may revoke its own certificate
	// Certificates are dated by the machine that issues them, often this one. Requesting its time as
	// well as the broker's makes the later one apply.
	var req []client.Revocation
	for _, r := range wanted {
		if r.User != "" && r.IssuedBefore == 0 {
			r.IssuedBefore = access.RevocationCutoff(id.Timestamp(time.Now().UnixMilli()))
			req = append(req, r)
		}
	}
	effective, err := broker.RevokeCertificates(ctx, append(req, wanted...))
	if err != nil {
		return err
	}
	effective = effective[min(len(req), len(effective)):]
	if err := printRevocations(s, "revoked", effective); err != nil {
		return err
	}
	for _, note := range notes {
		fmt.Fprintln(s.Problems, note)
	}
	awaitCutoff(ctx, s, effective)
	return nil
}

// nameNotes warns of revoked names that still have a password or may be misspelled. It returns
// nothing if the users and ACLs cannot be listed, which must not prevent a revocation.
func nameNotes(ctx context.Context, broker *client.Client, wanted []client.Revocation) (notes []string) {
	byName := slices.DeleteFunc(slices.Clone(wanted), func(r client.Revocation) bool { return r.User == "" })
	if len(byName) == 0 {
		return nil
	}
	users, usersErr := broker.ListUsers(ctx)
	rules, rulesErr := broker.ListRules(ctx)
	if usersErr != nil || rulesErr != nil {
		return nil
	}
	for _, r := range byName {
		if isUser(users, r.User) {
			notes = append(notes, fmt.Sprintf("User %s can still log in with a password.", r.User))
		} else if !slices.ContainsFunc(rules, func(rule client.Rule) bool { return rule.User == r.User }) {
			notes = append(notes, fmt.Sprintf("No user or ACL has the name %s; check that it is spelled correctly.", r.User))
		}
	}
	return notes
}

// maxCutoffWait covers the rest of the current second and a small clock difference.
const maxCutoffWait = 3 * time.Second

// awaitCutoff waits until a certificate issued on this machine is no longer covered by a revocation.
func awaitCutoff(ctx context.Context, s *cli.Session, effective []client.Revocation) {
	var cutoff id.Timestamp
	for _, r := range effective {
		cutoff = max(cutoff, r.IssuedBefore)
	}
	wait := time.Until(time.UnixMilli(int64(cutoff)))
	if wait > maxCutoffWait {
		fmt.Fprintf(s.Problems, "The revocation's cutoff time is %v ahead of this machine's clock. Until the clock "+
			"reaches the cutoff, new certificates that you issue here for the same user will also be revoked.\n",
			wait.Round(time.Second))
		return
	}
	_ = task.Sleep(ctx, wait)
}

func certUnrevokeCommand(s *cli.Session) *cobra.Command {
	var selection certSelection
	var expired bool
	command := &cobra.Command{
		Use:   "unrevoke [FILE...]",
		Short: "Undo the revocation of client certificates",
		Long: `Removes revocations, so that the certificates are valid again. Select certificates in the same way as for
` + "`troupe cert revoke`" + `. --name undoes only revocations that were made with --name. Certificates that were
revoked by file or serial number stay revoked.`,
		Example: `  troupe cert unrevoke billing.pem
  troupe cert unrevoke --name billing
  troupe cert unrevoke --expired`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, files []string) error {
			selected, certificates, err := selection.parse(files)
			if err != nil {
				return err
			}
			if len(selected) == 0 && !expired {
				return terminal.Usagef("nothing to unrevoke; pass a certificate file, --serial HEX, --name NAME or --expired")
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return unrevoke(c.Context(), s, broker, selected, certificates, expired)
			})
		},
	}
	selection.register(command)
	command.Flags().BoolVar(&expired, "expired", false, "remove the revocations of certificates that have expired")
	return command
}

func unrevoke(ctx context.Context, s *cli.Session, broker *client.Client, selected []client.Revocation,
	certificates []*x509.Certificate, expired bool,
) error {
	all, err := broker.ListRevocations(ctx)
	if err != nil {
		return err
	}
	for _, one := range selected {
		if !slices.ContainsFunc(all, func(r client.Revocation) bool { return selects(one, r) }) {
			return fmt.Errorf("there is no revocation for %v; nothing was changed; list revocations with "+
				"`troupe cert revoked`", catalog.Revocation(one))
		}
	}
	var removed []client.Revocation
	var kept catalog.Security
	for _, r := range all {
		if expired && hasExpired(r) || slices.ContainsFunc(selected, func(one client.Revocation) bool { return selects(one, r) }) {
			removed = append(removed, r)
		} else {
			kept.Revocations = append(kept.Revocations, catalog.Revocation(r))
		}
	}
	if err := broker.UnrevokeCertificates(ctx, removed); err != nil {
		return err
	}
	for _, c := range certificates {
		if still := access.CheckRevocation(&kept, c); still != nil {
			fmt.Fprintf(s.Problems, "Serial %s is still revoked, because the revocation for %v also covers it.\n",
				still.Serial, still.By)
		}
	}
	if len(removed) == 0 && s.Output != "json" {
		return s.Printf("found no revocations of expired certificates; nothing was changed\n")
	}
	return printRevocations(s, "unrevoked", removed)
}

// selects reports whether an argument of `cert unrevoke` selects a revocation.
func selects(argument, r client.Revocation) bool {
	return argument.User == r.User && argument.Serial == r.Serial &&
		(argument.Issuer == r.Issuer || argument.Issuer == "" || r.Issuer == "")
}

func hasExpired(r client.Revocation) bool {
	return r.Expires != 0 && time.UnixMilli(int64(r.Expires)).Before(time.Now())
}

func certRevokedCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "revoked",
		Short: "List certificate revocations",
		Args:  cobra.NoArgs,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			all, err := broker.ListRevocations(c.Context())
			if err != nil {
				return err
			}
			return listRevocations(s, all)
		}),
	}
}

func listRevocations(s *cli.Session, all []client.Revocation) error {
	if s.Output == "json" {
		return s.JSON(jsonRevocationsOf(all))
	}
	if len(all) == 0 {
		return s.Printf("no certificates are revoked\n")
	}
	var rows [][]string
	for _, r := range all {
		serial, issuer := r.Serial, "any"
		if r.User != "" {
			serial = "all issued before " + display.TimeText(r.IssuedBefore)
		}
		if r.Issuer != "" {
			issuer = view.Printable(r.Issuer)
		}
		rows = append(rows, []string{view.Printable(cmp.Or(r.User, r.Subject)), serial, issuer, display.TimeText(r.At),
			view.Printable(optionalTime(r.Expires))})
	}
	return s.Table([]string{"NAME", "SERIAL", "ISSUER", "REVOKED", "EXPIRES"}, rows)
}

// printRevocations prints the revocations that a command has added or removed.
func printRevocations(s *cli.Session, verb string, all []client.Revocation) (err error) {
	if s.Output == "json" {
		return s.JSON(jsonRevocationsOf(all))
	}
	for _, r := range all {
		what := "the certificate with"
		if r.User != "" {
			what = "all certificates of"
		}
		_, failed := fmt.Fprintln(s.Out, verb, what, catalog.Revocation(r))
		err = errors.Join(err, failed)
	}
	return err
}

// JSONRevocations is the JSON output of the commands in this file.
type JSONRevocations struct {
	Revocations []jsonRevocation `json:"revocations"`
}

type jsonRevocation struct {
	Serial       string `json:"serial,omitempty"`
	Issuer       string `json:"issuer,omitempty"`
	Subject      string `json:"subject,omitempty"`
	Expires      string `json:"expires,omitempty"`
	User         string `json:"user,omitempty"`
	IssuedBefore string `json:"issued_before,omitempty"`
	Revoked      string `json:"revoked"`
}

func jsonRevocationsOf(all []client.Revocation) JSONRevocations {
	j := JSONRevocations{Revocations: []jsonRevocation{}}
	for _, r := range all {
		j.Revocations = append(j.Revocations, jsonRevocation{
			Serial: r.Serial, Issuer: r.Issuer, Subject: r.Subject, Expires: optionalTime(r.Expires),
			User: r.User, IssuedBefore: optionalTime(r.IssuedBefore), Revoked: display.TimeText(r.At),
		})
	}
	return j
}

// optionalTime formats a time, or returns "" for 0.
func optionalTime(t id.Timestamp) string {
	if t == 0 {
		return ""
	}
	return display.TimeText(t)
}
