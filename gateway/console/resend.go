package console

import (
	"net/http"
	"net/url"
)

// resendPage keeps the input of a form that arrived without a session.
type resendPage struct {
	Action string
	Fields url.Values // nil if the form is too large, or may come from another site
}

// offerResend responds to a form whose session has ended. The user logs in beside it, which works with a
// provider too, and the broker holds nothing for a client that it does not know.
func (v *visit) offerResend() {
	p := &resendPage{Action: localPath(v.r.URL.RequestURI())}
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxFormBytes)
	if v.r.ParseForm() == nil && v.crossOrigin.Check(v.r) == nil {
		// The form itself may have ended the session, as the one that creates the first user does.
		if key, ok := v.submissionKey(); ok {
			if one := v.submissions.find(key); one != nil {
				v.repeatAnswer(one)
				return
			}
		}
		p.Fields = v.r.PostForm
		p.Fields.Del("token")
		p.Fields.Del("once")
	}
	v.status = http.StatusUnauthorized
	v.render("resend", &pageData{Title: "Log in again", Data: p})
}
