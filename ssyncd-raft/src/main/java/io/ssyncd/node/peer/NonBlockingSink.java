package io.ssyncd.node.peer;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.WriteOrder;
import java.util.List;
import java.util.Optional;

/** A sink that can write a few changes on the thread that applies log entries. */
public interface NonBlockingSink extends SessionSink {
  /**
   * Performs a standby sync write if that needs neither waiting nor much work. May run at the same
   * time as {@link #write}.
   *
   * <p>The destination has not confirmed the changes when this method returns. If it never does,
   * the sink must report that through its readiness, and request a write of all records.
   *
   * @return the reports, or empty if the changes stay pending. The caller must then call {@link
   *     #write}, which reports any failure.
   */
  Optional<List<ScopeReport>> tryWrite(WriteOrder order);
}
