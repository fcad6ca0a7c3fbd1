/**
 * Parses the arguments that several commands share, such as record kinds, filters and durations.
 * Start with {@link RecordKindAndFarmArguments}.
 */
@NullMarked
package io.ssyncd.ctl.args;

import org.jspecify.annotations.NullMarked;
