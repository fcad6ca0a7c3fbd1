/**
 * Values and callbacks that a node shares with the daemon and the built-in record kinds, and that
 * are not part of the public API.
 */
@NullMarked
package io.ssyncd.node.internal;

import org.jspecify.annotations.NullMarked;
