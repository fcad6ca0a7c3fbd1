/**
 * Runs external programs for the daemon: hooks, checks and poundctl. Start with {@link ProgramRun}.
 */
@NullMarked
package io.ssyncd.source.program;

import org.jspecify.annotations.NullMarked;
