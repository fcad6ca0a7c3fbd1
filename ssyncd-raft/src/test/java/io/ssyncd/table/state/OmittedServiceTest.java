package io.ssyncd.table.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class OmittedServiceTest {
  private static final int CODE = EntryCodec.FIRST_SERVICE;

  private static final class ServiceWithDigest implements StateMachine {
    @Override
    public Outcome apply(long index, byte[] entry) {
      return Outcome.APPLIED;
    }

    @Override
    public long stateDigest() {
      return 42;
    }

    @Override
    public void writeSnapshot(OutputStream to) throws IOException {
      to.write(42);
    }

    @Override
    public void readSnapshot(InputStream from) throws IOException {
      assertThat(from.read()).isEqualTo(42);
    }
  }

  @Test
  void readsSnapshotWithServiceDataAndStillDetectsCorruption() throws IOException {
    SessionTable original = new SessionTable(Map.of(CODE, new ServiceWithDigest()));
    original.apply(7, EntryCodec.encode(new Entry.Service(CODE, Bytes.of((byte) 1))));
    ByteArrayOutputStream saved = new ByteArrayOutputStream();
    original.writeSnapshot(saved);
    byte[] snapshot = saved.toByteArray();

    assertThat(read(snapshot).appliedIndex()).isEqualTo(7);

    for (int i = 0; i < snapshot.length; i++) {
      byte[] damaged = snapshot.clone();
      damaged[i] ^= 1;
      assertThatThrownBy(() -> read(damaged)).isInstanceOf(IOException.class);
    }
  }

  private static SessionTable read(byte[] snapshot) throws IOException {
    SessionTable copy = SessionTable.omittingServices(Set.of(CODE));
    copy.readSnapshot(new ByteArrayInputStream(snapshot));
    return copy;
  }
}
