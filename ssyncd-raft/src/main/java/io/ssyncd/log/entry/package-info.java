/**
 * The entries that are committed to the log. Start with {@link Entry}. A released binary format
 * never changes: an extension gets a new version or type, see {@link EntryCodec}.
 *
 * <p>Each optional format extension has a number, which the code calls a "form". Log entries,
 * snapshots and backups list the extensions that they use in their header.
 *
 * <ul>
 *   <li>Extension 1 adds labels that identify a sticky session's service and backend regardless of
 *       their order in {@code pound.cfg}.
 *   <li>Extensions 3 to 127 identify additional record kinds.
 *   <li>Extensions from 128 identify additional state machines.
 * </ul>
 *
 * <p>The format version shows whether the header has such a list:
 *
 * <ul>
 *   <li>A log entry has version 1 without the list, and version 2 with it.
 *   <li>A snapshot has version 2 without the list, and version 3 with it.
 *   <li>A backup from {@code snapshot save} has version 1 without the list, and version 2 with it.
 * </ul>
 */
@NullMarked
package io.ssyncd.log.entry;

import org.jspecify.annotations.NullMarked;
