/** Tells disk errors from wrong paths and damaged files. Not part of the public API. */
@NullMarked
package io.ssyncd.log.io;

import org.jspecify.annotations.NullMarked;
