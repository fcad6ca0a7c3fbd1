/**
 * Checks of the project's conventions: package dependencies, coding rules, API compatibility and
 * references in the docs. Start with {@link HouseRulesTest}.
 */
@NullMarked
package io.ssyncd.system.house;

import org.jspecify.annotations.NullMarked;
