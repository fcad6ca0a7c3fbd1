/**
 * Generates man pages and shell completions at build time from the command and setting definitions,
 * so that they always match the programs. Start with {@link ManPageGenerator}.
 */
@NullMarked
package io.ssyncd.manual;

import org.jspecify.annotations.NullMarked;
