/**
 * Thread creation and retry delays for all ssyncd modules. Start with {@link
 * io.ssyncd.log.concurrent.Threads} for threads and {@link io.ssyncd.log.concurrent.Backoff} for
 * delays.
 *
 * <p>This package is internal and is not part of the library's API. It depends only on the JDK.
 */
@NullMarked
package io.ssyncd.log.concurrent;

import org.jspecify.annotations.NullMarked;
