/**
 * Defines the replicated log interface and the entries that are committed to the log. Start with
 * {@link io.ssyncd.log.ReplicatedLog}. A released binary format never changes: an extension gets a
 * new version or type, see {@link io.ssyncd.log.EntryCodec}.
 *
 * <p>Each extension of the log format has a number, called a form. Form 1 adds session labels,
 * which identify a session's service and backend regardless of their order in {@code pound.cfg}.
 * Form numbers from 3 identify additional record kinds, and those from 128 identify additional
 * state machines. Without forms, a log entry has version 1, a snapshot version 2, and a file from
 * {@code snapshot save} version 1. With forms listed in the header, these versions are 2, 3 and 2.
 */
@NullMarked
package io.ssyncd.log;

import org.jspecify.annotations.NullMarked;
