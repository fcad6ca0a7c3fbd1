package io.ssyncd.table.state;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/** Stands in for file sets, datasets and maps, which must see only committed entries. */
final class OmittedService implements StateMachine {
  @Override
  public Outcome apply(long index, byte[] entry) {
    return Outcome.APPLIED;
  }

  @Override
  public void writeSnapshot(OutputStream to) {
    throw new UnsupportedOperationException("The temporary copy is never saved.");
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    from.transferTo(OutputStream.nullOutputStream());
  }
}
