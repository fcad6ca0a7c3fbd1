package io.ssyncd.testkit.release;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.Member;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Set;

/**
 * The place where a balancer keeps one kind of records: its Pound or its kernel. A record is
 * represented as one line with its key and value, so that the store can be compared with the
 * replicated table.
 */
public interface RecordStore {
  /** The kind as operators type it, such as {@code http}. */
  String kind();

  /** Adds a few records that no other round adds, and returns their lines. */
  Set<String> add(Member member, int round);

  /** The lines of all records in the member's store. */
  Set<String> read(Member member);

  /** The line of an item of {@code ssyncdctl show}. */
  String line(JsonNode item);

  /** One spelling for an IP address. The kernel, nft and ssyncd abbreviate IPv6 differently. */
  static String canonicalAddress(String literal) {
    try {
      return InetAddress.getByName(literal).getHostAddress();
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException(literal + " is not an IP address", e);
    }
  }
}
