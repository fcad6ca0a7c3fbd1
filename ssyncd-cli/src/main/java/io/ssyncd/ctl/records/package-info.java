/**
 * Contains the commands that list, search, watch, write, import and delete records. Start with
 * {@link ShowCommand}.
 */
@NullMarked
package io.ssyncd.ctl.records;

import org.jspecify.annotations.NullMarked;
