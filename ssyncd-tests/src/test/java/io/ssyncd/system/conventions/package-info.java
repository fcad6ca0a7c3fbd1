/**
 * Checks of the project's conventions: package dependencies, coding rules, API compatibility and
 * references in the docs. Start with {@link ArchitectureRulesTest}.
 */
@NullMarked
package io.ssyncd.system.conventions;

import org.jspecify.annotations.NullMarked;
