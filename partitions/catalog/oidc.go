package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The names of the cluster settings for logins with an OpenID provider's tokens.
const (
	OIDCIssuer      = "oidc.issuer"
	OIDCAudience    = "oidc.audience"
	OIDCUserClaim   = "oidc.user_claim"
	OIDCGroupsClaim = "oidc.groups_claim"

	OIDCAudienceClaim     = "oidc.audience_claim"
	OIDCFallbackUserClaim = "oidc.fallback_user_claim"
)

const defaultUserClaim = "sub"

var oidcTable = []Setting{
	{
		Name: OIDCIssuer, Type: TypeString, Unit: "name", Range: "an https URL", check: checkIssuer, since: OIDC,
		Description: "the OpenID provider whose tokens log clients in, exactly as in their iss claim; " +
			"only the operator can change the oidc settings",
	},
	{
		Name: OIDCAudience, Type: TypeList, Unit: "list", Range: "comma-separated names", check: checkAudience, since: OIDC,
		Description: "a token's audience claim must contain one of these; required with " + OIDCIssuer,
	},
	{
		Name: OIDCUserClaim, Type: TypeString, Unit: "name", Range: "a claim's name", check: checkClaim, since: OIDC,
		Default: defaultUserClaim, Description: "the claim with the user name; users must not be able to edit it",
	},
	{
		Name: OIDCGroupsClaim, Type: TypeString, Unit: "name", Range: "a claim's name", check: checkClaim, since: OIDC,
		Description: "the claim with the groups that Group:NAME matches in ACLs; a.b is a nested claim",
	},
	{
		Name: OIDCAudienceClaim, Type: TypeString, Unit: "name", Range: "a claim's name", check: checkAudienceClaim,
		since: Interoperability, Default: "aud", Description: "the claim of an access token that must match " + OIDCAudience,
	},
	{
		Name: OIDCFallbackUserClaim, Type: TypeString, Unit: "name", Range: "a claim's name", check: checkClaim,
		since: Interoperability, Description: "the claim with the user name if an access token lacks " + OIDCUserClaim,
	},
}

// OIDCSettings holds the values of the oidc settings. It is the zero value unless there is an issuer.
type OIDCSettings struct {
	Issuer      string
	Audience    string // comma-separated
	UserClaim   string
	GroupsClaim string // empty if tokens have no groups

	AudienceClaim     string // empty for aud
	FallbackUserClaim string // empty for none
}

// Enabled reports whether clients can log in with tokens.
func (o OIDCSettings) Enabled() bool { return o.Issuer != "" }

// isOIDCSetting reports whether a cluster setting is one of those that decide which provider is
// trusted. That provider can name any user.
func isOIDCSetting(name string) bool { return strings.HasPrefix(name, "oidc.") }

// setOIDC derives Security.OIDC from the cluster settings.
func (s *State) setOIDC() {
	var o OIDCSettings
	if all := s.ClusterSettings; all[OIDCIssuer] != "" {
		o = OIDCSettings{
			Issuer: all[OIDCIssuer], Audience: all[OIDCAudience],
			UserClaim: cmp.Or(all[OIDCUserClaim], defaultUserClaim), GroupsClaim: all[OIDCGroupsClaim],
			AudienceClaim: all[OIDCAudienceClaim], FallbackUserClaim: all[OIDCFallbackUserClaim],
		}
	}
	if o != s.Security.OIDC {
		next := *s.Security
		next.OIDC = o
		s.Security = &next
	}
}

// checkOIDCSettings requires an audience, without which tokens for any other service would be accepted.
func checkOIDCSettings(settings map[string]string) error {
	if (settings[OIDCIssuer] == "") != (settings[OIDCAudience] == "") {
		return fmt.Errorf("%s and %s must be set and unset together: %w", OIDCIssuer, OIDCAudience, ErrInvalidSetting)
	}
	return nil
}

// issuerURL matches a URL without credentials, query or fragment, which may use http only on loopback.
var issuerURL = regexp.MustCompile(`^(https://([\w.-]+|\[[0-9a-fA-F:]+\])|` +
	`http://(localhost|127(\.\d{1,3}){3}|\[::1\]))(:\d{1,5})?(/[\w.~!$&'()*+,;=:@%/-]*)?$`)

func checkIssuer(value string) error {
	switch {
	case strings.Contains(value, "/.well-known/"):
		return errors.New("give the issuer itself, without /.well-known/openid-configuration")
	case !issuerURL.MatchString(value):
		return errors.New("must be an https URL without credentials, query or fragment; http is allowed only for " +
			"localhost and loopback addresses")
	}
	return nil
}

func checkAudience(value string) error {
	if value == "" || slices.Contains(SplitList(value), "") {
		return errors.New("an audience must not be empty")
	}
	return nil
}

func checkAudienceClaim(value string) error {
	if value == "iss" {
		return errors.New("all of the provider's tokens have the same iss, so those for other services would be accepted")
	}
	return checkClaim(value)
}

func checkClaim(value string) error {
	if value == "" {
		return errors.New("must not be empty; unset it to use the default")
	}
	return nil
}
