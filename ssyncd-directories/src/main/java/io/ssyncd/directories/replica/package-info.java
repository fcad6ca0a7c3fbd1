/**
 * Keeps one shared directory equal to its copies on other members. Start with {@link
 * SharedDirectory}.
 */
@NullMarked
package io.ssyncd.directories.replica;

import org.jspecify.annotations.NullMarked;
