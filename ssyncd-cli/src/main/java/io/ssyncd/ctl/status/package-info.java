/**
 * Contains the commands that report the state of the cluster, compare members or collect a support
 * archive. Start with {@link StatusCommand}.
 */
@NullMarked
package io.ssyncd.ctl.status;

import org.jspecify.annotations.NullMarked;
