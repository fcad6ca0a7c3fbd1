/**
 * Contains the {@code ssyncdctl snapshot} commands, which save, inspect and restore the replicated
 * state. Start with {@link SnapshotCommand}.
 */
@NullMarked
package io.ssyncd.ctl.snapshot;

import org.jspecify.annotations.NullMarked;
