/**
 * Produces the test summary that {@code ./run-tests} prints at the end of a run. Start with {@link
 * TestSummary}.
 */
@NullMarked
package io.ssyncd.testkit.report;

import org.jspecify.annotations.NullMarked;
