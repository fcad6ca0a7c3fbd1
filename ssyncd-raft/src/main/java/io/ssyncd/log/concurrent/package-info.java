/**
 * Thread creation for all ssyncd modules. Start with {@link io.ssyncd.log.concurrent.Threads}.
 *
 * <p>This package is internal and is not part of the library's API. It depends only on the JDK.
 */
@NullMarked
package io.ssyncd.log.concurrent;

import org.jspecify.annotations.NullMarked;
