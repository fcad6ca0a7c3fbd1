/**
 * Reads the configuration file's section for each type of replicated record, such as {@code http}
 * or {@code nft}. Start with {@link KindSettings}.
 */
@NullMarked
package io.ssyncd.source;

import org.jspecify.annotations.NullMarked;
