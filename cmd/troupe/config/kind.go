package config

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// Kind is the type and syntax of a setting's values.
type Kind string

// The kinds. Each value is the placeholder that the help shows.
const (
	Path            Kind = "PATH"
	OptionalPath    Kind = "[PATH]"
	Address         Kind = "HOST:PORT"
	OptionalAddress Kind = "[HOST:PORT]"
	OptionalURL     Kind = "[URL]"
	Host            Kind = "HOST"
	Hosts           Kind = "HOST,..."
	Networks        Kind = "IP[/BITS],..."
	Seeds           Kind = "HOST[:PORT],..."
	Listeners       Kind = "NAME=HOST:PORT,..."
	origins         Kind = "ORIGIN,..."
	Name            Kind = "NAME"
	Bytes           Kind = "BYTES" // 1048576, 1MiB
	Reserve         Kind = "auto|BYTES"
	Rate            Kind = "auto|off|BYTES"
	Duration        Kind = "DURATION" // 50ms, 10s, 7d
	Threshold       Kind = "off|DURATION"
	Millis          Kind = "TIME" // a Duration in whole milliseconds
	Count           Kind = "COUNT"
	OptionalCount   Kind = "[COUNT]"
	Switch          Kind = "true|false"
	autoSwitch      Kind = "auto|true|false"
	Level           Kind = "debug|info|warn|error"
	Format          Kind = "auto|text|json"
	CertificateName Kind = "cn|dn|san"
	Addressing      Kind = "auto|per-broker|single"
	listenerPaths   Kind = "NAME=PATH,..."
)

func (k Kind) readText(text string, into *string) error {
	switch k {
	case Path:
		if text == "" {
			return errors.New("must not be empty")
		}
	case Address, OptionalAddress:
		if text == "" && k == OptionalAddress {
			break
		}
		host, port, err := net.SplitHostPort(text)
		if err != nil || !isPort(port) || strings.ContainsAny(host, invalidHostChars) {
			return errors.New("must be HOST:PORT, such as 127.0.0.1:9642")
		}
	case OptionalURL:
		u, err := url.Parse(text)
		if text != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "") {
			return errors.New("must be http://HOST:PORT or https://HOST:PORT, such as http://127.0.0.1:4318")
		}
	case Host:
		if !isHost(text) {
			return errors.New("must be a host name or IP address without a port, such as 10.0.0.5")
		}
	case Hosts:
		hosts := strings.Split(text, ",")
		for i, host := range hosts {
			hosts[i] = strings.TrimSpace(host)
			if !isHost(hosts[i]) || hosts[i] == "" && text != "" {
				return errors.New("must be a comma-separated list of host names or IP addresses without ports, such " +
					"as kafka.example,10.0.0.5")
			}
		}
		text = strings.Join(hosts, ",")
	case Seeds:
		seeds := strings.Split(text, ",")
		for i, seed := range seeds {
			seed = strings.TrimSpace(seed)
			_, port, err := net.SplitHostPort(seed)
			if seed == "" && text != "" || strings.ContainsAny(seed, invalidHostChars) || err == nil && !isPort(port) {
				return errors.New("must be a comma-separated list of HOST or HOST:PORT, such as 10.0.0.5,10.0.0.6:9644")
			}
			seeds[i] = seed
		}
		text = strings.Join(seeds, ",")
	case Listeners, listenerPaths:
		if _, err := k.parseListeners(text); err != nil {
			return err
		}
	case Networks:
		if _, err := parseNetworks(text); err != nil {
			return err
		}
	case origins:
		if _, err := parseOrigins(text); err != nil {
			return err
		}
	case autoSwitch:
		return readAutoSwitch(text, into)
	case OptionalPath, Name:
	default:
		text = strings.ToLower(text)
		if words := strings.Split(string(k), "|"); !slices.Contains(words, text) {
			return fmt.Errorf("must be one of %s", strings.Join(words, ", "))
		}
	}
	*into = text
	return nil
}

func isHost(text string) bool {
	return !strings.ContainsAny(text, ",/ ") && (!strings.Contains(text, ":") || net.ParseIP(text) != nil)
}

// invalidHostChars occur in lists and URLs, but never in a host.
const invalidHostChars = "/; \t\"'"

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

// grouped matches a number in which commas are only thousands separators.
var grouped = regexp.MustCompile(`^\s*\d{1,3}(,\d{3})+(\.\d+)?\s*[a-zA-Z]*\s*$`)

// ParseBytes parses a size such as 1048576, 1MiB or 2.5 GB. A comma is allowed only as a thousands
// separator. Elsewhere it may be meant as a decimal point, and humanize, which ignores commas,
// would read 1,5MiB as 15 MiB.
func ParseBytes(text string) (uint64, error) {
	if strings.Contains(text, ",") && !grouped.MatchString(text) {
		return 0, fmt.Errorf("invalid size %q: a comma is allowed only as a thousands separator", text)
	}
	return humanize.ParseBytes(text)
}

