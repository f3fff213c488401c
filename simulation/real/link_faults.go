package real

import (
	"context"
	"fmt"
	"time"

	"troupe/gateway/client"
)

// needsTunnels is the prerequisite of the faults that impair links.
const needsTunnels = "packet delay and loss"

// demotionTime is longer than the cluster needs to demote a broker.
const demotionTime = 10 * time.Second

// allLinks returns one link for each pair of brokers.
func (r *run) allLinks() (all []link) {
	for i, a := range r.brokers {
		for _, b := range r.brokers[:i] {
			all = append(all, link{a, b})
		}
	}
	return all
}

// delayPackets briefly delays the packets between all brokers.
func (r *run) delayPackets(ctx context.Context, _ *broker) error {
	how := impairment{delay: r.between(10*time.Millisecond, 200*time.Millisecond)}
	return r.impair(ctx, r.allLinks(), how, r.lasting(20*time.Second))
}

// losePackets briefly drops 5 to 30 % of a broker's packets.
func (r *run) losePackets(ctx context.Context, b *broker) error {
	return r.impair(ctx, r.links(b, true, false), impairment{loss: 0.05 + r.random.Float64()/4}, r.lasting(20*time.Second))
}

// degradeLinks delays a broker's packets and drops up to 5 %, for long enough to demote it.
func (r *run) degradeLinks(ctx context.Context, b *broker) error {
	how := impairment{delay: r.between(50*time.Millisecond, 300*time.Millisecond), loss: r.random.Float64() / 20}
	return r.impair(ctx, r.links(b, true, false), how, demotionTime+r.lasting(20*time.Second))
}

// breakLink drops all packets between two brokers, for long enough to demote both.
func (r *run) breakLink(ctx context.Context, b *broker) error {
	all := r.links(b, true, false)
	one := []link{all[r.random.IntN(len(all))]}
	return r.impair(ctx, one, impairment{loss: 1}, demotionTime/2+r.lasting(20*time.Second))
}

// impair impairs links in both directions for a while, and then until every partition has
// acknowledged a new write.
func (r *run) impair(ctx context.Context, links []link, how impairment, length time.Duration) error {
	var t tunnels
	defer t.close()
	for _, l := range links {
		if err := t.add(l.from.site, l.to.site, how); err != nil {
			return err
		}
	}
	sleep(ctx, length)
	since := r.chronicle.now()
	err := r.until(ctx, settleTimeout, errMajorityLost, func(context.Context, *client.Client) string {
		if silent := r.load.silent(since); len(silent) > 0 {
			return fmt.Sprintf("partitions %v do not acknowledge any writes", silent)
		}
		return ""
	})
	if err != nil {
		return err
	}
	// A link that an earlier fault has cut may be silent for some seconds.
	if length >= demotionTime && t.packets.Load() == 0 {
		return fmt.Errorf("%w: no packet took the impaired links", errNotInjected)
	}
	r.tracef(links[0].from.name, "%d packets had a delay of %v and %.0f %% loss; the broker leads %d partitions",
		t.packets.Load(), how.delay.Round(time.Millisecond), 100*how.loss, len(r.led(ctx, links[0].from)))
	return nil
}
