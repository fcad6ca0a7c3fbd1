/** Internal helpers that keep a member's periodic checks cheap. */
@NullMarked
package io.ssyncd.log.collect;

import org.jspecify.annotations.NullMarked;
