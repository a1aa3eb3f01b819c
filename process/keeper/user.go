package keeper

import "github.com/labmesh/labmesh/internal/portable"

// Credential is the user as a start of a program takes it.
func (u *User) Credential() *portable.Credential {
	return &portable.Credential{Uid: u.UID, Gid: u.GID, Groups: u.Groups}
}
