/**
 * The catalogue of warnings, and the rules for showing them. All modules of ssyncd use it.
 * Internal: no API for programs.
 */
@NullMarked
package io.ssyncd.node.warning;

import org.jspecify.annotations.NullMarked;
