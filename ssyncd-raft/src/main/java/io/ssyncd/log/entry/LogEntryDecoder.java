package io.ssyncd.log.entry;

import io.ssyncd.log.UnsupportedEntryException;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.internal.Interner;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Decodes one log entry from the binary format that {@link EntryCodec} documents. */
final class LogEntryDecoder {
  /**
   * The minimum encoded size of a list element in a batch. An element is a mutation, or the name of
   * a farm, table or map. The decoder uses this size to reject a list length that cannot fit into
   * the remaining bytes.
   */
  private static final int MIN_ELEMENT_BYTES = 3;

  private final FieldReader reader;
  private final Interner interner;
  private Set<Integer> forms = Set.of();

  LogEntryDecoder(byte[] entry, Interner interner) {
    this.reader = new FieldReader("the log entry", entry);
    this.interner = interner;
  }

  Entry decode() throws MalformedEntryException {
    try {
      Entry entry = readEntry();
      reader.requireNoTrailingBytes();
      return entry;
    } catch (IllegalArgumentException cause) {
      throw new MalformedEntryException(reader.offset(), cause);
    }
  }

  private Entry readEntry() {
    int version = reader.readU8();
    if (version == 0) {
      throw new IllegalArgumentException("the log entry has the invalid format version 0");
    }
    if (version > EntryCodec.VERSION_WITH_FORMS) {
      throw new UnsupportedEntryException("the log entry has format version " + version);
    }
    if (version == EntryCodec.VERSION_WITH_FORMS) {
      forms = readRequiredFormatExtensions();
    }
    int type = reader.readU8();
    return switch (type) {
      case EntryCodec.OPEN -> new Entry.Open(readMemberName(), reader.readUuid());
      case EntryCodec.BATCH -> readBatch();
      case EntryCodec.COMMAND -> new Entry.Command(reader.readUuid(), readOperation());
      case EntryCodec.MARK -> new Entry.Mark(reader.readUuid());
      case EntryCodec.RESTORE -> new Entry.Restore(reader.readUuid(), readRestoreStep());
      case EntryCodec.PURGE -> readPurge();
      case EntryCodec.SERVICE -> readPluginStateMachineEntry();
      case EntryCodec.NEW_TIME_LINE -> new Entry.NewTimeLine(reader.readI64());
      case EntryCodec.FORGET -> new Entry.Forget(reader.readI64());
      default -> throw new UnsupportedEntryException("the log entry has the unknown type " + type);
    };
  }

  /**
   * Reads the list of format extensions (forms) from the log entry's header. A member must support
   * all of them to apply the entry.
   *
   * @throws UnsupportedEntryException if the list names an unknown record kind. The caller must not
   *     skip the entry, because this member would then diverge from the others
   */
  private Set<Integer> readRequiredFormatExtensions() {
    int count = reader.readU8();
    Set<Integer> all = new HashSet<>();
    for (int i = 0; i < count; i++) {
      int form = reader.readU8();
      if (form < EntryCodec.FIRST_SERVICE
          && !Kind.isCode(form)
          && !ProtocolLevel.FORMS.contains(form)) {
        throw new UnsupportedEntryException(
            "the log entry contains the unknown record kind " + form);
      }
      all.add(form);
    }
    return all;
  }

  private Entry readPluginStateMachineEntry() {
    if (forms.size() != 1) {
      throw new IllegalArgumentException(
          "the log entry names " + forms.size() + " state machines instead of one");
    }
    return new Entry.Service(forms.iterator().next(), reader.read(reader.remaining(), Bytes::of));
  }

  /**
   * Reads a record kind, such as Pound session or xt_recent entry. Every other kind must be
   * declared in the log entry's header, so that a member that does not know it halts. An entry that
   * lacks this declaration is rejected as malformed.
   */
  private Kind readKind() {
    Kind kind = Kind.ofCode(reader.readU8());
    if (!kind.hasOwnEncoding() && !forms.contains(kind.code())) {
      throw new IllegalArgumentException(
          "record kind " + kind.code() + " is not declared in the log entry's header");
    }
    return kind;
  }

  private String readMemberName() {
    String name = readName();
    if (name.isEmpty()) {
      throw new IllegalArgumentException(
          "the log entry must name the member whose session changes are replicated, but the name is"
              + " empty");
    }
    return name;
  }

  private long readTime() {
    return forms.contains(EntryCodec.CLUSTER_TIME) ? reader.readI64() : 0;
  }

  private Entry readBatch() {
    long timeMs = readTime();
    long basis = forms.contains(EntryCodec.CLUSTER_TIME) ? reader.readI64() : Entry.Batch.NO_BASIS;
    String ingester = readMemberName();
    long epoch = reader.readI64();
    long sequence = reader.readI64();
    return new Entry.Batch(ingester, epoch, sequence, readMutations(), timeMs, basis);
  }

