package engine

// BrokerName returns the name of the broker with a number. After broker-z comes broker-aa.
func BrokerName(number int) string {
	const alphabet = 26
	if number >= alphabet {
		return BrokerName(number/alphabet-1) + Letter(number%alphabet)
	}
	return "broker-" + Letter(number)
}

// Letter returns a for 0, b for 1, and so on.
func Letter(number int) string { return string(rune('a' + number)) }
