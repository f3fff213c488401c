package env

// fifo is a queue that reuses its memory. The zero value is empty.
type fifo[T any] struct {
	items []T // items[next:] are queued
	next  int
}

// maxIdleItems is the most that an empty fifo has room for, so that a burst leaves no memory behind.
const maxIdleItems = 1024

func (q *fifo[T]) len() int { return len(q.items) - q.next }

func (q *fifo[T]) push(item T) { q.items = append(q.items, item) }

// oldest returns the item that pop would. The queue must not be empty.
func (q *fifo[T]) oldest() T { return q.items[q.next] }

// pop removes the oldest item. The queue must not be empty.
func (q *fifo[T]) pop() T {
	item := q.items[q.next]
	q.items[q.next] = *new(T)
	q.next++
	if 2*q.next >= len(q.items) {
		rest := copy(q.items, q.items[q.next:])
		clear(q.items[q.next:])
		q.items, q.next = q.items[:rest], 0
		if rest == 0 && cap(q.items) > maxIdleItems {
			q.items = nil
		}
	}
	return item
}
