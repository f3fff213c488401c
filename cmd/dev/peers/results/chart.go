package results

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

// The chart's layout in pixels. Each cluster size has a panel, with a logarithmic axis of ratios
// from 2^minExponent to 2^maxExponent and a column for the numbers.
const (
	margin      = 20
	labelWidth  = 320
	axisWidth   = 250
	panelWidth  = axisWidth + 70
	rowHeight   = 20
	headerSize  = 124
	minExponent = -2
	maxExponent = 3
)

// Blue and orange are distinct with all common kinds of colour blindness.
const (
	betterColor = "#2b7bba"
	worseColor  = "#e0812f"
	textColor   = "#24292f"
	mutedColor  = "#656d76"
	gridColor   = "#e1e4e8"
)

type canvas struct{ strings.Builder }

func (c *canvas) text(x, y float64, attributes, text string) {
	fmt.Fprintf(c, "<text x=\"%.1f\" y=\"%.1f\" %s>%s</text>\n", x, y+4, attributes, html.EscapeString(text))
}

func (c *canvas) line(x1, y1, x2, y2 float64, color string) {
	fmt.Fprintf(c, "<line x1=\"%.1f\" y1=\"%.1f\" x2=\"%.1f\" y2=\"%.1f\" stroke=\"%s\"/>\n", x1, y1, x2, y2, color)
}

func (c *canvas) bar(x1, x2, y float64, color string) {
	fmt.Fprintf(c, "<rect x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"12\" fill=\"%s\"/>\n",
		min(x1, x2), y-6, math.Abs(x2-x1), color)
}

func (c *canvas) dot(x, y float64) {
	fmt.Fprintf(c, "<circle cx=\"%.1f\" cy=\"%.1f\" r=\"3.5\" fill=\"#fff\" stroke=\"%s\"/>\n", x, y, textColor)
}

// position returns the x coordinate of a ratio in a panel. Ratios beyond the axis stay at its end.
func position(panel int, ratio float64) float64 {
	exponent := min(max(math.Log2(ratio), minExponent), maxExponent)
	return float64(margin+labelWidth+panel*panelWidth) + axisWidth*(exponent-minExponent)/(maxExponent-minExponent)
}

// Chart returns an SVG image of Troupe's ratios to Kafka, or "" if there are none.
func (r *Report) Chart() string {
	rows := slices.DeleteFunc(r.rows(), func(row row) bool {
		return !slices.ContainsFunc(row.cells, func(c cell) bool { return c.ratio(Kafka) > 0 })
	})
	if len(rows) == 0 {
		return ""
	}
	var body canvas
	y, section := float64(headerSize-rowHeight), ""
	for _, row := range rows {
		if row.section != section {
			section, y = row.section, y+rowHeight+6
			name, _, _ := strings.Cut(section, ", ") // ratios have no unit
			body.text(margin, y, `font-weight="bold"`, name)
		}
		y += rowHeight
		body.text(margin, y, "", row.title)
		for panel, cell := range row.cells {
			body.cell(panel, y, cell)
		}
	}
	width, height := max(margin+labelWidth+len(r.sizes())*panelWidth, 760), y+rowHeight+margin/2
	var c canvas
	fmt.Fprintf(&c, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%.0f" viewBox="0 0 %[1]d %.0[2]f" `+
		`font-family="Helvetica, Arial, sans-serif" font-size="13" fill="%[3]s">`+"\n", width, height, textColor)
	c.WriteString("<rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n")
	title := fmt.Sprintf("Troupe with fsync, relative to Kafka %s with its defaults (no fsync)", r.KafkaVersion)
	if r.CipherSuite != "" {
		title += ", over TLS"
	}
	c.text(margin, 26, `font-size="17" font-weight="bold"`, title)
	c.legend(54, r.has(KafkaFsync))
	for panel, size := range r.sizes() {
		c.axis(panel, size, y+rowHeight/2)
	}
	return c.String() + body.String() + "</svg>\n"
}

func (c *canvas) legend(y float64, fsync bool) {
	muted := `fill="` + mutedColor + `"`
	c.bar(margin, margin+16, y, betterColor)
	c.text(margin+22, y, muted, "Troupe is better")
	c.bar(160, 176, y, worseColor)
	c.text(182, y, muted, "Kafka is better")
	c.line(294, y, 314, y, textColor)
	c.text(320, y, muted, "min to max result")
	if fsync {
		c.dot(464, y)
		c.text(474, y, muted, "relative to Kafka with fsync")
	}
}

func (c *canvas) axis(panel, size int, bottom float64) {
	c.text(position(panel, 0), headerSize-36, `font-weight="bold"`,
		fmt.Sprintf("%s, replication factor %d", sizeLabel(size), size))
	for exponent := minExponent; exponent <= maxExponent; exponent++ {
		ratio := math.Exp2(float64(exponent))
		x, color, label := position(panel, ratio), gridColor, fmt.Sprintf("%g×", ratio)
		switch exponent {
		case 0:
			color = mutedColor
		case minExponent:
			label = "≤" + label
		case maxExponent:
			label = "≥" + label
		}
		c.line(x, headerSize-2, x, bottom, color)
		c.text(x, headerSize-13, `text-anchor="middle" font-size="11" fill="`+mutedColor+`"`, label)
	}
}

func (c *canvas) cell(panel int, y float64, cell cell) {
	ratios := cell.ratios(Kafka)
	if len(ratios) == 0 {
		return
	}
	ratio, color := cell.ratio(Kafka), betterColor
	if ratio < 1 {
		color = worseColor
	}
	c.bar(position(panel, 1), position(panel, ratio), y, color)
	c.line(position(panel, ratios[0]), y, position(panel, ratios[len(ratios)-1]), y, textColor)
	if fsync := cell.ratio(KafkaFsync); fsync > 0 {
		c.dot(position(panel, fsync), y)
	}
	c.text(position(panel, math.Inf(1))+38, y, `text-anchor="end"`, FormatRatio(ratio))
}
