/** The {@code ssyncdctl directories} commands, which inspect and manage shared directories. */
@NullMarked
package io.ssyncd.ctl.directories;

import org.jspecify.annotations.NullMarked;
