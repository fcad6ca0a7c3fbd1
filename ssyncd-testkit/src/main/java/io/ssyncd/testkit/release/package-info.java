/**
 * Compatibility with earlier releases: the rolling upgrade drill, and the recorder of the data that
 * a release stores. Both drive real daemons through their documented interfaces only.
 */
@NullMarked
package io.ssyncd.testkit.release;

import org.jspecify.annotations.NullMarked;
