package actors

// completion is a request's callback. Only the first call counts, so a stopping actor can reject
// all its requests without knowing which are already complete.
type completion[A any] func(A)

func (c *completion[A]) call(resp A) {
	if done := *c; done != nil {
		*c = nil
		done(resp)
	}
}

// resultCompletion is a completion that receives a result or an error.
type resultCompletion[R any] func(R, error)

func (c *resultCompletion[R]) call(result R, err error) {
	if done := *c; done != nil {
		*c = nil
		done(result, err)
	}
}
