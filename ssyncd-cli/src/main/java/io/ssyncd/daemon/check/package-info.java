/**
 * Checks a valid configuration against this host, for {@code ssyncd --check} and at startup. The
 * results are not refreshed, so they are only printed or logged and never appear in {@code
 * ssyncdctl status}. Start with {@link SetupCheck}.
 */
@NullMarked
package io.ssyncd.daemon.check;

import org.jspecify.annotations.NullMarked;
