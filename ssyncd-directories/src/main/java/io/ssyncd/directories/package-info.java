/**
 * The settings, status and operator API of shared directories: large trees that every member can
 * write. Nothing in this module enters the Raft log. Start with {@link Directories}.
 */
@NullMarked
package io.ssyncd.directories;

import org.jspecify.annotations.NullMarked;
