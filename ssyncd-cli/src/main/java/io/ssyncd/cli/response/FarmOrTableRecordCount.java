package io.ssyncd.cli.response;

import io.ssyncd.session.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The number of records in one farm, table or map. */
public record FarmOrTableRecordCount(String kind, String scope, long records)
    implements FarmOrTable {

  public static List<FarmOrTableRecordCount> listOf(Map<Scope, ? extends Number> counts) {
    List<FarmOrTableRecordCount> list = new ArrayList<>();
    counts.forEach(
        (scope, count) ->
            list.add(
                new FarmOrTableRecordCount(scope.kind().word(), scope.name(), count.longValue())));
    return list;
  }
}
