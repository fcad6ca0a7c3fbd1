/**
 * A sample plug-in that adds a record kind without any change to ssyncd. It replicates text files:
 * each file is a scope, and each line is a record with a key and a value. Start with {@link
 * NewKindTest}.
 */
@NullMarked
package io.ssyncd.system.kind;

import org.jspecify.annotations.NullMarked;
