/**
 * Lets the leader serve legacy backups (C++ ssyncd instances in backup mode) in the legacy pair
 * protocol. Start with {@link BackupListener}.
 */
@NullMarked
package io.ssyncd.sink.pair;

import org.jspecify.annotations.NullMarked;
