/**
 * Defines the replicated records (Pound sessions, xt_recent entries and opaque records) and their
 * keys. Start with {@link SessionRecord}.
 *
 * <p>The types are immutable values that validate their arguments. Times are wall-clock
 * milliseconds. No {@code toString} method shows a session key, because the key may be a secret.
 */
@NullMarked
package io.ssyncd.session;

import org.jspecify.annotations.NullMarked;
