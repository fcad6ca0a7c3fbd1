/**
 * Tests a sample plug-in that adds its own replicated state machine to real daemons. Start with
 * {@link NewServiceTest}.
 */
@NullMarked
package io.ssyncd.system.service;

import org.jspecify.annotations.NullMarked;
