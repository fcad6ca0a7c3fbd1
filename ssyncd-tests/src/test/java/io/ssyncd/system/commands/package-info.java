/**
 * System tests of the operator's interfaces: commands, JSON, hooks, metrics and the status page.
 * Start with {@link ControlCommandsTest}.
 */
@NullMarked
package io.ssyncd.system.commands;

import org.jspecify.annotations.NullMarked;
