package producttest

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// wantCode checks how a key's calls are refused. "" stands for a call that passes.
func (o *office) wantCode(what string, k client.Key, code client.Code) {
	o.t.Helper()
	d := o.call(k, "eu", "small")
	if d.Allowed {
		d.Code = ""
	}
	if d.Code != code {
		o.t.Errorf("%s gets %q, want %q", what, d.Code, code)
	}
}

func (o *office) reread(k client.Key) client.Key {
	return decoded[client.Key](o.do("GET "+officePath+"/keys/"+k.ID, nil))
}

func (o *office) rotate(k client.Key, overlap time.Duration) client.Key {
	return decoded[client.Key](o.do("POST "+officePath+"/keys/"+k.ID+"/rotate", object{"overlap_ms": overlap.Milliseconds()}))
}

func TestNoSecretOutlivesAPolicyOrItsChosenExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		began, older := time.Now(), o.staff[1].keys[0]
		onDay := func(n int) {
			o.restartAt(began.AddDate(0, 0, n).Add(time.Hour), true)
			time.Sleep(5 * time.Second)
		}
		o.put("/policies/short", object{"default": true, "max_key_days": 30})
		first := decoded[client.Key](o.do("POST "+officePath+"/keys", object{"name": "job", "entity": "hack", "expires_at": began.AddDate(0, 0, 70)}))
		if !o.reread(older).OutlivesPolicy || first.OutlivesPolicy {
			t.Error("the older key is not the only one that outlives the policy")
		}
		if o.send(httpCall{method: "PUT", target: officePath + "/keys/" + first.ID, body: object{"expires_at": began.AddDate(0, 0, 31)}}).ok() {
			t.Error("the expiry can be put off")
		}
		for _, step := range []struct{ day, alerts int }{{15, 0}, {16, 1}, {17, 1}, {28, 2}} {
			onDay(step.day)
			if n := bytes.Count(o.do("GET "+officePath+"/alerts", nil).body, []byte(`"key.expiring"`)); n != step.alerts {
				t.Errorf("on day %d there are %d alerts, want %d", step.day, n, step.alerts)
			}
		}

		second := o.rotate(first, 240*time.Hour)
		for _, k := range []client.Key{second, first} {
			o.wantCode("a secret in the overlap", k, "")
			time.Sleep(time.Second)
			if usedAt := o.reread(k).OldUsedAt; (usedAt != nil) != (k.Secret == first.Secret) {
				t.Errorf("the old secret was last used at %v", usedAt)
			}
		}
		onDay(31)
		o.wantCode("the first secret after 30 days", first, client.CodeKeyRevoked)
		o.wantCode("the second secret", second, "")
		onDay(59)
		o.wantCode("the second secret after 30 days", second, client.CodeKeyExpired)
		third := o.rotate(second, time.Hour)
		o.wantCode("an expired secret after a rotation", second, client.CodeKeyRevoked)
		o.wantCode("the third secret", third, "")
		onDay(70)
		o.wantCode("the third secret at the chosen expiry", third, client.CodeKeyExpired)
		o.put("/keys/"+third.ID, object{"expires_at": nil})
		o.wantCode("the third secret without a chosen expiry", third, "")
		onDay(90)
		o.wantCode("the third secret after 30 days", third, client.CodeKeyExpired)
		o.wantCode("the key from before the policy", older, "")
	})
}

func TestAFurtherRoleAndAStolenLaptopLeaveAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		lead, guest, host := o.staff[0], o.staff[1], o.staff[4]
		visit := guest.invitation("team_lead", "hack")
		visit["ends_at"] = time.Now().Add(time.Hour)
		o.as(host, "POST /members", visit)
		o.makeKey(guest, "hack")
		if visit["ends_at"] = time.Now().AddDate(1, 0, 0); o.as(guest, "POST /members", visit).ok() {
			t.Error("a deputy prolongs their own role")
		}
		o.restartAt(time.Now().Add(2*time.Hour), true)
		time.Sleep(5 * time.Second)
		o.wantCode("the everyday key", guest.keys[0], "")
		o.wantCode("the key of the role that has ended", guest.keys[1], client.CodeKeyDisabled)

		m := decoded[client.Member](o.as(lead, "POST /members/"+guest.id+"/revoke-keys", nil))
		if m.Status != "active" || m.LastSignInAt == nil || m.SecondFactor != "none" {
			t.Errorf("the member is %+v", m)
		}
		for _, k := range guest.keys {
			o.wantCode("a stolen key", k, client.CodeKeyRevoked)
		}
		if o.as(guest, "GET /keys", nil).ok() {
			t.Error("the stolen session works")
		}
	})
}
