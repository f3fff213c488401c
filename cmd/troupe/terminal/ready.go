package terminal

// ReadyMessage is the message that a broker logs once it serves clients. Its gateway attribute has
// the address.
const ReadyMessage = "ready"
