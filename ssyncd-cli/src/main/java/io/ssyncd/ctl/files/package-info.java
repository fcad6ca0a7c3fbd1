/**
 * Contains the {@code ssyncdctl files} commands, which manage file sets. Start with {@link
 * FilesCommand}.
 */
@NullMarked
package io.ssyncd.ctl.files;

import org.jspecify.annotations.NullMarked;
