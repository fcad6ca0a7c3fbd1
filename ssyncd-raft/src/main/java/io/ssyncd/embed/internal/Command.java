package io.ssyncd.embed.internal;

import java.nio.ByteBuffer;

/** One request in a {@link MapBatch}. Its encoding begins with a type code of one byte. */
public sealed interface Command permits MapCommand, TransactionCommand, LeaseCommand {
  int encodedSize();

  void writeTo(ByteBuffer to);

  /** Returns whether release 1.1.0 cannot read this command; see {@link FormatGate}. */
  default boolean needsFormat2() {
    return !(this instanceof MapCommand);
  }
}
