/**
 * Wires up a member's components, drives their periodic work and shuts them down in order. Internal
 * API. Start with {@link NodeComponents}.
 */
@NullMarked
package io.ssyncd.node.lifecycle;

import org.jspecify.annotations.NullMarked;
