/**
 * Contains the {@code ssyncdctl data} commands, which manage datasets. Start with {@link
 * DataCommand}.
 */
@NullMarked
package io.ssyncd.ctl.data;

import org.jspecify.annotations.NullMarked;
