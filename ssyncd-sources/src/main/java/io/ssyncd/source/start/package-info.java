/**
 * Tracks when a proxy or kernel table started empty and when it was restored, as the input of
 * {@link io.ssyncd.table.Staleness}. Internal API. Start with {@link ProxyStart}.
 */
@NullMarked
package io.ssyncd.source.start;

import org.jspecify.annotations.NullMarked;
