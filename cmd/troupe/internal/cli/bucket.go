package cli

import (
	"time"

	"github.com/spf13/pflag"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/terminal"
)

// BucketDefaults has the options that no flag sets. Tests change it, to reach only loopback.
var BucketDefaults objectstore.Options

// BucketFlags are the flags of the commands that accept s3://BUCKET/PREFIX.
type BucketFlags struct{ Options objectstore.Options }

// BucketFlagNames lists the flags that Register adds.
var BucketFlagNames = []string{"s3-endpoint", "s3-region", "s3-profile", "s3-cloud-role", "s3-sse", "s3-sse-kms-key-id"}

// Register adds the flags to a command.
func (f *BucketFlags) Register(flags *pflag.FlagSet) {
	f.Options = BucketDefaults
	flags.StringVar(&f.Options.Endpoint, "s3-endpoint", "",
		"`URL` of the bucket's server (default: $AWS_ENDPOINT_URL, or Amazon S3)")
	flags.StringVar(&f.Options.Region, "s3-region", "", "`REGION` of the bucket (default: $AWS_REGION, or us-east-1)")
	flags.StringVar(&f.Options.Profile, "s3-profile", "",
		"`PROFILE` in ~/.aws to use instead of $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY")
	flags.BoolVar(&f.Options.CloudRole, "s3-cloud-role", false,
		"get the bucket's credentials from the role of this instance or pod, or from a web identity token")
	flags.StringVar(&f.Options.Encryption.Algorithm, "s3-sse", "",
		"server-side encryption `ALGORITHM` for uploads: AES256, aws:kms or aws:kms:dsse (default: the bucket's)")
	flags.StringVar(&f.Options.Encryption.KMSKeyID, "s3-sse-kms-key-id", "",
		"ID, ARN or alias of the `KEY` for --s3-sse aws:kms (default: the store's)")
}

// RejectEmpty rejects a flag that is set to nothing. An unset shell variable would otherwise select
// Amazon S3.
func RejectEmpty(flag *pflag.Flag) error {
	if flag.Changed && flag.Value.String() == "" {
		return terminal.Usagef("--%s is empty; omit the flag to use the default", flag.Name)
	}
	return nil
}

// BucketChangeTimeout covers the wait for a running owner, and the check of all partitions.
const BucketChangeTimeout = 6 * time.Minute
