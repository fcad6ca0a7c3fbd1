/**
 * Formats output for a terminal: colours, tables, wrapped text, progress lines and confirmation
 * prompts. Start with {@link Terminal}.
 */
@NullMarked
package io.ssyncd.ctl.terminal;

import org.jspecify.annotations.NullMarked;
