package io.ssyncd.haproxy.admin;

import java.util.List;

/**
 * The outcome of a changing command.
 *
 * @param haproxy the local HAProxy's response
 * @param notes what ssyncd adds if the command has not reached all balancers, as sentences
 */
public record CliResponse(String haproxy, List<String> notes) {
  public static CliResponse of(String haproxy) {
    return new CliResponse(haproxy, List.of());
  }
}
