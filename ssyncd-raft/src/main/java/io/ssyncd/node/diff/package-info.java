/** The result of comparing the replicated state of two members. */
@NullMarked
package io.ssyncd.node.diff;

import org.jspecify.annotations.NullMarked;
