package io.ssyncd.cli.response;

import java.util.List;
import java.util.Optional;

/**
 * The response to {@code diff}, which compares the records of two members.
 *
 * @param members the first and the second member
 * @param more whether further records differ
 * @param rest describes the differences between the replicated states other than records
 */
public record DiffResponse(
    int version,
    String result,
    List<String> members,
    long index,
    List<FarmOrTableDiff> scopes,
    List<RecordPair> records,
    boolean more,
    List<String> rest) {

  /**
   * @param records the number of records on the first and on the second member
   */
  public record FarmOrTableDiff(String kind, String scope, String result, List<Long> records) {}

  /** One record as stored on each of the two members. A side is empty if that member lacks it. */
  public record RecordPair(Optional<RecordView> first, Optional<RecordView> second) {}
}
