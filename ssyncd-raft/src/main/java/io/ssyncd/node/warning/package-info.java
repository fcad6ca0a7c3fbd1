/**
 * Defines the warnings that all ssyncd modules report, and the rules for displaying them. Internal
 * API. Start with {@link WarningCatalogue}.
 */
@NullMarked
package io.ssyncd.node.warning;

import org.jspecify.annotations.NullMarked;
