/**
 * The rules that decide which version of a path wins. The package has no clock, thread or I/O, so
 * that a seeded simulation can drive it. Start with {@link MergeRules}.
 */
@NullMarked
package io.ssyncd.directories.merge;

import org.jspecify.annotations.NullMarked;
