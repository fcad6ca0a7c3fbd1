package io.ssyncd.log;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Interner;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Decodes one log entry from the binary format that {@link EntryCodec} documents. */
final class EntryDecoder {
  /**
   * The minimum encoded size of a scope or mutation, used to check a declared count against the
   * remaining bytes.
   */
  private static final int LEAST_BYTES = 3;

  private final ByteReader from;
  private final Interner interner;
  private Set<Integer> forms = Set.of();

  EntryDecoder(byte[] entry, Interner interner) {
    this.from = new ByteReader(entry, 0, entry.length);
    this.interner = interner;
  }

  Entry decode() throws MalformedEntryException {
    try {
      Entry entry = read();
      from.end();
      return entry;
    } catch (IllegalArgumentException refusal) {
      // The value classes validate their arguments in their constructors. Report a rejected value
      // as a malformed entry.
      throw new MalformedEntryException(from.offset(), refusal);
    }
  }

  private Entry read() throws MalformedEntryException {
    int version = from.u8("version");
    if (version == 0) {
      throw from.malformed("the log entry has the invalid format version 0");
    }
    if (version > EntryCodec.VERSION_WITH_FORMS) {
      throw new UnsupportedEntryException("the log entry has format version " + version);
    }
    if (version == EntryCodec.VERSION_WITH_FORMS) {
      forms = forms();
    }
    int type = from.u8("type");
    switch (type) {
      case EntryCodec.OPEN:
        return new Entry.Open(member(), from.uuid("request"));
      case EntryCodec.BATCH:
        return batch();
      case EntryCodec.COMMAND:
        return new Entry.Command(from.uuid("request"), operation());
      case EntryCodec.MARK:
        return new Entry.Mark(from.uuid("request"));
      case EntryCodec.RESTORE:
        return new Entry.Restore(from.uuid("request"), restoreStep());
      case EntryCodec.PURGE:
        return purge();
      case EntryCodec.SERVICE:
        return service();
      default:
        throw new UnsupportedEntryException("the log entry has the unknown type " + type);
    }
  }

  /**
   * Reads the format extensions listed in the entry's header. An unknown record kind throws {@link
   * UnsupportedEntryException}, because the entry must not be skipped.
   */
  private Set<Integer> forms() throws MalformedEntryException {
    int count = from.u8("number of forms");
    Set<Integer> all = new HashSet<>();
    for (int i = 0; i < count; i++) {
      int form = from.u8("form");
      if (form < EntryCodec.FIRST_SERVICE && !Kind.isCode(form)) {
        throw new UnsupportedEntryException(
            "the log entry contains the unknown record kind " + form);
      }
      all.add(form);
    }
    return all;
  }

  private Entry service() throws MalformedEntryException {
    if (forms.size() != 1) {
      throw from.malformed(
          "the log entry names " + forms.size() + " state machines instead of one");
    }
    return new Entry.Service(forms.iterator().next(), from.bytes(from.left(), "content"));
  }

  /**
   * Reads a record kind, which must be supported by all releases or be declared in the entry's
   * header.
   */
  private Kind kind() throws MalformedEntryException {
    Kind kind = Kind.ofCode(from.u8("kind"));
    if (!kind.isReadByAll() && !forms.contains(kind.code())) {
      throw from.malformed(
          "record kind " + kind.code() + " is not declared in the log entry's header");
    }
    return kind;
  }

  private String member() throws MalformedEntryException {
    String name =
        interner.name(from.text("name of the member whose session changes are replicated"));
    if (name.isEmpty()) {
      throw from.malformed(
          "the log entry must name the member whose session changes are replicated, but the name is"
              + " empty");
    }
    return name;
  }

  private Entry batch() throws MalformedEntryException {
    String ingester = member();
    long epoch = from.i64("epoch");
    long sequence = from.i64("sequence");
    return new Entry.Batch(ingester, epoch, sequence, mutations());
  }

  private Entry purge() throws MalformedEntryException {
    int last = from.u8("flag that marks the last log entry of a purge");
    List<Mutation> deletes = mutations();
    if (last > 1 || !deletes.stream().allMatch(Mutation.Delete.class::isInstance)) {
      throw from.malformed(
          "a log entry that purges records may contain only deletions and padding");
    }
    long padding = from.u32("length of the padding");
    if (padding > from.left()) {
      throw from.malformed(
          "the log entry declares "
              + padding
              + " bytes of padding, but "
              + from.left()
              + " bytes remain");
    }
    from.zeros((int) padding, "padding");
    return new Entry.Purge(deletes, (int) padding, last == 1);
  }

