/** Deduplicates and displays the keys of records. */
@NullMarked
package io.ssyncd.session.internal;

import org.jspecify.annotations.NullMarked;
