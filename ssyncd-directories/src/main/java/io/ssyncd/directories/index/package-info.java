/** The SQLite index of a shared directory. Start with {@link DirectoryIndex}. */
@NullMarked
package io.ssyncd.directories.index;

import org.jspecify.annotations.NullMarked;
