-- /etc/haproxy/ssyncd-wait.lua. See docs/guides/haproxy.md.
--
-- The action lua.ssyncd-wait holds the clients of a new HAProxy process until ssyncd has filled its
-- stick tables. ssyncd then sets proc.ssyncd_filled to 1 through the admin socket.
-- The second half of this file decides the health check of an active-active balancer.

-- The longest hold, counted from the process's first client, so that loading the configuration does
-- not use it up. The inspect-delay of a TCP frontend should be longer.
local LIMIT_MS = 5000

-- Unlike os.time(), core.now() does not follow steps of the system clock.
local function now_ms()
  local now = core.now()
  return now.sec * 1000 + now.usec // 1000
end

-- Tells only that an old process existed, not what it had.
local RELOADED = (function()
  local file = io.open("/proc/self/cmdline")
  if not file then
    return false
  end
  local arguments = file:read("a")
  file:close()
  return arguments:find("\0%-s[ft]\0%d") ~= nil
end)()

-- A running daemon sets proc.ssyncd_connected within milliseconds of a reload. Without it, clients
-- wait only for the old process's entries. Lua cannot see the end of that transfer, but a transfer
-- adds entries much faster than clients do.
local TRANSFER_CHECK_MS = 500
local MIN_TRANSFERRED_ENTRIES = 2000
local transfer_ended = false

local function count_entries()
  local count = 0
  for _, proxy in pairs(core.proxies) do
    count = count + (proxy.stktable and proxy.stktable:info().used or 0)
  end
  return count
end

if RELOADED then
  core.register_task(function()
    repeat
      local before = count_entries()
      core.msleep(TRANSFER_CHECK_MS)
    until count_entries() - before < MIN_TRANSFERRED_ENTRIES
    transfer_ended = true
  end)
end

