package io.ssyncd.node;

import io.ssyncd.session.Scope;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * The result of writing the records of one farm, table or map to the proxy or the kernel.
 *
 * @param scope the farm, table or map
 * @param applied the number of records that were written, and verified by reading them back
 * @param unchanged the number of records that were already present
 * @param removed the number of local records that were deleted because the replicated state does
 *     not contain them
 * @param mismatched the number of records that were written, but were missing or different when
 *     read back
 * @param extra the number of local records that were left in place although the replicated state
 *     does not contain them
 * @param reasons the number of records that were not written, per reason
 * @param examples at most {@value #MAX_EXAMPLES} distinct refused or mismatched records per reason,
 *     without session keys
 * @param planned in a dry run, at most {@value #MAX_EXAMPLES} examples per planned action, without
 *     session keys; otherwise empty
 * @param notes descriptions of data that the destination cannot store
 */
public record ScopeReport(
    Scope scope,
    long applied,
    long unchanged,
    long removed,
    long mismatched,
    long extra,
    Map<Reason, Long> reasons,
    List<String> examples,
    List<String> planned,
    List<String> notes) {
  /** The maximum number of examples per refusal reason, per planned action, and for mismatches. */
  public static final int MAX_EXAMPLES = 20;

  public ScopeReport {
    reasons =
        reasons.isEmpty()
            ? Collections.emptyMap()
            : Collections.unmodifiableMap(new EnumMap<>(reasons));
    examples = List.copyOf(examples);
    planned = List.copyOf(planned);
    notes = List.copyOf(notes);
  }

  /**
   * Returns the number of records that were not written to the proxy or the kernel, summed over all
   * {@linkplain Reason reasons} except expiry. {@link Reason#EXPIRED} records are excluded, because
   * they need neither a write nor an operator's action.
   */
  public long refused() {
    return reasons.isEmpty()
        ? 0
        : reasons.values().stream().mapToLong(Long::longValue).sum() - expired();
  }

  /** Returns the number of records that were skipped because they had expired. */
  public long expired() {
    return reasons.getOrDefault(Reason.EXPIRED, 0L);
  }

  /** Returns whether all unexpired replicated records were written and verified. */
  public boolean complete() {
    return refused() == 0 && mismatched == 0;
  }

  /**
   * Returns the number of records that the write failed to restore on this host, by cause. A key is
   * one of the following:
   *
   * <ul>
   *   <li>The name of a {@linkplain Reason#isFaultOfHost problem on this host} that prevented
   *       writing the records, such as {@code table-full}.
   *   <li>{@code mismatched}, for records that were written but were absent or different when read
   *       back.
   * </ul>
   */
  public SortedMap<String, Long> missing() {
    SortedMap<String, Long> missing = new TreeMap<>();
    reasons.forEach(
        (reason, count) -> {
          if (reason.isFaultOfHost()) {
            missing.put(reason.word(), count);
          }
        });
    if (mismatched > 0) {
      missing.put("mismatched", mismatched);
    }
    return missing;
  }

  /**
   * A builder that accumulates the record counts of a {@link ScopeReport} during a write. Not
   * thread-safe.
   */
  public static final class Tally {
    private final Scope scope;
    private long applied;
    private long unchanged;
    private long removed;
    private long mismatched;
    private long extra;
    private final EnumMap<Reason, Long> reasons = new EnumMap<>(Reason.class);
    private final Map<String, Set<String>> examples = new LinkedHashMap<>();
    private final Map<String, Set<String>> planned = new LinkedHashMap<>();
    private final List<String> notes = new ArrayList<>();

    /** Creates a builder for {@code scope} with all counts at zero. */
    public Tally(Scope scope) {
      this.scope = scope;
    }

    /** Counts records that were written. */
    public Tally applied(long count) {
      applied += count;
      return this;
    }

    /** Counts records that were already present and needed no write. */
    public Tally unchanged(long count) {
      unchanged += count;
      return this;
    }

    /** Counts records that were deleted locally. */
    public Tally removed(long count) {
      removed += count;
      return this;
    }

    /** Counts local records that are absent from the replicated state. */
    public Tally extra(long count) {
      extra += count;
      return this;
    }

    /** Counts a record that was missing or different when read back. */
    public Tally mismatched(String example) {
      mismatched++;
      return addExample(examples, "", () -> example);
    }

    /** Counts a record that was not written to the proxy or the kernel for the given reason. */
    public Tally refused(Reason reason, String example) {
      return refused(reason, () -> example);
    }

    /**
     * Counts a record that was not written to the proxy or the kernel for the given reason.
     *
     * @param example describes the record; called only until the limit of examples is reached
     */
    public Tally refused(Reason reason, Supplier<String> example) {
      reasons.merge(reason, 1L, Long::sum);
      return addExample(examples, reason.word() + ": ", example);
    }

    /**
     * Counts several records that were not written for the same reason, with one example for all.
     */
    public Tally refused(Reason reason, long count, String example) {
      if (count > 0) {
        reasons.merge(reason, count, Long::sum);
        addExample(examples, reason.word() + ": ", () -> example);
      }
      return this;
    }

    /**
     * Adds an example of an action that a dry run would perform, without changing any count.
     *
     * @param verb the action, such as {@code write} or {@code remove}
     * @param record describes the record; called only until the limit of examples is reached
     */
    public Tally planned(String verb, Supplier<String> record) {
      return addExample(planned, verb + " ", record);
    }

    /** Adds a note about data that the proxy or the kernel cannot store. */
    public Tally note(String note) {
      notes.add(note);
      return this;
    }

    /** Builds a report from the current counts. */
    public ScopeReport report() {
      return new ScopeReport(
          scope,
          applied,
          unchanged,
          removed,
          mismatched,
          extra,
          reasons,
          flattenExamples(examples),
          flattenExamples(planned),
          notes);
    }

    private static List<String> flattenExamples(Map<String, Set<String>> examplesByCategory) {
      return examplesByCategory.isEmpty()
          ? List.of()
          : examplesByCategory.values().stream().flatMap(Set::stream).toList();
    }

    /**
     * Adds the description of one record to the report's examples. Each category, such as a refusal
     * reason, has its own limit of examples, so that frequent errors do not crowd out rare ones.
     */
    private Tally addExample(
        Map<String, Set<String>> examplesByCategory,
        String category,
        Supplier<String> recordDescription) {
      Set<String> same =
          examplesByCategory.computeIfAbsent(category, unused -> new LinkedHashSet<>());
      if (same.size() < MAX_EXAMPLES) {
        same.add(category + recordDescription.get());
      }
      return this;
    }
  }
}
