package io.ssyncd.table;

import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.MalformedEntryException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.RecordCodec;
import io.ssyncd.log.StateMachine;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Interner;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.SortedMap;
import java.util.UUID;

/**
 * Reads a snapshot that {@link SnapshotWriter} wrote. Any corruption causes an {@link IOException}
 * that gives the problem and its offset. Memory is allocated only for records that were actually
 * read.
 */
final class SnapshotReader {
  private final SnapshotInput from;
  private final Interner interner;
  private final TableState state;

  private SnapshotReader(
      InputStream from, Interner interner, SortedMap<Integer, StateMachine> services) {
    this.state = new TableState(services);
    this.from = new SnapshotInput(from);
    this.interner = interner;
  }

  /**
   * Reads the replicated state. The additional state machines load their data immediately, even if
   * a later part of the snapshot is corrupt. That is safe because the member then stops.
   */
  static TableState read(
      InputStream source, Interner interner, SortedMap<Integer, StateMachine> services)
      throws IOException {
    SnapshotReader reader = new SnapshotReader(source, interner, services);
    try {
      return reader.read();
    } catch (IllegalArgumentException e) {
      // The constructors and factories of scopes, feeds, kinds and outcomes throw this exception
      // for invalid values.
      throw reader.from.unusable(String.valueOf(e.getMessage()), e);
    }
  }

  private TableState read() throws IOException {
    if (from.i64("magic number") != SnapshotFormat.MAGIC) {
      throw from.unusable("the data is not a snapshot of ssyncd's replicated state");
    }
    int version = from.u16("version");
    if (version < 1 || version > SnapshotFormat.VERSION_WITH_FORMS) {
      throw from.unusable(
          "the snapshot has format version "
              + version
              + ", but this release reads versions up to "
              + SnapshotFormat.VERSION_WITH_FORMS);
    }
    boolean forms = version == SnapshotFormat.VERSION_WITH_FORMS;
    if (forms) {
      forms();
    }
    state.appliedIndex = from.i64("applied index");
    state.epoch = from.i64("epoch");
    state.sequence = from.i64("sequence");
    if (flag("whether a member is currently replicating its local session changes")) {
      state.ingester = interner.name(from.name("ingester"));
    }
    feeds("started feeds", state.started);
    feeds("stopped feeds", state.stopped);
    requests();
    marks();
    if (version > 1) {
      restoring();
    }
    scopes(state.scopes);
    if (forms) {
      services();
    }
    digest();
    from.end();
    return state;
  }

  /**
   * Reads the codes of the record kinds and state machines that the snapshot uses. Rejects unknown
   * codes, which a newer release may have written.
   */
  private void forms() throws IOException {
    int count = from.u8("number of forms");
    for (int i = 0; i < count; i++) {
      int form = from.u8("form");
      if (form < EntryCodec.FIRST_SERVICE ? !Kind.isCode(form) : !isServed(form)) {
        throw from.unusable(
            "this member must be upgraded, because the snapshot comes from a newer release and"
                + " contains the unknown "
                + (form < EntryCodec.FIRST_SERVICE ? "record kind " : "state machine ")
                + form);
      }
      state.forms.add(form);
    }
  }

  private boolean isServed(int form) {
    return state.services.containsKey(form);
  }

  private void services() throws IOException {
    int count = from.u8("number of state machines");
    for (int i = 0; i < count; i++) {
      int form = from.u8("state machine");
      if (!state.forms.contains(form) || !isServed(form)) {
        throw from.unusable("state machine " + form + " is not declared in the snapshot's header");
      }
      ChunkedInput its = new ChunkedInput(from, "saved data of state machine " + form);
      state.service(form).readSnapshot(its);
      if (its.read() >= 0) {
        throw from.unusable("state machine " + form + " did not read all of its saved state");
      }
    }
  }

  private boolean flag(String what) throws IOException {
    int flag = from.u8(what);
    if (flag > 1) {
      throw from.unusable("the flag \"" + what + "\" must be 0 or 1, but is " + flag);
    }
    return flag == 1;
  }

  private void feeds(String what, Collection<Feed> feeds) throws IOException {
    int count = from.count("number of " + what);
    for (int i = 0; i < count; i++) {
      Kind kind = Kind.ofCode(from.u8(what));
      if (!feeds.add(new Feed(kind, from.name(what)))) {
        throw from.unusable("the list of " + what + " contains a duplicate");
      }
    }
  }

  private void requests() throws IOException {
    int count = bounded("number of requests", RequestMemory.MAX_REQUESTS);
    for (int i = 0; i < count; i++) {
      UUID request = from.uuid("request");
      long index = from.i64("index of a request");
      Outcome outcome = Outcome.ofCode(from.u8("outcome of a request"));
      if (state.requests.find(request) != null) {
        throw from.unusable("request " + request + " appears twice");
      }
      state.requests.remember(request, new RequestMemory.Remembered(index, outcome));
    }
  }

  private void marks() throws IOException {
    int count = bounded("number of marks", TableState.MAX_MARKS);
    for (int i = 0; i < count; i++) {
      UUID request = from.uuid("mark");
      long index = from.i64("index of a mark");
      String digest = TableDigest.text(from.i64("digest of a mark"));
      state.marks.addLast(new TableMark(request, index, digest));
    }
  }

  private int bounded(String what, int most) throws IOException {
    int count = from.count(what);
    if (count > most) {
      throw from.unusable("the field \"" + what + "\" is " + count + ", but the limit is " + most);
    }
    return count;
  }

  private void restoring() throws IOException {
    if (flag("whether a backup is being restored")) {
      UUID request = from.uuid("restore");
      Restoring restoring = new Restoring(request, from.i64("time of a restore"));
      restoring.parts = from.count("parts of a restore");
      scopes(restoring.scopes);
      state.restoring = restoring;
    }
  }

  private void scopes(Scopes to) throws IOException {
    int count = from.count("number of scopes");
    for (int i = 0; i < count; i++) {
      Kind kind = Kind.ofCode(from.u8("kind of a scope"));
      Scope scope = new Scope(kind, interner.name(from.name("name of a scope")));
      if (to.of(scope) != null) {
        throw from.unusable(scope + " appears twice");
      }
      records(scope, to);
    }
  }

  private void records(Scope scope, Scopes to) throws IOException {
    int count = from.count("number of records of " + scope);
    if (count == 0) {
      throw from.unusable(
          scope + " is listed in the snapshot with zero records, which is not allowed");
    }
    ScopeTable table = to.open(scope);
    for (int i = 0; i < count; i++) {
      int length = from.u16("length of a record of " + scope);
      byte[] bytes = from.bytes(length, "record of " + scope);
      try {
        var unused = RecordCodec.read(scope, bytes, 0, length, null);
      } catch (MalformedEntryException e) {
        throw from.unusable("record " + i + " of " + scope + ": " + e.getMessage(), e);
      }
      table.put(bytes, length);
      if (table.size() != i + 1) {
        throw from.unusable("record " + i + " of " + scope + " has a duplicate key");
      }
    }
  }

  private void digest() throws IOException {
    long written = from.i64("digest");
    long computed = state.digest();
    if (written != computed) {
      throw from.unusable(
          "the computed digest is "
              + TableDigest.text(computed)
              + ", but the stored digest is "
              + TableDigest.text(written));
    }
  }
}
