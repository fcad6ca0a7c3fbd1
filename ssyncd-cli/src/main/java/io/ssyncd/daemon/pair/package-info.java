/**
 * Implements pair mode: two members started without a configuration file, using the legacy flags
 * {@code ssyncd -M} and {@code ssyncd -B -a IP}. The cluster name, members and key file are
 * determined automatically and saved in the data directory. Start with {@link PairModeStartup};
 * {@code docs/internals/design/pair-mode.md} explains the design.
 *
 * <p>A JVM cannot fork, so the daemonise flag {@code -d} starts the daemon as a second process. The
 * first process exits when the control socket responds with the pid of the second.
 *
 * <p>Members are named after their hosts, with the suffix {@code -2} if the name is taken.
 *
 * <p>{@code -M} gives the cluster a new name and makes this daemon its only member. The new name is
 * stored before the membership is reset, so a crash between the two steps is safe.
 *
 * <p>When two members connect, both prove that they hold a shared key, with an HMAC over fresh
 * nonces and the cluster and member names. The connecting member sends its HMAC first, so an
 * attacker who connects receives no HMAC to use for guessing the key.
 *
 * <p>Until its peer has joined, the leader listens on all local addresses, because it cannot know
 * which address the peer will use.
 */
@NullMarked
package io.ssyncd.daemon.pair;

import org.jspecify.annotations.NullMarked;
