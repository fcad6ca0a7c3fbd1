/**
 * Checks whether a syntactically valid configuration can work on this host. The checks run for
 * {@code ssyncd --check} and once at startup. Their results would become stale, so they are only
 * printed or logged, and never appear in {@code ssyncdctl status}. Start with {@link SetupCheck}.
 */
@NullMarked
package io.ssyncd.daemon.check;

import org.jspecify.annotations.NullMarked;
