package hint

import "testing"

func TestAdviceForAnotherUserOmitsTheLogin(t *testing.T) {
	const flags = ` --broker b --login 'red'\''s file' --user red`
	got := Message(Message("ask an administrator to run `troupe acl list`", flags), flags)
	if want := "ask an administrator to run `troupe acl list --broker b --login THEIR-LOGIN`"; got != want {
		t.Errorf("got %s", got)
	}
}
