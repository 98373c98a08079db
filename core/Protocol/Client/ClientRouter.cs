using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>
/// Makes all decisions for a client outside the cluster: which endpoint it uses, when it switches to another, which requests are retried over which connection,
/// and the outcome of each. A request was either executed, certainly not executed, or has an unknown outcome. One that was sent over a connection that broke
/// may have been executed. One that was never sent, or was rejected in every attempt, was not. Like the node, this class is pure: time and randomness are
/// passed in, and the port owns the sockets. The native client and the simulated clients use it. Use it from one thread at a time.
/// </summary>
internal sealed partial class ClientRouter
{
    private readonly ClientRouterOptions _options;
    private readonly IClientPort _port;
    private readonly SessionClient _session;
    private readonly Dialer _dialer;
    private readonly HomeCluster _home;
    private int _endpoints;
    private readonly PendingAttempts _pendingAttempts = new();
    private long _connection;
    private int _payloadBytesMax;
    private TimeSpan _connectedAt;
    private TimeSpan _lastContactAt;
    private TimeSpan _lastServed;
    private TimeSpan? _leaderlessSince;
    private TimeSpan? _probeAt;
    private bool _awaitsLeader;
    private NodeId _leader;
    private NodeIdentity _directory;
    private bool _isStopped;

    /// <param name="endpoints">The number of endpoints, at least 1. Any node can serve any request.</param>
    /// <param name="options">The timeouts and limits.</param>
    /// <param name="port">The port through which the router reaches the nodes and its caller.</param>
    /// <param name="random">
    /// An unpredictably seeded generator. It keeps two clients that lose a node at the same time from reconnecting at the same time, and keeps responses to an
    /// earlier incarnation from matching any request.
    /// </param>
    public ClientRouter(int endpoints, ClientRouterOptions options, IClientPort port, DeterministicRandom random)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(endpoints, 1);
        _options = options;
        _port = port;
        _endpoints = endpoints;
        _session = new SessionClient(options.Session, new SessionPort(this), random.NextUInt64());
        _dialer = new Dialer(endpoints, options, port, random.NextUInt64());
        _home = new HomeCluster(options.DialTimeout);
    }

    /// <summary>Gets the connected node, or <see cref="NodeId.None"/> while there is no connection.</summary>
    public NodeId Node { get; private set; }

    /// <summary>The connection that the client uses, or 0 if there is none.</summary>
    internal long Connection => _connection;

    /// <summary>Gets the number of requests that are in progress or waiting.</summary>
    public int Count => _session.Count + _reads.Count;

    /// <summary>Gets when <see cref="Tick"/> next has work to do, or null if it has none until the next input.</summary>
    public TimeSpan? NextDeadline
    {
        get
        {
            if (_isStopped) return null;
            TimeSpan next = _session.NextDeadline ?? TimeSpan.MaxValue;
            next = Min(next, NextReadDeadline());
            if (_probeAt is { } probe && _session.Count > 0) next = Min(next, probe);
            next = Min(next, _connection == 0 ? _dialer.NextDeadline : LeaveAt());
            return next == TimeSpan.MaxValue ? null : next;
        }
    }

    /// <summary>Starts a write. It completes exactly once, no later than its deadline.</summary>
    /// <inheritdoc cref="SessionClient.Submit"/>
    public void Submit(ulong id, CommandBuffer command, TimeSpan deadline, TimeSpan now)
    {
        if (_isStopped) _port.Complete(id, OperationOutcome.NoLeader, default);
        else _session.Submit(id, command, deadline, now);
    }

    /// <inheritdoc cref="SessionClient.Cancel"/>
    public void Cancel(ulong id) => _session.Cancel(id);

    /// <inheritdoc cref="SessionClient.OperationOf"/>
    internal ulong? OperationOf(ulong attempt) => _session.OperationOf(attempt);

    /// <summary>Sets the number of endpoints.</summary>
    internal void SetEndpoints(int count)
    {
        _endpoints = count;
        _dialer.Resize(count);
    }

    /// <summary>Handles a completed handshake with a dialed node, which has reported the maximum payload size that it accepts.</summary>
    public void OnConnected(long connection, NodeId node, TimeSpan now, int payloadBytesMax = int.MaxValue)
    {
        if (_isStopped || _connection != 0 || !_dialer.TryWin(connection, node))
        {
            _port.HangUp(connection);
            return;
        }

        _connection = connection;
        _payloadBytesMax = payloadBytesMax;
        _directory = NodeIdentity.None;
        Node = node;
        _connectedAt = now;
        _lastContactAt = now;
        _leaderlessSince = null;
        _session.OnLeaderKnown(now);
        _session.Tick(now);
        SendReads(now);
    }

    /// <summary>Handles a completed handshake like <see cref="OnConnected"/>, for a node that has also reported its data directory and its lineage.</summary>
    /// <returns>False if the node belongs to a different cluster than the one that the client has used, in which case the connection is closed.</returns>
    public bool OnGreeted(long connection, NodeId node, NodeIdentity directory, HistoryId history, TimeSpan now, int payloadBytesMax = int.MaxValue)
    {
        // The dialer may spend one dial in three on a configured endpoint out of turn, so trying every endpoint takes up to 1.5 dials for each.
        if (_connection == 0 && !_home.Admits(connection, dialsPerRound: _endpoints * 3 / 2, directory, history, now))
        {
            _port.HangUp(connection);
            _dialer.OnClosed(connection, now);
            return false;
        }

        OnConnected(connection, node, now, payloadBytesMax);
        if (_connection != connection) return true;
        _directory = directory;
        _home.OnConnected(directory, history);
        return true;
    }

    /// <summary>
    /// Handles the member list from a node. If the node is not a member itself, the client disconnects unless it has only one endpoint, because the node would
    /// serve eventual reads from a state that no write reaches.
    /// </summary>
    /// <returns>False if the client has disconnected from the node.</returns>
    public bool OnMembers(long connection, IReadOnlyList<MemberEndpoint> members, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(members);
        if (connection != _connection) return true;
        _home.Learn(members);

        // A list of the maximum length may have been truncated.
        bool isOutsider = !_directory.IsNone && members.Count is > 0 and < ClientMembers.CountMax && members.All(member => member.Directory != _directory);
        if (!isOutsider || _endpoints == 1) return true;
        Leave(now);
        return false;
    }

    /// <summary>
    /// Handles a node that has ended a watch because it is stopping, is partitioned, or has no capacity for the watch. The client disconnects, unless this is
    /// its only endpoint.
    /// </summary>
    internal void OnWatchEndedByNode(long connection, TimeSpan now)
    {
        if (connection == _connection && _endpoints > 1) Leave(now);
    }

    /// <summary>
    /// Handles a request that cannot wait for <see cref="ClientRouterOptions.SilenceTimeout"/>, and has had no response for the given time. The client
    /// disconnects if it was connected to the node for all of that time, and no leader has responded through the node in the second half of it. A wait that is
    /// not much longer than a redial is ignored.
    /// </summary>
    internal void LeaveIfSilent(TimeSpan silence, TimeSpan now)
    {
        if (_connection == 0 || _endpoints == 1 || silence < 4 * _options.RedialMin) return;
        if (_connectedAt <= now - silence && _lastServed < now - (silence / 2)) Leave(now);
    }

    /// <summary>Returns true if this is the connection that the client uses.</summary>
    public bool Uses(long connection) => connection == _connection;

    /// <summary>Handles a connection that has failed or closed. Requests that were sent over it and have no response yet will not get one.</summary>
    public void OnClosed(long connection, TimeSpan now)
    {
        if (connection == _connection) OnLost(now);
        else _dialer.OnClosed(connection, now);
    }

    /// <summary>
    /// Handles a full node's notice that it reads nothing more from the connection, which means that no attempt without a response has been executed. The
    /// client disconnects.
    /// </summary>
    internal void OnConnectionRejected(long connection, TimeSpan now)
    {
        if (connection != _connection) return;
        _port.HangUp(connection);
        OnLost(now, CommandStatus.NoLeader);
    }

    /// <summary>
    /// Handles the response to an attempt. Responses over an abandoned connection are ignored, because their attempts have already been recorded as unknown.
    /// </summary>
    public void OnResult(long connection, ulong attempt, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply, TimeSpan now)
    {
        if (connection != _connection) return;
        OnContact(ShowsLeader(status), now);
        if (!leader.IsNone) _leader = leader;
        _pendingAttempts.Remove(attempt);
        _session.OnResult(attempt, status, reply, now);
        WatchForLeader(status, now);
    }

    /// <summary>Advances time: dials, retries, fails requests whose deadline has expired, and disconnects from a node that is not usable.</summary>
    public void Tick(TimeSpan now)
    {
        if (_isStopped) return;
        if (now >= _probeAt)
        {
            _probeAt = null;
            _session.Probe(now);
        }

        _session.Tick(now);
        TickReads(now);
        if (_connection != 0 && now >= LeaveAt()) Leave(now);
        if (_connection == 0) _dialer.Tick(now);
    }

    /// <summary>Completes all pending requests immediately, closes the session, and disconnects.</summary>
    public void Stop(TimeSpan now)
    {
        _isStopped = true;
        _session.Stop(now);
        _session.Close(now);
        StopReads();
        _dialer.Stop();
        if (_connection != 0) _port.HangUp(_connection);
        (_connection, Node) = (0, NodeId.None);
    }

    /// <summary>
    /// Returns true if a response shows that a leader has responded, false if no leader was found, and null if it shows neither. An unknown outcome counts as
    /// no leader found, because a node that receives the leader's messages but cannot reach it would give that response forever.
    /// </summary>
    private static bool? ShowsLeader(CommandStatus status) => status switch
    {
        CommandStatus.NoLeader or CommandStatus.Unknown => false,
        CommandStatus.Overloaded or CommandStatus.StorageFull or CommandStatus.Malformed => null,
        CommandStatus.Applied or CommandStatus.SessionExpired or CommandStatus.SequenceInvalid or CommandStatus.SessionWindowExceeded => true,
        _ => throw new InvariantViolationException($"unknown command status {status}"),
    };

    private void OnContact(bool? foundLeader, TimeSpan now)
    {
        _lastContactAt = now;
        _dialer.OnResponse();
        if (foundLeader == true) _home.OnServed();
        if (foundLeader == true) _lastServed = now;
        if (foundLeader == true) _leaderlessSince = null;
        else if (foundLeader == false) _leaderlessSince ??= now;
    }

    /// <summary>
    /// Probes for a new leader. Writes use backoff, and so would find a new leader long after its election. One of them is therefore retried as often as a
    /// read, which costs the log nothing while it is rejected. The first response from a leader ends the backoff of the others.
    /// </summary>
    private void WatchForLeader(CommandStatus status, TimeSpan now)
    {
        if (status == CommandStatus.NoLeader)
        {
            _awaitsLeader = true;
            _probeAt ??= now + _options.ReadRetryInterval;
        }
        else if (_awaitsLeader && ShowsLeader(status) == true)
        {
            (_awaitsLeader, _probeAt) = (false, null);
            _session.OnLeaderKnown(now);
        }
    }

    /// <summary>Returns the time at which the client should abandon the connected node, because it is silent or finds no leader.</summary>
    private TimeSpan LeaveAt()
    {
        TimeSpan at = TimeSpan.MaxValue;
        if (OldestPendingSentAt() is { } oldest) at = Max(oldest, _lastContactAt) + _options.SilenceTimeout;
        return _endpoints > 1 && _leaderlessSince is { } since ? Min(at, since + _options.LeaderlessMax) : at;
    }

    private TimeSpan? OldestPendingSentAt()
    {
        TimeSpan? attempt = _pendingAttempts.Oldest;
        TimeSpan? read = OldestRead();
        return attempt is null || read < attempt ? read : attempt;
    }

    private void Leave(TimeSpan now)
    {
        _port.HangUp(_connection);
        if (_leader != Node) _dialer.Prefer(_leader);
        OnLost(now);
    }

    /// <summary>Handles the loss of the connection. Attempts that were sent over it and got no response may have been executed (X4).</summary>
    private void OnLost(TimeSpan now, CommandStatus pendingStatus = CommandStatus.Unknown)
    {
        (_connection, Node, _leader) = (0, NodeId.None, NodeId.None);
        _dialer.Restart(now);
        ForgetSentReads();
        while (_pendingAttempts.TryTake(out ulong attempt)) _session.OnResult(attempt, pendingStatus, default, now);
    }

    private void Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        if (_connection != 0 && payload.Length > _payloadBytesMax)
            _session.OnResult(attempt, CommandStatus.Malformed, RejectionOfLength(payload.Length).Encode(), now);
        else if (_connection != 0 && _port.TrySend(_connection, attempt, kind, payload)) _pendingAttempts.Add(attempt, now);
        else _session.OnResult(attempt, CommandStatus.NoLeader, default, now);
    }

    private Rejection RejectionOfLength(int bytes) =>
        Rejection.BeyondLimits($"The request has {bytes} bytes; the node's limits allow {_payloadBytesMax} (raft.limits).");

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;

    private sealed class SessionPort(ClientRouter router) : ISessionPort
    {
        public void Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now) => router.Send(attempt, kind, payload, now);

        public void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply) => router._port.Complete(operation, outcome, reply);
    }
}
