/**
 * Commits the leader's local changes to the Raft log in batches, within the record limits. Internal
 * API. Start with {@link IngestBatcher}.
 *
 * <h2>Queues</h2>
 *
 * <p>Each ingest queue holds the latest change per key, up to 262,144 keys and 96 MiB. A full queue
 * drops changes to keys that are not already queued, apart from a reserve for the tables and the
 * clients that have not filled it. When it drains, ssyncd compares all local records with the
 * replicated state (a full resync).
 *
 * <p>An overflow does not discard queued changes. A large Pound sends its sessions faster than the
 * log commits them, so a resync that started over after each overflow would never finish. A dropped
 * deletion is queued again later, because the source remembers each deletion until the record is
 * gone from the replicated state.
 *
 * <h2>Batches</h2>
 *
 * <p>At most one batch is in flight. The next batch waits for the commit interval, because the
 * fixed cost of a commit far exceeds the cost of a few records. There is no pause after a full
 * batch (4,096 changes or 128 KiB), and a pause ends when one queue holds 4,096 changes.
 *
 * <p>If the leader does not know whether a batch was committed, it proposes the identical batch
 * again. If the batches' sequence numbers show a gap or an unexpected duplicate, the leader starts
 * a new period of leadership (an epoch) and runs a full resync.
 *
 * <h2>Performance</h2>
 *
 * <p>A batch takes 2.4 ms to commit and apply. Allowing a second batch in flight would be the most
 * effective optimisation, but the code that retries batches and detects missing ones assumes a
 * single batch. Encoding takes only 1.5% of the leader's time, and socket I/O 3%.
 *
 * <h2>Announcing commits</h2>
 *
 * <p>Followers of a busy leader learn of each commit from the next batch, so they apply it one
 * interval after they have stored it. A leader that replicates HAProxy without {@code
 * haproxy.materialise-interval} has its followers apply each commit at once instead. With up to
 * three voters and fast disks, they infer the commit. Otherwise it costs one more request per
 * follower.
 */
@NullMarked
package io.ssyncd.node.ingest;

import org.jspecify.annotations.NullMarked;
