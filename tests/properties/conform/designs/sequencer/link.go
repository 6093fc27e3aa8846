package main

import "designs/harness"

const (
	window       = 32 // how many frames may be in flight on a link
	timeoutMinMS = 20
	timeoutMaxMS = 640
)

// A Frame is a numbered packet, or acknowledges all packets up to its number.
type Frame struct {
	Type   string  `json:"type"` // "ack", or the type of the packet
	Number int     `json:"number"`
	Packet *Packet `json:"packet,omitempty"`
}

// A link carries packets to and from one peer, once each and in order.
type link struct {
	peer     string
	acked    int      // how many packets the peer has acknowledged
	unacked  []Packet // the later ones, of which a window is in flight
	retries  int      // timeouts since the last acknowledgement
	isPaused bool     // nothing is retransmitted to a suspected peer
	received int
	early    map[int]Packet // received after a gap
}

func newLink(peer string) *link {
	return &link{peer: peer, early: map[int]Packet{}}
}

func (l *link) send(p Packet) {
	l.unacked = append(l.unacked, p)
	l.transmit(len(l.unacked) - 1)
	if len(l.unacked) == 1 {
		l.restartTimer()
	}
}

// transmit sends the unacknowledged packets from this position to the end of the window.
func (l *link) transmit(first int) {
	for i := first; i < min(len(l.unacked), window); i++ {
		harness.Send(l.peer, Frame{Type: l.unacked[i].Type, Number: l.acked + i + 1, Packet: &l.unacked[i]})
	}
}

// receive returns the packets that are now in order.
func (l *link) receive(frame Frame) (packets []Packet) {
	if frame.Type == "ack" {
		l.onAck(frame.Number)
		return nil
	}
	if frame.Number > l.received {
		l.early[frame.Number] = *frame.Packet
	}
	for p, ok := l.early[l.received+1]; ok; p, ok = l.early[l.received+1] {
		l.received++
		delete(l.early, l.received)
		packets = append(packets, p)
	}
	harness.Send(l.peer, Frame{Type: "ack", Number: l.received})
	return packets
}

func (l *link) onAck(number int) {
	if count := number - l.acked; count > 0 {
		l.acked, l.unacked, l.retries = number, l.unacked[count:], 0
		l.transmit(max(0, window-count))
		l.restartTimer()
	}
}

func (l *link) onTimeout() {
	l.retries++
	l.transmit(0)
	l.restartTimer()
}

func (l *link) pause() {
	l.isPaused = true
	l.restartTimer()
}

func (l *link) resume() {
	l.isPaused, l.retries = false, 0
	l.transmit(0)
	l.restartTimer()
}

func (l *link) restartTimer() {
	if len(l.unacked) == 0 || l.isPaused {
		harness.CancelTimer("retransmit " + l.peer)
	} else {
		harness.SetTimer("retransmit "+l.peer, backoff(timeoutMinMS, l.retries))
	}
}

// backoff doubles a time for each retry, up to a limit.
func backoff(ms, retries int) int {
	return min(ms<<min(retries, 20), timeoutMaxMS)
}
