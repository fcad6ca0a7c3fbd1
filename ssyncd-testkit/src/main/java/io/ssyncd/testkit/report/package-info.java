/** The summary that {@code ./run-tests} prints at the end of a run. */
@NullMarked
package io.ssyncd.testkit.report;

import org.jspecify.annotations.NullMarked;
