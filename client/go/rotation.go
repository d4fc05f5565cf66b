package synod

// A rotation follows the versions of one credential, the login or the certificate, so that a new version that
// is rejected does not cost the client a valid one. It needs the mutex of its identitySource.
type rotation struct {
	versionOf  func(identity) string
	newest     string
	isRejected bool      // the newest version was, since the last success
	accepted   *identity // nil before the first success, and after its own rejection
}

func loginVersion(id identity) string { return string(id.login) + id.digest }

func certificateVersion(id identity) string {
	if id.certificate == nil {
		return ""
	}
	return string(id.certificate.Certificate[0])
}

// choose returns the identity whose version of the credential the next connection presents.
func (r *rotation) choose(latest identity) identity {
	if version := r.versionOf(latest); version != r.newest {
		r.newest, r.isRejected = version, false
	}
	if r.hasFallback() {
		return *r.accepted
	}
	return latest
}

func (r *rotation) hasFallback() bool { return r.isRejected && r.accepted != nil }

// onAccepted also gives the newest version another try, because it may be valid by the next connection.
func (r *rotation) onAccepted(sent identity) { r.accepted, r.isRejected = &sent, false }

// onRejected reports whether the client now falls back.
func (r *rotation) onRejected(sent identity) bool {
	hadFallback, version := r.hasFallback(), r.versionOf(sent)
	r.isRejected = r.isRejected || version == r.newest
	if r.accepted != nil && version == r.versionOf(*r.accepted) {
		r.accepted = nil
	}
	return r.hasFallback() && !hadFallback
}

// choose combines the latest CA with the login and the certificate to present. The CA never falls back,
// because the operator may have stopped trusting the previous one.
func (s *identitySource) choose() identity {
	id, login := s.latest, s.logins.choose(s.latest)
	id.login, id.digest, id.accessKey = login.login, login.digest, login.accessKey
	id.certificate = s.certificates.choose(s.latest).certificate
	return id
}

// note takes the result of a handshake. It reports whether the client falls back because of it.
func (s *identitySource) note(sent identity, err error) (fallsBack bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		s.logins.onAccepted(sent)
		s.certificates.onAccepted(sent)
	case isAny(err, ErrUntrusted):
		return s.certificates.onRejected(sent)
	case isLoginRefusal(err) && sent.accessKey == "": // each member has its own key, and rejects the others
		return s.logins.onRejected(sent)
	}
	return false
}

// hasOtherLogin reports whether the next connection would present another login than a rejected one.
func (s *identitySource) hasOtherLogin(rejected identity) bool {
	next, _ := s.load()
	return loginVersion(next) != loginVersion(rejected)
}

func isLoginRefusal(err error) bool {
	return isAny(err, ErrWrongLogin, ErrDenied, ErrBadArgument, ErrUnsupported)
}

// noteHandshake does not need mu.
func (c *Client) noteHandshake(conn *conn, err error) {
	if c.settings.source.note(conn.identity, err) {
		c.warnf("synod: the new credentials have failed at %s, so the previous ones are used: %v", conn.address, err)
	}
}
