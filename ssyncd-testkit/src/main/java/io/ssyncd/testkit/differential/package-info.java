/**
 * A differential test (the "peers drill") that sends the same clients to three plain HAProxy peers
 * and to three ssyncd members, and fails if ssyncd treats a client worse. {@link Scenario}, {@link
 * Deployment} and {@link Comparison} are pure. Start with {@link PeersDrill} and {@link Round}.
 */
@NullMarked
package io.ssyncd.testkit.differential;

import org.jspecify.annotations.NullMarked;
