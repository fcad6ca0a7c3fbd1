package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.HostRecords;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.KeyName;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import org.jspecify.annotations.Nullable;

/**
 * Converts records and their keys to JSON, preferring the local proxy's names for services and
 * backends. Secret keys are not hidden here; {@link Masked} does that. The {@code name} field holds
 * an alias that is safe to show in place of a secret key.
 *
 * @param known maps replicated records to the local proxy's services and backends
 */
record SessionJson(Kinds kinds, HostRecords known) {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  static SessionJson on(SyncNode node) {
    return new SessionJson(new Kinds(node.kinds()), node.known());
  }

  ObjectNode of(SessionRecord record) {
    return key(record.key()).setAll(values(record));
  }

  /** Returns the record's value fields as JSON, without the key. */
  ObjectNode values(SessionRecord record) {
    EndpointFactory kind = kinds.get(record.key().kind());
    ObjectNode item = put(target(record), JSON.objectNode());
    return kind == null ? item : put(kind.valuesOf(record), item);
  }

  /** Returns the record's kind, location and key as JSON. */
  ObjectNode key(SessionKey key) {
    ObjectNode item = JSON.objectNode().put("kind", key.kind().word());
    put(part(key), item.put("scope", key.scopeName()));
    put(identity(key), item);
    return item.has("key") ? item.put("name", name(key)) : item;
  }

  /**
   * Returns the fields that identify a record within its farm, table or map. They may contain a
   * secret session key.
   */
  Fields identity(SessionKey key) {
    EndpointFactory kind = kinds.get(key.kind());
    return kind == null ? Fields.NONE : kind.identityOf(key);
  }

  /**
   * Returns the alias that reports show in place of a session key. The alias is the same whether
   * the record identifies its service by label or by position.
   */
  String name(SessionKey key) {
    return KeyName.of(known.here(key).orElse(key));
  }

  /**
   * Returns the fields that identify the record's listener and service, as the local proxy knows
   * them if possible.
   */
  Fields part(SessionKey key) {
    Fields here = known.part(key);
    return here.isEmpty() ? partAsKept(key) : here;
  }

  /**
   * Returns the listener and service fields as stored in the replicated state. Records with equal
   * fields belong to the same service.
   */
  Fields partAsKept(SessionKey key) {
    EndpointFactory kind = kinds.get(key.kind());
    return kind == null ? Fields.NONE : kind.partOf(key);
  }

  /**
   * Returns the fields that identify the record's backend, as the local proxy knows them if
   * possible.
   */
  Fields target(SessionRecord record) {
    Fields here = known.target(record);
    return here.isEmpty() ? targetAsKept(record) : here;
  }

  /** Returns the backend fields as stored in the replicated state. */
  Fields targetAsKept(SessionRecord record) {
    EndpointFactory kind = kinds.get(record.key().kind());
    return kind == null ? Fields.NONE : kind.targetOf(record);
  }

  static ObjectNode put(Fields fields, ObjectNode item) {
    fields.forEach((name, value) -> put(name, value, item));
    return item;
  }

  private static void put(String name, @Nullable Object value, ObjectNode item) {
    if (value instanceof Number number) {
      item.put(name, number.longValue());
    } else if (value instanceof Boolean is) {
      item.put(name, is);
    } else if (value instanceof long[] numbers) {
      ArrayNode array = item.putArray(name);
      for (long number : numbers) {
        array.add(number);
      }
    } else {
      item.put(name, value == null ? null : value.toString());
    }
  }
}
