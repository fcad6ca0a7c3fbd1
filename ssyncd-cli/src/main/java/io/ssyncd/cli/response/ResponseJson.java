package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Converts public response records to JSON and back. Each component is one JSON field of the same
 * name, and the fields are written in the order of the components. An empty {@link Optional} is
 * written as null.
 *
 * <p>A daemon of another release may omit or add fields, which is never an error. Unknown fields
 * are ignored. A missing or null field reads as 0, false, an empty string, an empty {@code
 * Optional}, an empty collection, or a record whose fields are all missing.
 *
 * <p>This class replaces Jackson's {@code ObjectMapper}, which would take a third of the run time
 * of {@code ssyncdctl} to load.
 */
public final class ResponseJson {
  /**
   * Puts the fields of a component into the enclosing object. A map reads all fields that its
   * record does not declare. An {@link Optional} component adds no fields if it is empty, and reads
   * as empty if all its fields are missing.
   */
  @Retention(RetentionPolicy.RUNTIME)
  @Target(ElementType.RECORD_COMPONENT)
  public @interface Inline {}

  /** Omits a field if it has the value that a missing field reads as. */
  @Retention(RetentionPolicy.RUNTIME)
  @Target(ElementType.RECORD_COMPONENT)
  public @interface OmitIfDefault {}

  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  /** The JDK would create the components, and parse their types and annotations, on each call. */
  private static final ClassValue<RecordComponent[]> COMPONENTS =
      new ClassValue<>() {
        @Override
        protected RecordComponent[] computeValue(Class<?> type) {
          if (!type.isRecord()) {
            throw new IllegalArgumentException("a response cannot contain a " + type.getName());
          }
          return type.getRecordComponents();
        }
      };

  private ResponseJson() {}

  public static ObjectNode write(Record response) {
    ObjectNode object = NODES.objectNode();
    for (RecordComponent component : COMPONENTS.get(response.getClass())) {
      JsonNode value = writeValue(valueOf(component, response));
      if (component.isAnnotationPresent(Inline.class)) {
        value.properties().forEach(field -> object.set(field.getKey(), field.getValue()));
      } else if (!component.isAnnotationPresent(OmitIfDefault.class)
          || !value.equals(
              writeValue(readValue(MissingNode.getInstance(), component.getGenericType())))) {
        object.set(component.getName(), value);
      }
    }
    return object;
  }

  /** Returns the JSON for any value that a component may have. */
  public static JsonNode writeValue(@Nullable Object value) {
    if (value == null) {
      return NODES.nullNode();
    } else if (value instanceof String text) {
      return NODES.textNode(text);
    } else if (value instanceof Boolean flag) {
      return NODES.booleanNode(flag);
    } else if (value instanceof Integer number) {
      return NODES.numberNode(number.intValue());
    } else if (value instanceof Long number) {
      return NODES.numberNode(number.longValue());
    } else if (value instanceof Double number) {
      return NODES.numberNode(number.doubleValue());
    } else if (value instanceof JsonNode json) {
      return json;
    } else if (value instanceof Optional<?> optional) {
      return writeValue(optional.orElse(null));
    } else if (value instanceof List<?> list) {
      ArrayNode array = NODES.arrayNode();
      list.forEach(element -> array.add(writeValue(element)));
      return array;
    } else if (value instanceof Map<?, ?> map) {
      ObjectNode object = NODES.objectNode();
      map.forEach((key, element) -> object.set((String) key, writeValue(element)));
      return object;
    }
    return value instanceof RecordView record ? record.json() : write((Record) value);
  }

  private static @Nullable Object valueOf(RecordComponent component, Record response) {
    try {
      return component.getAccessor().invoke(response);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("cannot write the response field " + component, e);
    }
  }

  /** Returns the record whose fields are all missing. */
  public static <T extends Record> T empty(Class<T> type) {
    return read(MissingNode.getInstance(), type);
  }

  public static <T extends Record> T read(JsonNode json, Class<T> type) {
    return type.cast(readRecord(json, type));
  }

  private static Object readRecord(JsonNode json, Class<?> type) {
    RecordComponent[] components = COMPONENTS.get(type);
    Class<?>[] types = new Class<?>[components.length];
    Object[] values = new Object[components.length];
    for (int i = 0; i < components.length; i++) {
      types[i] = components[i].getType();
      values[i] = readValue(select(components[i], json), components[i].getGenericType());
    }
    try {
      return type.getConstructor(types).newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("cannot create the response " + type.getName(), e);
    }
  }

  /** Returns the part of an object that holds a component's value. */
  private static JsonNode select(RecordComponent component, JsonNode object) {
    if (!component.isAnnotationPresent(Inline.class)) {
      return object.path(component.getName());
    }
    if (component.getType() == Map.class && object instanceof ObjectNode fields) {
      ObjectNode undeclared = NODES.objectNode().setAll(fields);
      for (RecordComponent other : COMPONENTS.get(component.getDeclaringRecord())) {
        undeclared.remove(other.getName());
      }
      return undeclared;
    }
    if (component.getType() != Optional.class) {
      return object;
    }
    for (RecordComponent inner :
        COMPONENTS.get((Class<?>) elementType(component.getGenericType()))) {
      if (object.has(inner.getName())) {
        return object;
      }
    }
    return MissingNode.getInstance();
  }

  private static Object readValue(JsonNode json, Type type) {
    Type raw = type instanceof ParameterizedType generic ? generic.getRawType() : type;
    if (raw == String.class) {
      return json.asText("");
    } else if (raw == boolean.class || raw == Boolean.class) {
      return json.asBoolean();
    } else if (raw == int.class || raw == Integer.class) {
      return json.asInt();
    } else if (raw == long.class || raw == Long.class) {
      return json.asLong();
    } else if (raw == double.class || raw == Double.class) {
      return json.asDouble();
    } else if (raw == JsonNode.class) {
      return json;
    } else if (raw == Optional.class) {
      return json.isNull() || json.isMissingNode()
          ? Optional.empty()
          : Optional.of(readValue(json, elementType(type)));
    } else if (raw == List.class) {
      List<Object> list = new ArrayList<>();
      for (JsonNode element : json) {
        list.add(readValue(element, elementType(type)));
      }
      return list;
    } else if (raw == Map.class) {
      Map<String, Object> map = new LinkedHashMap<>();
      for (Map.Entry<String, JsonNode> field : json.properties()) {
        map.put(field.getKey(), readValue(field.getValue(), elementType(type)));
      }
      return map;
    }
    return raw == RecordView.class ? new RecordView(json) : readRecord(json, (Class<?>) raw);
  }

  /** Returns the type of the values in an {@code Optional}, a list or a map. */
  private static Type elementType(Type container) {
    Type[] arguments = ((ParameterizedType) container).getActualTypeArguments();
    return arguments[arguments.length - 1];
  }

  /** Converts the keys and values of a map for a response, and keeps their order. */
  static <K, V, R> Map<String, R> convert(
      Map<K, V> map, Function<K, String> key, Function<V, R> value) {
    Map<String, R> converted = new LinkedHashMap<>();
    map.forEach((k, v) -> converted.put(key.apply(k), value.apply(v)));
    return converted;
  }
}
