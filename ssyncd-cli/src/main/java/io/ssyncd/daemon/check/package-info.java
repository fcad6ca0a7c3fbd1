/**
 * Compares a valid configuration with this host, for {@code ssyncd --check} and the start. The
 * results describe one moment, so they are printed or logged and never reach {@code status}.
 */
@NullMarked
package io.ssyncd.daemon.check;

import org.jspecify.annotations.NullMarked;
