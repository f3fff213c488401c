// Package aclrule converts ACLs, as clients send them, to the form in which the catalog stores and compares them.
package aclrule