  private Entry readPurge() {
    long timeMs = readTime();
    int last = reader.readU8();
    List<Mutation> deletes = readMutations();
    if (last > 1 || !deletes.stream().allMatch(Mutation.Delete.class::isInstance)) {
      throw new IllegalArgumentException(
          "a log entry that purges records may contain only deletions and padding");
    }
    int padding = reader.readI32();
    if (!Arrays.equals(reader.readBytes(padding), new byte[padding])) {
      throw new IllegalArgumentException("the padding must be zero");
    }
    return new Entry.Purge(deletes, last == 1, timeMs);
  }

  private Entry.RestoreStep readRestoreStep() {
    int what = reader.readU8();
    return switch (what) {
      case EntryCodec.RESTORE_BEGIN -> new Entry.RestoreStep.Begin(reader.readI64());
      case EntryCodec.RESTORE_PART -> readRestorePart();
      case EntryCodec.RESTORE_END ->
          new Entry.RestoreStep.End(
              (int) reader.readU32(),
              reader.readI64(),
              reader.readI64(),
              forms.stream()
                  .filter(Kind::isCode)
                  .map(Kind::ofCode)
                  .filter(Kind::isOverride)
                  .collect(Collectors.toSet()));
      case EntryCodec.RESTORE_ABANDON -> new Entry.RestoreStep.Abandon();
      default ->
          throw new IllegalArgumentException(
              "the backup restore step code " + what + " is unknown");
    };
  }

  private Entry.RestoreStep readRestorePart() {
    long number = reader.readU32();
    if (number < 1 || number > Integer.MAX_VALUE) {
      throw new IllegalArgumentException("part number within the backup restore is " + number);
    }
    List<Mutation> records = readMutations();
    if (!records.stream().allMatch(Mutation.Put.class::isInstance)) {
      throw new IllegalArgumentException(
          "a log entry that restores part of a backup may only insert records");
    }
    return new Entry.RestoreStep.Part((int) number, records);
  }

  private List<Mutation> readMutations() {
    Scope[] scopes = new Scope[readBoundedCount("scopes", EntryCodec.MAX_SCOPES)];
    Mutation[] mutations = new Mutation[readBoundedCount("mutations", EntryCodec.MAX_MUTATIONS)];
    for (int i = 0; i < scopes.length; i++) {
      Kind kind = readKind();
      scopes[i] = new Scope(kind, readName());
    }
    for (int i = 0; i < mutations.length; i++) {
      mutations[i] = readMutation(scopes);
    }
    return List.of(mutations);
  }

  private int readBoundedCount(String itemDescription, int maxCount) {
    int count = reader.readU16();
    if (count > maxCount || count * MIN_ELEMENT_BYTES > reader.remaining()) {
      throw new IllegalArgumentException(
          "the batch declares "
              + count
              + " "
              + itemDescription
              + ", but only "
              + reader.remaining()
              + " bytes remain");
    }
    return count;
  }

  private Mutation readMutation(Scope[] scopes) {
    int what = reader.readU8();
    int position = reader.readU16();
    if (position >= scopes.length) {
      throw new IllegalArgumentException(
          "a mutation refers to farm, table or map number "
              + position
              + ", but the batch lists only "
              + scopes.length
              + " of them");
    }
    Scope scope = scopes[position];
    return switch (what) {
      case EntryCodec.PUT -> new Mutation.Put(RecordCodec.read(scope, reader, interner));
      case EntryCodec.DELETE -> new Mutation.Delete(RecordCodec.readKey(scope, reader));
      case EntryCodec.EVICT -> {
        if (!forms.contains(EntryCodec.EVICTIONS)) {
          throw new IllegalArgumentException(
              "evictions are not declared in the log entry's header");
        }
        yield new Mutation.Delete(RecordCodec.readKey(scope, reader), /* evicted= */ true);
      }
      case EntryCodec.CLEAR_SCOPE -> new Mutation.ClearScope(scope);
      default -> throw new IllegalArgumentException("the mutation code " + what + " is unknown");
    };
  }

  private Entry.Operation readOperation() {
    int what = reader.readU8();
    Kind kind = readKind();
    return switch (what) {
      case EntryCodec.START_FEED -> new Entry.Operation.StartFeed(new Feed(kind, readName()));
      case EntryCodec.STOP_FEED -> new Entry.Operation.StopFeed(new Feed(kind, readName()));
      case EntryCodec.CLEAR -> new Entry.Operation.Clear(kind, readOptionalScope(kind));
      default -> throw new IllegalArgumentException("the operation code " + what + " is unknown");
    };
  }

  private @Nullable Scope readOptionalScope(Kind kind) {
    int present = reader.readU8();
    if (present > 1) {
      throw new IllegalArgumentException(
          "the flag that says whether a farm, table or map is named must be 0 or 1, but is "
              + present);
    }
    return present == 1 ? new Scope(kind, readName()) : null;
  }

  private String readName() {
    return interner.name(reader.readName());
  }
}
