package quota

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/quotatext"
)

const quotaEntityHelp = `ENTITY is a user, a client ID, or one of each:
  user:NAME          all clients of this user together (user:ANONYMOUS without a login)
  default-user       each user that has no quota of its own
  client-id:NAME     all clients with this client ID together
  default-client-id  each client ID that has no quota of its own`

// Command returns `troupe quota`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("quota", "Manage client quotas", quotaListCommand(s), quotaSetCommand(s), quotaDeleteCommand(s))
}

// quotaArguments splits the arguments into a valid entity and the rest.
func quotaArguments(arguments []string) (client.QuotaEntity, []string, error) {
	entity, rest, err := quotatext.CutEntity(arguments)
	if err == nil && entity == (client.QuotaEntity{}) {
		return entity, nil, terminal.Usagef("missing entity: give user:NAME, default-user, client-id:NAME or default-client-id")
	}
	if err = cmp.Or(err, quotatext.ValidateEntity(entity)); err != nil {
		return entity, nil, terminal.Usagef("%v", err)
	}
	return entity, rest, nil
}

func quotaListCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "list [ENTITY]",
		Short: "List client quotas",
		Long:  "Lists all quotas, or those that include a user or a client ID.\n\n" + quotaEntityHelp,
		Example: `  troupe quota list
  troupe quota list user:billing`,
		RunE: func(c *cobra.Command, arguments []string) error {
			entity, rest, err := quotatext.CutEntity(arguments)
			if err != nil {
				return terminal.Usagef("%v", err)
			} else if len(rest) > 0 {
				return terminal.Usagef("invalid entity %q: must be user:NAME, default-user, client-id:NAME or "+
					"default-client-id", rest[0])
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				all, err := broker.ListQuotas(c.Context())
				if err != nil {
					return err
				}
				for _, word := range quotatext.EntityWords(entity) {
					all = slices.DeleteFunc(all, func(q client.Quota) bool {
						return !slices.Contains(quotatext.EntityWords(q.Entity), word)
					})
				}
				return printQuotas(s, all)
			})
		},
	}
}

func quotaSetCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "set ENTITY QUOTA=VALUE...",
		Short: "Set client quotas",
		Long: `Sets quotas, and keeps the entity's other ones. Each broker enforces them separately, also for clients that
are already connected. You can also use kafka-configs.

` + quotaEntityHelp + `

QUOTA is one of:
  producer_byte_rate        bytes per second, such as 10MiB
  consumer_byte_rate        bytes per second
  request_percentage        percent of one CPU; 1 allows 333 requests per second
  controller_mutation_rate  partitions created or deleted per second`,
		Example: `  troupe quota set default-user producer_byte_rate=10MiB consumer_byte_rate=20MiB
  troupe quota set user:billing client-id:export consumer_byte_rate=1MiB`,
		RunE: func(c *cobra.Command, arguments []string) error {
			entity, pairs, err := quotaArguments(arguments)
			if err != nil {
				return err
			}
			if err := quotatext.ValidateNewEntity(entity); err != nil {
				return terminal.Usagef("%v", err)
			}
			values, err := parseQuotaValues(pairs)
			if err != nil {
				return err
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				if err := broker.AlterQuotas(c.Context(), client.QuotaChange{Entity: entity, Set: values}); err != nil {
					return err
				}
				if s.Output == "json" {
					return s.JSON(map[string]any{"set": quotaRowOf(client.Quota{Entity: entity, Values: values})})
				}
				_, err := fmt.Fprintln(s.Out, "set", quotatext.Describe(client.Quota{Entity: entity, Values: values}))
				return err
			})
		},
	}
}

func parseQuotaValues(pairs []string) (map[string]float64, error) {
	if len(pairs) == 0 {
		return nil, terminal.Usagef("missing quota, such as producer_byte_rate=10MiB")
	}
	values := map[string]float64{}
	for _, pair := range pairs {
		name, text, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, terminal.Usagef("invalid argument %q: must be an entity or QUOTA=VALUE", pair)
		} else if values[name] != 0 {
			return nil, terminal.Usagef("%s is given more than once", name)
		}
		var err error
		if values[name], err = quotatext.ParseValue(name, text); err != nil {
			return nil, terminal.Usagef("%v", err)
		}
	}
	return values, nil
}

func quotaDeleteCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "delete ENTITY [QUOTA...]",
		Short: "Delete client quotas",
		Long:  "Deletes the named quotas of an entity, or all of them. A default may apply instead.\n\n" + quotaEntityHelp,
		Example: `  troupe quota delete user:billing client-id:export
  troupe quota delete default-user consumer_byte_rate`,
		RunE: func(c *cobra.Command, arguments []string) error {
			entity, names, err := quotaArguments(arguments)
			if err != nil {
				return err
			}
			for _, name := range names {
				if err := quotatext.ValidateName(name); err != nil {
					return terminal.Usagef("%v", err)
				}
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return deleteQuotas(c.Context(), s, broker, entity, names)
			})
		},
	}
}

// deleteQuotas prints the deleted values, so that they can be set again.
func deleteQuotas(ctx context.Context, s *cli.Session, broker *client.Client, entity client.QuotaEntity, names []string) error {
	all, err := broker.ListQuotas(ctx)
	if err != nil {
		return err
	}
	deleted := client.Quota{Entity: entity}
	if i := slices.IndexFunc(all, func(q client.Quota) bool { return q.Entity == entity }); i >= 0 {
		deleted.Values = all[i].Values
	}
	maps.DeleteFunc(deleted.Values, func(name string, _ float64) bool { return len(names) > 0 && !slices.Contains(names, name) })
	if len(deleted.Values) == 0 {
		return fmt.Errorf("%s has no such quota; see `troupe quota list`", quotatext.Describe(deleted))
	}
	change := client.QuotaChange{Entity: entity, Unset: slices.Sorted(maps.Keys(deleted.Values))}
	if err := broker.AlterQuotas(ctx, change); err != nil {
		return err
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"deleted": quotaRowOf(deleted)})
	}
	_, err = fmt.Fprintln(s.Out, "deleted", quotatext.Describe(deleted))
	return err
}

// quotaRow is an entity's quotas in JSON output.
type quotaRow struct {
	User            string             `json:"user,omitempty"`
	DefaultUser     bool               `json:"default_user,omitempty"`
	ClientID        string             `json:"client_id,omitempty"`
	DefaultClientID bool               `json:"default_client_id,omitempty"`
	Values          map[string]float64 `json:"values"`
}

func quotaRowOf(q client.Quota) quotaRow {
	return quotaRow{q.Entity.User, q.Entity.DefaultUser, q.Entity.ClientID, q.Entity.DefaultClientID, q.Values}
}

func printQuotas(s *cli.Session, quotas []client.Quota) error {
	all, rows := []quotaRow{}, [][]string{}
	for _, q := range quotas {
		row := []string{view.Printable(strings.Join(quotatext.EntityWords(q.Entity), " "))}
		for _, name := range quotatext.Names() {
			row = append(row, cmp.Or(quotatext.FormatValue(name, q.Values[name]), "-"))
		}
		all, rows = append(all, quotaRowOf(q)), append(rows, row)
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"quotas": all})
	}
	if len(rows) == 0 {
		return s.Printf("no quotas; set one with `troupe quota set`\n")
	}
	return s.Table([]string{"ENTITY", "PRODUCE/S", "CONSUME/S", "REQUEST %", "MUTATIONS/S"}, rows)
}
