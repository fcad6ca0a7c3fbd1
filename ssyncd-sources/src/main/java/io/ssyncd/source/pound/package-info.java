/**
 * Pound: its session protocol, the link to a farm, and the source that ingests from it.
 *
 * <p>In standby mode, a session counts as changed by a client if it arrives as a live event, or if
 * a dump differs both from Pound's last report and from the written session.
 *
 * <p>Two changes to {@code pound.cfg} go undetected if no daemon was running: the replacement of a
 * parent directory, and an edit within about 20 ms of Pound's start (0.1 s for a Pound without a
 * monitor process).
 */
@NullMarked
package io.ssyncd.source.pound;

import org.jspecify.annotations.NullMarked;