-- HAProxy calls the action again after each act.YIELD. A loop with core.msleep() is no substitute,
-- because a busy HAProxy 2.6 loses its timer in TCP rules and then waits out the inspect-delay.
core.register_action("ssyncd-wait", { "http-req", "tcp-req" }, function(txn)
  -- ssyncd does not fill a process that a reload has replaced, so its clients need not wait.
  if txn:get_var("proc.ssyncd_filled") or txn.sf:stopping() == "1" then
    return act.CONTINUE
  end

  if transfer_ended and not txn:get_var("proc.ssyncd_connected") then
    -- Any value ends the hold, and later clients then skip this action.
    txn:set_var("proc.ssyncd_filled", 0)
    core.Warning("ssyncd has not connected since the reload. Clients are served with the previous"
      .. " process's stick tables. Run ssyncdctl status.")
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
    txn:set_var("proc.ssyncd_filled", 0)
    core.Warning("ssyncd has not filled the stick tables after " .. LIMIT_MS .. " ms."
      .. " Clients are no longer held, and may lose their servers. Run ssyncdctl status.")
    return act.CONTINUE
  end

  -- Held clients accumulate, so the interval grows to keep their polls from slowing the refill.
  act.wake_time(math.min(10 + elapsed // 10, LIMIT_MS - elapsed))
  return act.YIELD
end)

-- The health check, for the section "listen ready" of haproxy-active.cfg.
--
-- Each balancer has a rank, and is withdrawn while another one is known to have a higher rank. The
-- best balancer therefore always serves, even if no daemon runs. The daemon reports a rank, HAProxy
-- lowers it by what it knows itself, and the balancers read each other's ranks with health checks.
local UNFIT = 1 -- It is in maintenance mode, or has a fault that another balancer is free of.
local EMPTY = 2 -- The host lacks the cluster's state, or this process has not been filled.
local STALE = 3 -- It has the state, but receives no updates.
local CURRENT = 4 -- It has the state, and receives updates.

local BALANCERS = "ready-balancers"

-- How long an empty balancer waits for its state, although no better balancer is known.
local EMPTY_WAIT_MS = 60000

-- How long a serving balancer may be outranked. This exceeds the age of the other balancers' ranks,
-- so that daemons which fail together withdraw no balancer.
local SETTLE_MS = 1500

-- The same for keepalived, which checks from this host. A VIP's move breaks open connections, so
-- this covers a restart of the daemon.
local VIP_GRACE_MS = 30000

-- How long checks wait after a reload for the old process's state, which normally takes milliseconds.
local HANDOVER_MS = 500

local STARTED_MS = now_ms()

local function has_state(txn)
  return txn:get_var("proc.ssyncd_filled") == 1 or txn:get_var("proc.ssyncd_had_state") == 1
end

-- The daemon's report is nil if it has not responded. Its last report then remains the upper limit.
local function own_rank(txn, report)
  if report then
    txn:set_var("proc.ssyncd_report", report)
  end
  if report == CURRENT then
    txn:set_var("proc.ssyncd_had_state", 1)
    return CURRENT
  end
  return math.min(has_state(txn) and STALE or EMPTY, txn:get_var("proc.ssyncd_report") or STALE)
end

local function listed_servers()
  local backend = core.backends[BALANCERS]
  return backend and backend.servers or {}
end

-- Returns the rank in a server's last check, or nil if that is unknown at the moment. The check's code
-- is the rank, or else the HTTP status. While the next check runs, only the status is reliable.
local function checked_rank(stats)
  local running, status = (stats.check_status or ""):match("^(%*?) ?(.*)")
  if status ~= "L7OK" then
    return status ~= "INI" and UNFIT or nil
  elseif running ~= "" or not stats.check_code or stats.check_code == 0 then
    return nil
  end
  -- Status 200 without a rank does not prove the state. The section of ssyncd 1.3.0 also returns it
  -- for an unfilled process, and so does a stats page at a wrong address.
  return stats.check_code == 200 and EMPTY or stats.check_code <= CURRENT and stats.check_code or UNFIT
end

-- Until a balancer's first check has ended, the best rank that the old process knew stands in.
local function best_rank(txn)
  local best = UNFIT
  for _, server in pairs(listed_servers()) do
    local stats = server:get_stats()
    local variable = "proc.ssyncd_rank_" .. stats.sid
    local rank = checked_rank(stats)
    if rank then
      txn:set_var(variable, rank)
    end
    best = math.max(best, txn:get_var(variable) or txn:get_var("proc.ssyncd_inherited_best") or UNFIT)
  end
  return best
end

-- Returns the IP addresses in BALANCERS, separated by spaces. Each check carries its sender's list.
local function listed_addresses()
  local addresses = {}
  for _, server in pairs(listed_servers()) do
    addresses[#addresses + 1] = (server:get_addr() or ""):match("^(.+):%d+$")
  end
  return table.concat(addresses, " ")
end

-- A site that lists this balancer by mistake must not withdraw its own balancers in favour of it.
-- Such a site lists further balancers, but this one knows neither them nor the sender.
local function is_from_another_site(txn)
  local own = " " .. (txn:get_var("proc.ssyncd_balancers") or "") .. " "
  local function is_listed(address)
    return own:find(" " .. address .. " ", 1, true)
  end
  local source = txn.sf:src():gsub("^::ffff:", "")
  local destination = txn.sf:dst():gsub("^::ffff:", "")
  local lists_others = false
  for address in txn.sf:req_fhdr("ssyncd-balancers"):gmatch("%S+") do
    if address ~= destination then
      if is_listed(address) then
        return false
      end
      lists_others = true
    end
  end
  return lists_others and not is_listed(source)
end

-- A reload changes no verdict. It erases all variables, so each check saves them in the stick table
-- BALANCERS. The next process receives it with the other tables, so it inherits the rank only if it
-- inherits the entries. The key is the host's name, because plain peers would share the table.
-- The entry's 32 bits hold a byte for each of these times, and then a byte for the ranks. The times
-- are saved as ages, because each process has its own clock. Ages are rounded up, and 0 means unset.
local TIMES = { "proc.ssyncd_started_at", "proc.ssyncd_best_at", "proc.ssyncd_draining_at" }

-- The highest age exceeds every wait.
local TICK_MS = math.max(EMPTY_WAIT_MS, VIP_GRACE_MS) // 250

local function encode_state(txn)
  local state = 0
  for _, name in ipairs(TIMES) do
    local time = txn:get_var(name)
    state = state << 8 | (time and math.min(math.max(0, now_ms() - time) // TICK_MS + 1, 255) or 0)
  end
  local report = txn:get_var("proc.ssyncd_report") or STALE
  return state << 8 | (has_state(txn) and 1 or 0) << 6 | best_rank(txn) << 3 | report
end

-- What this process has learned itself is newer, and stays.
local function restore_state(txn, state)
  local function restore(name, value)
    txn:set_var(name, txn:get_var(name) or value)
  end
  restore("proc.ssyncd_saves_state", 1)
  restore("proc.ssyncd_had_state", state >> 6 & 1)
  restore("proc.ssyncd_inherited_best", state >> 3 & 7)
  restore("proc.ssyncd_report", state & 7)
  -- The inherited rank takes the place of the time in which a new process learns the others' ranks.
  restore("proc.ssyncd_outranked_at", now_ms() - SETTLE_MS)
  for i = #TIMES, 1, -1 do
    state = state >> 8
    if state & 255 > 0 then
      restore(TIMES[i], now_ms() - (state & 255) * TICK_MS)
    end
  end
end

-- Sets proc.ssyncd_started_at once the old process's state has arrived, or is no longer expected.
-- Returns whether the check should wait for it.
local function awaits_handover(txn)
  if txn:get_var("proc.ssyncd_started_at") then
    return false
  end
  local first_check = txn:get_var("proc.ssyncd_first_check_at") or now_ms()
  txn:set_var("proc.ssyncd_first_check_at", first_check)
  local state = RELOADED and txn.c:table_gpt0(txn.sf:hostname(), BALANCERS) or 0
  if state ~= 0 then
    restore_state(txn, state)
  elseif not RELOADED then
    txn:set_var("proc.ssyncd_started_at", STARTED_MS)
  elseif now_ms() - first_check >= LIMIT_MS then
    txn:set_var("proc.ssyncd_started_at", STARTED_MS - EMPTY_WAIT_MS)
  else
    return now_ms() - first_check < HANDOVER_MS
  end
  return false
end

-- Returns "serving", "withdrawn", or "outranked" for a balancer that serves until its grace ends.
local function judge(txn, rank, grace)
  local now = now_ms()
  local best_at = txn:get_var("proc.ssyncd_best_at")
  if best_rank(txn) > rank then
    txn:set_var("proc.ssyncd_outranked_at", now)
    return best_at and now - best_at < grace and "outranked" or "withdrawn"
  end
  -- An old process that handed over nothing may have been serving, so its successor does not wait.
  local started_at = txn:get_var("proc.ssyncd_started_at")
  if rank == EMPTY and not best_at and started_at and now - started_at < EMPTY_WAIT_MS then
    return "withdrawn"
  end
  -- One missed check of a better balancer must not grant a withdrawn one another grace.
  if rank == CURRENT or now - (txn:get_var("proc.ssyncd_outranked_at") or STARTED_MS) >= SETTLE_MS then
    txn:set_var("proc.ssyncd_best_at", now)
  end
  return "serving"
end

local function is_from_this_host(txn)
  local source = txn.sf:src()
  return source == "127.0.0.1" or source == "::1" or source == "::ffff:127.0.0.1"
end

local function grace_ms(txn, rank)
  if rank ~= STALE or not is_from_this_host(txn) then
    return rank == UNFIT and 0 or SETTLE_MS
  end
  -- A stopping daemon still replicates while it waits for upstream balancers, so that time does not count.
  local best_at = txn:get_var("proc.ssyncd_best_at") or 0
  return VIP_GRACE_MS + math.max(0, (txn:get_var("proc.ssyncd_draining_at") or 0) - best_at)
end

-- Tells the daemon which upstream balancers have seen a withdrawal. A stopping daemon waits for them.
core.register_action("ssyncd-ready-request", { "http-req" }, function(txn)
  if awaits_handover(txn) then
    act.wake_time(10)
    return act.YIELD
  end
  txn.http:req_set_header("ssyncd-verdict", judge(txn, txn:get_var("proc.ssyncd_rank") or own_rank(txn), SETTLE_MS))
  txn:set_var("proc.ssyncd_balancers", listed_addresses())
  if is_from_another_site(txn) then
    txn:set_var("txn.ssyncd_rank", UNFIT)
  end
  if is_from_this_host(txn) or txn.sf:req_fhdr("user-agent") == BALANCERS then
    txn.http:req_del_header("ssyncd-checker")
  else
    txn.http:req_set_header("ssyncd-checker", "from " .. txn.sf:src())
  end
  -- An earlier save could overwrite the old process's entry.
  if txn:get_var("proc.ssyncd_started_at") and txn:get_var("proc.ssyncd_saves_state") then
    txn:set_var("txn.ssyncd_state", encode_state(txn))
  end
  -- Without a result, HAProxy would read the earlier act.YIELD again, and the check would hang.
  return act.CONTINUE
end)

core.register_action("ssyncd-ready-response", { "http-res" }, function(txn)
  local passed = txn.f:status() == 200
  -- A daemon of ssyncd 1.3.0 reports no rank, and would replicate a saved state.
  local rank = math.tointeger(tonumber(txn.sf:res_fhdr("ssyncd-rank")))
  if rank then
    txn:set_var("proc.ssyncd_saves_state", 1)
  end
  local report = rank or passed and CURRENT or UNFIT
  txn:set_var("txn.ssyncd_report", report)
  if txn.sf:res_fhdr("ssyncd-draining") == "1" then
    txn:set_var("proc.ssyncd_draining_at", now_ms())
  end
  -- The wait of an empty balancer counts from HAProxy's start, so that a new daemon does not repeat it.
  if not passed and report ~= EMPTY then
    txn:set_var("txn.ssyncd_refused", 1)
  end
end)

-- Returns the text of the response, and sets the variables for its status and its rank.
core.register_fetches("ssyncd-ready", function(txn)
  local rank = own_rank(txn, txn:get_var("txn.ssyncd_report"))
  txn:set_var("proc.ssyncd_rank", rank)
  txn:set_var("txn.ssyncd_rank", txn:get_var("txn.ssyncd_rank") or rank)
  if judge(txn, rank, grace_ms(txn, rank)) == "withdrawn" or txn:get_var("txn.ssyncd_refused") then
    txn:set_var("txn.ssyncd_withdrawn", 1)
    return "not ready"
  end
  return "ready"
end)
