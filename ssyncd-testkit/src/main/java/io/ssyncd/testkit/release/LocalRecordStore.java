package io.ssyncd.testkit.release;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.TestClusterMember;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Set;

/**
 * Gives access to one kind of records in a balancer's Pound, HAProxy or kernel. Each record is
 * represented as one line of text with its key and value, so that the local records can be compared
 * with the replicated state.
 */
public interface LocalRecordStore {
  /** Returns the name of the record kind as used on the command line, such as {@code http}. */
  String recordKind();

  /**
   * Adds a few records that are unique to this round to the member's Pound or kernel, and returns
   * them as text.
   */
  Set<String> addTestRecords(TestClusterMember member, int round);

  Set<String> readRecordsFromPoundOrKernel(TestClusterMember member);

  /**
   * Converts a JSON item of {@code ssyncdctl show} to the text form that {@link
   * #readRecordsFromPoundOrKernel} returns.
   */
  String formatRecord(JsonNode item);

  /**
   * Returns the canonical form of an IP address. The kernel, nft and ssyncd abbreviate IPv6
   * addresses differently.
   */
  static String canonicalAddress(String literal) {
    try {
      return InetAddress.getByName(literal).getHostAddress();
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException(literal + " is not an IP address", e);
    }
  }
}