  private Entry.RestoreStep restoreStep() throws MalformedEntryException {
    int what = from.u8("step");
    switch (what) {
      case EntryCodec.RESTORE_BEGIN:
        return new Entry.RestoreStep.Begin(from.i64("time at which the backup was saved"));
      case EntryCodec.RESTORE_PART:
        int number = positive("part number within the backup restore");
        List<Mutation> records = mutations();
        if (!records.stream().allMatch(Mutation.Put.class::isInstance)) {
          throw from.malformed(
              "a log entry that restores part of a backup may only insert records");
        }
        return new Entry.RestoreStep.Part(number, records);
      case EntryCodec.RESTORE_END:
        int parts = (int) from.u32("number of parts");
        return new Entry.RestoreStep.End(
            parts, from.i64("number of records"), from.i64("digest of the records"));
      case EntryCodec.RESTORE_ABANDON:
        return new Entry.RestoreStep.Abandon();
      default:
        throw from.malformed("the backup restore step code " + what + " is unknown");
    }
  }

  private int positive(String what) throws MalformedEntryException {
    long number = from.u32(what);
    if (number < 1 || number > Integer.MAX_VALUE) {
      throw from.malformed(what + " is " + number);
    }
    return (int) number;
  }

  private List<Mutation> mutations() throws MalformedEntryException {
    Scope[] scopes = new Scope[bounded("scopes", EntryCodec.MAX_SCOPES)];
    Mutation[] mutations = new Mutation[bounded("mutations", EntryCodec.MAX_MUTATIONS)];
    for (int i = 0; i < scopes.length; i++) {
      Kind kind = kind();
      scopes[i] = new Scope(kind, interner.name(from.text("name of the farm, table or map")));
    }
    for (int i = 0; i < mutations.length; i++) {
      mutations[i] = mutation(scopes);
    }
    return List.of(mutations);
  }

  private int bounded(String what, int most) throws MalformedEntryException {
    int count = from.u16("number of " + what);
    if (count > most || count * LEAST_BYTES > from.left()) {
      throw from.malformed(
          "the batch declares "
              + count
              + " "
              + what
              + ", but only "
              + from.left()
              + " bytes remain");
    }
    return count;
  }

  private Mutation mutation(Scope[] scopes) throws MalformedEntryException {
    int what = from.u8("mutation");
    int position = from.u16("index of the mutation's farm, table or map");
    if (position >= scopes.length) {
      throw from.malformed(
          "a mutation refers to farm, table or map number "
              + position
              + ", but the batch lists only "
              + scopes.length
              + " of them");
    }
    Scope scope = scopes[position];
    switch (what) {
      case EntryCodec.PUT:
        return new Mutation.Put(RecordCodec.read(scope, from, interner));
      case EntryCodec.DELETE:
        return new Mutation.Delete(RecordCodec.readKey(scope, from));
      case EntryCodec.CLEAR_SCOPE:
        return new Mutation.ClearScope(scope);
      default:
        throw from.malformed("the mutation code " + what + " is unknown");
    }
  }

  private Entry.Operation operation() throws MalformedEntryException {
    int what = from.u8("operation");
    Kind kind = kind();
    switch (what) {
      case EntryCodec.START_FEED:
        return new Entry.Operation.StartFeed(new Feed(kind, name("feed")));
      case EntryCodec.STOP_FEED:
        return new Entry.Operation.StopFeed(new Feed(kind, name("feed")));
      case EntryCodec.CLEAR:
        return new Entry.Operation.Clear(kind, scopeIfAny(kind));
      default:
        throw from.malformed("the operation code " + what + " is unknown");
    }
  }

  private @Nullable Scope scopeIfAny(Kind kind) throws MalformedEntryException {
    int present = from.u8("flag that says whether a farm, table or map is named");
    if (present > 1) {
      throw from.malformed(
          "the flag that says whether a farm, table or map is named must be 0 or 1, but is "
              + present);
    }
    return present == 1 ? new Scope(kind, name("scope")) : null;
  }

  private String name(String of) throws MalformedEntryException {
    return interner.name(from.text("name of the " + of));
  }
}
