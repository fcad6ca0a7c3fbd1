package io.ssyncd.table.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RandomRecords;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.packed.UsedTimes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class TableModelTest {
  /** The number of mutations that always fit into one log entry, even at their maximum size. */
  private static final int MUTATIONS_PER_BATCH = 3;

  private final RandomRecords generator = RandomRecords.withRepeatingKeys(60);
  private final Map<SessionKey, SessionRecord> model = new HashMap<>();
  private final SessionTableFixture fixture = SessionTableFixture.withOpenEpoch();

  @Test
  void replicatedStateMatchesHashMapModelAfterRandomMutations() throws Exception {
    for (int step = 0; step < 2_000; step++) {
      List<Mutation> mutations = new ArrayList<>();
      for (int i = generator.nextInt(20); i > 0; i--) {
        Mutation mutation = generator.mutation();
        mutations.add(mutation);
        applyToModel(mutation);
      }
      for (int at = 0; at < mutations.size(); at += MUTATIONS_PER_BATCH) {
        List<Mutation> batch =
            mutations.subList(at, Math.min(mutations.size(), at + MUTATIONS_PER_BATCH));
        assertThat(fixture.apply(batch)).isEqualTo(Outcome.APPLIED);
      }
      if (step % 100 == 0) {
        assertMatchesModel();
      }
      if (generator.nextInt(200) == 0) {
        roundTripThroughSnapshot();
      }
    }
    assertMatchesModel();
  }

  private void applyToModel(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      model.put(put.session().key(), put.session());
    } else if (mutation instanceof Mutation.Delete delete) {
      model.remove(delete.key());
    } else {
      model.keySet().removeIf(key -> key.scope().equals(mutation.scope()));
    }
  }

  private void assertMatchesModel() {
    SortedMap<Scope, Integer> counts = new TreeMap<>();
    model.keySet().forEach(key -> counts.merge(key.scope(), 1, Integer::sum));
    assertThat(fixture.table.counts()).as("%s", generator).isEqualTo(counts);
    for (Kind kind : Kind.values()) {
      int count = (int) model.keySet().stream().filter(k -> k.scope().kind() == kind).count();
      assertThat(fixture.table.count(kind)).as("%s", generator).isEqualTo(count);
    }
    for (Scope scope : generator.scopes()) {
      List<SessionRecord> records = new ArrayList<>(model.values());
      records.removeIf(record -> !record.key().scope().equals(scope));
      assertThat(fixture.table.records(scope))
          .as("%s", generator)
          .containsExactlyInAnyOrderElementsOf(records);
      List<SessionRecord> stored = fixture.table.records(scope);
      assertThat(UsedTimes.of(stored))
          .as("%s", generator)
          .isEqualTo(stored.stream().mapToLong(SessionRecord::usedMs).toArray());
      assertThat(fixture.table.digest(scope)).as("%s", generator).isEqualTo(digest(scope, records));
    }
    model.forEach((key, record) -> assertThat(fixture.table.get(key)).isEqualTo(record));
    for (int i = 0; i < 50; i++) {
      SessionKey key = generator.key(generator.scope());
      assertThat(fixture.table.get(key)).as("%s", generator).isEqualTo(model.get(key));
    }
  }

  private String digest(Scope scope, List<SessionRecord> records) {
    Collections.shuffle(records, new Random(generator.nextLong()));
    ScopeRecordStore fresh =
        new ScopeRecordStore(scope, ByteBuffer.allocate(RecordCodec.MAX_RECORD_BYTES));
    records.forEach(fresh::put);
    return TableDigest.toHex(fresh.sumOfRecordHashes());
  }

  private void roundTripThroughSnapshot() throws Exception {
    String digest = fixture.table.digest();
    fixture.table = SessionTableFixture.fromSnapshot(fixture.snapshot());
    assertThat(fixture.table.digest()).as("%s", generator).isEqualTo(digest);
  }
}
