/**
 * The interface through which the daemon's commands run verified handovers and drills. This package
 * is internal.
 */
@NullMarked
package io.ssyncd.node.handover;

import org.jspecify.annotations.NullMarked;
