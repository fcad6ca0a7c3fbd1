-- /etc/haproxy/ssyncd-wait.lua. See docs/guides/haproxy.md.
--
-- The action lua.ssyncd-wait holds the clients of a new HAProxy process until ssyncd has filled its
-- stick tables. ssyncd then sets proc.ssyncd_filled to 1 through the admin socket.

-- The longest hold, counted from the process's first client, so that loading the configuration does
-- not use it up. The inspect-delay of a TCP frontend should be longer.
local LIMIT_MS = 5000

-- Unlike os.time(), core.now() does not follow steps of the system clock.
local function now_ms()
  local now = core.now()
  return now.sec * 1000 + now.usec // 1000
end

-- HAProxy calls the action again after each act.YIELD. A loop with core.msleep() is no substitute,
-- because a busy HAProxy 2.6 loses its timer in TCP rules and then waits out the inspect-delay.
core.register_action("ssyncd-wait", { "http-req", "tcp-req" }, function(txn)
  -- ssyncd does not fill a process that a reload has replaced, so its clients need not wait.
  if txn:get_var("proc.ssyncd_filled") or txn.sf:stopping() == "1" then
    return act.CONTINUE
  end

  -- Each thread has its own Lua state, so the threads share the start through a process variable.
  local start = txn:get_var("proc.ssyncd_hold_start")
  if not start then
    start = now_ms()
    txn:set_var("proc.ssyncd_hold_start", start)
  end

  local elapsed = math.max(0, now_ms() - start)
  if elapsed >= LIMIT_MS then
    -- Any value ends the hold, and later clients then skip this action.
    txn:set_var("proc.ssyncd_filled", 0)
    core.Warning("ssyncd has not filled the stick tables after " .. LIMIT_MS .. " ms."
      .. " Clients are no longer held, and may lose their servers. Run ssyncdctl status.")
    return act.CONTINUE
  end

  -- Held clients accumulate, so the interval grows to keep their polls from slowing the refill.
  act.wake_time(math.min(10 + elapsed // 10, LIMIT_MS - elapsed))
  return act.YIELD
end)
