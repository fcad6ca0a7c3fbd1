package io.ssyncd.node.runtime;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/** A fair, reentrant lock whose waits pass in virtual time. */
final class SimulatedLock implements Lock {
  private record Waiter(Thread thread, Simulator.Wait blocked) {}

  private final Simulator simulator;
  private final Queue<Waiter> waiters = new ArrayDeque<>();
  private @Nullable Thread owner;
  private int holds;

  SimulatedLock(Simulator simulator) {
    this.simulator = simulator;
  }

  @Override
  public void lock() {
    if (!tryLock()) {
      enqueue(/* interruptible= */ false).blocked().block(Simulator.FOREVER);
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    boolean unused = tryLock(Simulator.FOREVER, TimeUnit.NANOSECONDS);
  }

  @Override
  public boolean tryLock() {
    if (owner != null && !isOwner()) {
      return false;
    }
    owner = Thread.currentThread();
    holds++;
    return true;
  }

  @Override
  public boolean tryLock(long timeout, TimeUnit unit) throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    if (tryLock()) {
      return true;
    }
    Waiter waiter = enqueue(/* interruptible= */ true);
    waiter.blocked().block(unit.toNanos(timeout));
    waiters.remove(waiter);
    if (!isOwner() && Thread.interrupted()) {
      throw new InterruptedException();
    }
    return isOwner();
  }

  private Waiter enqueue(boolean interruptible) {
    Waiter waiter = new Waiter(Thread.currentThread(), simulator.newWait(null, interruptible));
    waiters.add(waiter);
    return waiter;
  }

  private boolean isOwner() {
    return Thread.currentThread().equals(owner);
  }

  private void requireOwner() {
    if (!isOwner() && !Simulator.isUnwinding()) {
      throw new IllegalMonitorStateException();
    }
  }

  @Override
  public void unlock() {
    requireOwner();
    if (isOwner() && --holds == 0) {
      handOver();
    }
  }

  private void handOver() {
    Waiter next = waiters.poll();
    owner = next == null ? null : next.thread();
    holds = next == null ? 0 : 1;
    if (next != null) {
      next.blocked().wake();
    }
  }

  @Override
  public Condition newCondition() {
    return new SimulatedCondition();
  }

  /** A signal moves its waiters to the lock's queue, ahead of later callers of {@link #lock}. */
  private final class SimulatedCondition implements Condition {
    private final List<Waiter> unsignalled = new ArrayList<>();

    @Override
    public void await() throws InterruptedException {
      blockInterruptibly(Simulator.FOREVER);
    }

    @Override
    public long awaitNanos(long timeoutNanos) throws InterruptedException {
      return blockInterruptibly(timeoutNanos);
    }

    /** Returns the time that is left of the timeout. */
    private long blockInterruptibly(long timeoutNanos) throws InterruptedException {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      long start = simulator.nanos();
      block(timeoutNanos, /* interruptible= */ true);
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      return timeoutNanos - (simulator.nanos() - start);
    }

    private void block(long timeoutNanos, boolean interruptible) {
      requireOwner();
      int held = holds;
      Waiter waiter = new Waiter(Thread.currentThread(), simulator.newWait(null, interruptible));
      unsignalled.add(waiter);
      handOver();
      waiter.blocked().block(timeoutNanos);
      if (!isOwner()) {
        unsignalled.remove(waiter);
        waiters.remove(waiter);
        lock();
      }
      holds = held;
    }

    @Override
    public void awaitUninterruptibly() {
      block(Simulator.FOREVER, /* interruptible= */ false);
    }

    @Override
    public boolean await(long timeout, TimeUnit unit) throws InterruptedException {
      return blockInterruptibly(unit.toNanos(timeout)) > 0;
    }

    @Override
    public boolean awaitUntil(Date deadline) {
      throw new UnsupportedOperationException("A deadline must not use the wall clock.");
    }

    @Override
    public void signal() {
      requireOwner();
      if (!unsignalled.isEmpty()) {
        waiters.add(unsignalled.remove(0));
      }
    }

    @Override
    public void signalAll() {
      requireOwner();
      waiters.addAll(unsignalled);
      unsignalled.clear();
    }
  }
}
