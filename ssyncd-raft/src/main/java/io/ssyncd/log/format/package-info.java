/** Decides which stored formats and messages a cluster may use. */
@NullMarked
package io.ssyncd.log.format;

import org.jspecify.annotations.NullMarked;
