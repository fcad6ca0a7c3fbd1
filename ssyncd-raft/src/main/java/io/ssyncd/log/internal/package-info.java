/**
 * Values that the replicated log exchanges with the node, and that are not part of the public API.
 */
@NullMarked
package io.ssyncd.log.internal;

import org.jspecify.annotations.NullMarked;