func readSwitch(text string, into *bool) error {
	switch strings.ToLower(text) {
	case "yes", "on":
		text = "true"
	case "no", "off":
		text = "false"
	}
	value, err := strconv.ParseBool(text)
	if err != nil {
		return errors.New("must be true or false")
	}
	*into = value
	return nil
}

func readAutoSwitch(text string, into *string) error {
	var on bool
	switch {
	case strings.EqualFold(text, "auto"):
		*into = "auto"
	case readSwitch(text, &on) == nil:
		*into = switchText(on)
	default:
		return errors.New("must be auto, true or false")
	}
	return nil
}

func switchText(on bool) string { return strconv.FormatBool(on) }

// readNumber parses a positive number. Only an OptionalCount may be written as 0, because other
// packages take 0 to mean their default.
func (k Kind) readNumber(text string, into *int) error {
	switch k {
	case Reserve:
		n, err := ParseBytes(text)
		if text == "auto" {
			n, err = 0, nil
		} else if err != nil || n == 0 || n > math.MaxInt64/2 {
			return errors.New("must be auto or a positive size, such as 1GiB")
		}
		*into = int(n)
	case Rate:
		if text == "auto" {
			*into = AutoRate
			return nil
		}
		n, err := ParseBytes(text)
		if text == "off" {
			n, err = 0, nil
		} else if err != nil || n == 0 || n > math.MaxInt32 {
			return errors.New("must be auto, off or a size from 1 to 2147483647 bytes, such as 4MiB")
		}
		*into = int(n)
	case Bytes:
		n, err := ParseBytes(text)
		if err != nil || n == 0 || n > math.MaxInt32 {
			return errors.New("must be a size from 1 to 2147483647 bytes, such as 1048576 or 1MiB")
		}
		*into = int(n)
	case Millis:
		var d time.Duration
		if err := readDuration(text, &d); err != nil {
			return err
		}
		if d < time.Millisecond || d/time.Millisecond > math.MaxInt32 {
			return errors.New("must be between 1ms and 24 days")
		}
		*into = int(d / time.Millisecond)
	default:
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil || n < 1 && (n != 0 || k != OptionalCount) {
			return errors.New("must be an integer from 1 to 2147483647")
		}
		*into = int(n)
	}
	return nil
}

// AutoRate is the value of a Rate that is set to auto. It means the same in actors.Limits.
const AutoRate = -1

// zeroWords are the spellings of 0 for the kinds in which it has a special meaning.
var zeroWords = map[Kind]string{Reserve: "auto", Rate: "off"}

// numberText formats a number. A size uses the largest unit that divides it evenly.
func (k Kind) numberText(n int) string {
	switch k {
	case Bytes, Reserve, Rate:
		if k == Rate && n == AutoRate {
			return "auto"
		}
		if word, ok := zeroWords[k]; ok && n == 0 {
			return word
		}
		for _, unit := range []struct {
			name string
			size int
		}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
			if n > 0 && n%unit.size == 0 {
				return strconv.Itoa(n/unit.size) + unit.name
			}
		}
	case Millis:
		return durationText(time.Duration(n) * time.Millisecond)
	}
	return strconv.Itoa(n)
}

const day = 24 * time.Hour

// ParseDuration parses a positive duration, such as 50ms, 10s or 7d.
func ParseDuration(text string) (d time.Duration, err error) {
	err = readDuration(text, &d)
	return d, err
}

// readTime reads a duration. A Threshold may also be off or zero, and is then stored as 0.
func (k Kind) readTime(text string, into *time.Duration) error {
	if k != Threshold {
		return readDuration(text, into)
	}
	if d, err := time.ParseDuration(text); text == "off" || err == nil && d == 0 {
		*into = 0
	} else if readDuration(text, into) != nil {
		return errors.New("must be off or a positive duration, such as 50ms or 10s")
	}
	return nil
}

func (k Kind) timeText(d time.Duration) string {
	if k == Threshold && d == 0 {
		return "off"
	}
	return durationText(d)
}

// readDuration parses a Go duration or a whole number of days, such as 7d.
func readDuration(text string, into *time.Duration) error {
	var value time.Duration
	var err error
	if days, ok := strings.CutSuffix(text, "d"); ok {
		var n uint64
		n, err = strconv.ParseUint(days, 10, 16)
		value = time.Duration(n) * day
	} else {
		value, err = time.ParseDuration(text)
	}
	if err != nil || value <= 0 {
		return errors.New("must be a positive duration, such as 50ms, 10s, 5m or 7d")
	}
	*into = value
	return nil
}

// durationText formats a duration in the largest unit that divides it evenly: 10m, not 10m0s.
func durationText(d time.Duration) string {
	if d == 0 {
		return "0s"
	}
	for _, unit := range []struct {
		name string
		size time.Duration
	}{{"d", day}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}, {"ms", time.Millisecond}} {
		if d%unit.size == 0 {
			return strconv.FormatInt(int64(d/unit.size), 10) + unit.name
		}
	}
	return d.String()
}
