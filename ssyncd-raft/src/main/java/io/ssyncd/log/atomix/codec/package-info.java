/**
 * Encodes and decodes Raft messages and ssyncd's own requests between members. Released members
 * read these bytes, so the formats must not change. Start with {@link WireFormat}.
 */
@NullMarked
package io.ssyncd.log.atomix.codec;

import org.jspecify.annotations.NullMarked;
