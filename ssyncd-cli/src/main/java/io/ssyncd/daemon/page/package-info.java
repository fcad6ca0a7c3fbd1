/** Serves the HTML status page on the metrics port. Start with {@link StatusPage}. */
@NullMarked
package io.ssyncd.daemon.page;

import org.jspecify.annotations.NullMarked;
