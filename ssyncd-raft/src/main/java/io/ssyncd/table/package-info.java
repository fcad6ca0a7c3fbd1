/** Read access to the replicated records. Start with {@link TableView}. */
@NullMarked
package io.ssyncd.table;

import org.jspecify.annotations.NullMarked;
