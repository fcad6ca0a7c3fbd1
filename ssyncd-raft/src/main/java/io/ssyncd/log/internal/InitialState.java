package io.ssyncd.log.internal;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.StateMachine;
import java.io.IOException;
import java.io.OutputStream;

/** A verified backup from which a new cluster starts; see {@link ReplicatedLog#restoreFrom}. */
public interface InitialState {
  /** Returns a hash of the content, never 0. The founding members must have the same one. */
  long fingerprint();

  /** Returns the last log index that the state covers, at least 1. The log continues after it. */
  long index();

  /** Writes the state in the format of {@link StateMachine#readSnapshot}. Called at most once. */
  void writeSnapshot(OutputStream to) throws IOException;
}
