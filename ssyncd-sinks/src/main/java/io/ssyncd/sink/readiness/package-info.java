/** Runs the checks behind an endpoint's readiness. Not part of the public API. */
@NullMarked
package io.ssyncd.sink.readiness;

import org.jspecify.annotations.NullMarked;
