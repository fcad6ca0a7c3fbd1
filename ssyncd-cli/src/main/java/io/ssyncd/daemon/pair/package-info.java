/**
 * A pair without a configuration file: {@code ssyncd -M} and {@code ssyncd -B -a IP}, as the old
 * daemon was started. What the flags leave open is found out, and kept in the data directory: the
 * cluster's name, who the members are, which key they share. {@code
 * docs/internals/design/pair-mode.md} says why it is so.
 *
 * <p>Because a JVM cannot fork, {@code -d} starts a second process and waits for a response that
 * carries the pid of that process. Members are named after their hosts, with the suffix {@code -2}
 * if the name is taken.
 */
@NullMarked
package io.ssyncd.daemon.pair;

import org.jspecify.annotations.NullMarked;
