//! A Linux machine in virtual time.
