/**
 * The part of a member that reports its state to operators, listeners and the other members.
 * Internal API. {@link Reporting} is its interface. {@link ReportingPart} owns the status, the
 * sampling of warnings and the member's status message. It reads all other parts, and none of them
 * uses it.
 *
 * <p>The node thread publishes the status message and notifies the listeners. {@code
 * ssyncd-faults-NAME} samples the warnings, and any thread may read the status.
 */
@NullMarked
package io.ssyncd.node.status;

import org.jspecify.annotations.NullMarked;
