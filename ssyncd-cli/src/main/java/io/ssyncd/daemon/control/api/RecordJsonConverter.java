package io.ssyncd.daemon.control.api;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.HostRecords;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.KeyName;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Converts replicated records and their keys to JSON. Services and backends are named as in this
 * host's pound.cfg where possible.
 *
 * <p>This class does not hide secret session keys, such as passwords, so output to a control socket
 * client must go through {@link SecretRedactor}. The JSON field {@code name} holds an alias that is
 * safe to show in place of a secret key.
 *
 * @param localConfigLookup looks up a replicated record's service and backend in this host's
 *     pound.cfg
 */
public record RecordJsonConverter(ConfiguredRecordKinds kinds, HostRecords localConfigLookup) {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  public static RecordJsonConverter forNode(SyncNode node) {
    return new RecordJsonConverter(new ConfiguredRecordKinds(node.kinds()), node.known());
  }

  public ObjectNode recordToJson(SessionRecord record) {
    return keyToJson(record.key()).setAll(valuesToJson(record));
  }

  /** Returns the record's value fields as JSON, without the key. */
  ObjectNode valuesToJson(SessionRecord record) {
    EndpointFactory kind = kinds.endpointFactoryFor(record.key().kind());
    ObjectNode item = copyFieldsToJson(backendFields(record), JSON.objectNode());
    return kind == null ? item : copyFieldsToJson(kind.valuesOf(record), item);
  }

  /**
   * Returns the JSON fields that identify a record: its kind, its farm, table or map, its Pound
   * service if any, and its key.
   */
  ObjectNode keyToJson(SessionKey key) {
    ObjectNode item = JSON.objectNode().put("kind", key.kind().word());
    copyFieldsToJson(poundServiceFields(key), item.put("scope", key.scopeName()));
    copyFieldsToJson(recordIdentifierFields(key), item);
    return item.has("key") ? item.put("name", keyAlias(key)) : item;
  }

  /**
   * Returns the fields that identify a record within its farm, table or map. They may contain a
   * secret session key.
   */
  public Fields recordIdentifierFields(SessionKey key) {
    EndpointFactory kind = kinds.endpointFactoryFor(key.kind());
    return kind == null ? Fields.NONE : kind.identityOf(key);
  }

  /**
   * Returns the opaque alias that reports show in place of a session key. The alias is the same
   * whether the key refers to its Pound service by name or by position in pound.cfg.
   */
  public String keyAlias(SessionKey key) {
    return KeyName.of(localConfigLookup.here(key).orElse(key));
  }

  /**
   * Returns the JSON fields that identify the record's Pound listener and service. If the service
   * is configured in the local proxy, the fields come from that configuration. Otherwise they come
   * from the replicated record.
   */
  public Fields poundServiceFields(SessionKey key) {
    Fields localFields = localConfigLookup.part(key);
    return localFields.isEmpty() ? poundServiceFieldsFromKey(key) : localFields;
  }

  public ObjectNode poundServiceToJson(SessionKey key) {
    return copyFieldsToJson(poundServiceFields(key), JSON.objectNode());
  }

  /**
   * Returns the JSON fields that identify the record's Pound listener and service. The values come
   * from the replicated key, without a lookup in this host's pound.cfg.
   */
  public Fields poundServiceFieldsFromKey(SessionKey key) {
    EndpointFactory kind = kinds.endpointFactoryFor(key.kind());
    return kind == null ? Fields.NONE : kind.partOf(key);
  }

  /**
   * Returns the JSON fields that identify the record's backend. If the backend is configured in the
   * local proxy, the fields come from that configuration. Otherwise they come from the replicated
   * record.
   */
  public Fields backendFields(SessionRecord record) {
    Fields localFields = localConfigLookup.target(record);
    return localFields.isEmpty() ? backendFieldsFromReplicatedRecord(record) : localFields;
  }

  /**
   * Returns the JSON fields that identify the record's backend. The values come from the replicated
   * record, without a lookup in this host's pound.cfg.
   */
  public Fields backendFieldsFromReplicatedRecord(SessionRecord record) {
    EndpointFactory kind = kinds.endpointFactoryFor(record.key().kind());
    return kind == null ? Fields.NONE : kind.targetOf(record);
  }

  public static ObjectNode copyFieldsToJson(Fields fields, ObjectNode item) {
    fields.forEach((name, value) -> putField(name, value, item));
    return item;
  }

  private static void putField(String name, @Nullable Object value, ObjectNode item) {
    if (value instanceof Number number) {
      item.put(name, number.longValue());
    } else if (value instanceof Boolean is) {
      item.put(name, is);
    } else if (value instanceof long[] numbers) {
      Arrays.stream(numbers).forEach(item.putArray(name)::add);
    } else {
      item.put(name, value == null ? null : value.toString());
    }
  }
}
