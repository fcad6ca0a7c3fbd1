/**
 * Checks whether a syntactically valid configuration can work on this host. Start with {@link
 * HostRequirementsCheck}.
 *
 * <p>The checks run only for {@code ssyncd --check} and once at startup. The results are printed or
 * logged. They never appear in {@code ssyncdctl status}, because they would become stale.
 */
@NullMarked
package io.ssyncd.daemon.check;

import org.jspecify.annotations.NullMarked;
