package io.ssyncd.bench;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** A request of etcd's gRPC API, encoded as a protocol buffer. */
final class EtcdRequest {
  /** The value of every put. It is about as long as the value of an ssyncd session record. */
  static final String VALUE = "1/0/3 10.0.0.17 17666666";

  private static final int VARINT = 0;
  private static final int LENGTH_DELIMITED = 2;

  // The numbers of the response fields that show success. etcd omits a field that is 0 or false.
  private static final int HEADER = 1;
  private static final int TRANSACTION_SUCCEEDED = 2;
  private static final int LOCK_KEY = 2;
  private static final int GRANTED_TTL = 3;

  private final String method;
  private final byte[] body;
  private final int successField;

  private EtcdRequest(String method, Message body, int successField) {
    this.method = method;
    this.body = body.bytes.toByteArray();
    this.successField = successField;
  }

  static EtcdRequest put(String key) {
    return new EtcdRequest("/etcdserverpb.KV/Put", putMessage(key), HEADER);
  }

  /** Writes all keys if none of them exists, and attaches them to the lease unless that is 0. */
  static EtcdRequest createAll(long leaseId, String... keys) {
    Message transaction = new Message();
    for (String key : keys) {
      // A comparison's default is that the key's version equals field 4. Absent keys have version
      // 0.
      transaction.add(1, new Message().add(3, key).add(4, 0));
      transaction.add(2, new Message().add(2, putMessage(key).add(3, leaseId)));
    }
    return new EtcdRequest("/etcdserverpb.KV/Txn", transaction, TRANSACTION_SUCCEEDED);
  }

  static EtcdRequest grant(long leaseId, long ttlSeconds) {
    return new EtcdRequest(
        "/etcdserverpb.Lease/LeaseGrant",
        new Message().add(1, ttlSeconds).add(2, leaseId),
        GRANTED_TTL);
  }

  static EtcdRequest lock(long leaseId, String name) {
    return new EtcdRequest(
        "/v3lockpb.Lock/Lock", new Message().add(1, name).add(2, leaseId), LOCK_KEY);
  }

  static EtcdRequest revoke(long leaseId) {
    return new EtcdRequest(
        "/etcdserverpb.Lease/LeaseRevoke", new Message().add(1, leaseId), HEADER);
  }

  private static Message putMessage(String key) {
    return new Message().add(1, key).add(2, VALUE);
  }

  String method() {
    return method;
  }

  byte[] body() {
    return body;
  }

  boolean isSuccess(ByteBuffer response) {
    while (response.hasRemaining()) {
      long tag = readVarint(response);
      long valueOrLength = readVarint(response);
      if (tag >>> 3 == successField) {
        return valueOrLength != 0;
      }
      if ((tag & 7) == LENGTH_DELIMITED) {
        response.position(response.position() + Math.toIntExact(valueOrLength));
      }
    }
    return false;
  }

  private static long readVarint(ByteBuffer from) {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      byte next = from.get();
      value |= (next & 0x7fL) << shift;
      if (next >= 0) {
        return value;
      }
    }
  }

  private static final class Message {
    final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

    Message add(int field, long value) {
      writeVarint(field << 3 | VARINT);
      writeVarint(value);
      return this;
    }

    Message add(int field, String text) {
      return add(field, text.getBytes(StandardCharsets.US_ASCII));
    }

    Message add(int field, Message nested) {
      return add(field, nested.bytes.toByteArray());
    }

    private Message add(int field, byte[] value) {
      writeVarint(field << 3 | LENGTH_DELIMITED);
      writeVarint(value.length);
      bytes.writeBytes(value);
      return this;
    }

    private void writeVarint(long value) {
      long rest = value;
      for (; (rest & ~0x7fL) != 0; rest >>>= 7) {
        bytes.write((int) (rest | 0x80));
      }
      bytes.write((int) rest);
    }
  }
}
