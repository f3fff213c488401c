package position

import (
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestLocalTimeMustExistOnce(t *testing.T) {
	for _, c := range []struct{ zone, text, want string }{
		{"America/New_York", "2027-03-14 02:30", "skip 2027-03-14 02:30 in the local time zone; write 2027-03-14T02:30:00-05:00 or"},
		{"America/New_York", "02:30", "skip"},
		{"America/New_York", "2027-03-14 03:00", "2027-03-14 07:00:00"},
		{"America/New_York", "2027-03-14 01:59", "2027-03-14 06:59:00"},
		{"America/New_York", "2027-11-07 01:30", "repeat"},
		{"America/New_York", "2027-11-07 01:30-05", "2027-11-07 06:30:00"},
		{"Europe/Berlin", "2027-10-31 02:30", "write 2027-10-31T02:30:00+02:00 or 2027-10-31T02:30:00+01:00"},
		{"Pacific/Auckland", "2027-04-04 02:30", "repeat"},
		{"Asia/Tokio", "09:00", "TZ names no known time zone"},
		{"Asia/Tokio", "2027-03-14 09:00Z", "2027-03-14 09:00:00"},
	} {
		zone, err := time.LoadLocation(c.zone)
		if err != nil {
			zone = UnknownZone
		}
		at, err := ParseUpcoming(c.text, time.Date(2027, 3, 13, 23, 0, 0, 0, zone))
		if got := fmt.Sprint(at.UTC(), err); !strings.Contains(got, c.want) {
			t.Errorf("%s in %s: got %s, want %s", c.text, c.zone, got, c.want)
		}
	}
}
