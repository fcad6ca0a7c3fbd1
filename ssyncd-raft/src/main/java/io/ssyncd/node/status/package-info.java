/**
 * Reports this member's state to operators, to the other members and to keepalived. Internal API.
 * Start with {@link NodeStatusAssembler} and {@link WarningRegistry}.
 */
@NullMarked
package io.ssyncd.node.status;

import org.jspecify.annotations.NullMarked;
