using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>
/// Everything that a client outside the cluster decides: which endpoint it talks to and when it leaves it for another, which requests are sent again over
/// which connection, and what each one comes to. Done, certainly not done, or unknown: what was sent over a connection that broke may have been done, what
/// was never sent or was refused in every attempt has not been. Pure, like the node: time and chance are handed in, sockets are the port's. Used by the native
/// client and by the simulated ones. One thread at a time.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ClientRouter
{
    private readonly ClientRouterOptions _options;
    private readonly IClientPort _port;
    private readonly SessionClient _session;
    private readonly Dialer _dialer;
    private readonly HomeCluster _home;
    private int _endpoints;
    private readonly UnansweredAttempts _unanswered = new();
    private long _connection;
    private int _payloadBytesMax;
    private TimeSpan _connectedAt;
    private TimeSpan _lastHeard;
    private TimeSpan _lastServed;
    private TimeSpan? _leaderlessSince;
    private TimeSpan? _probeAt;
    private bool _awaitsLeader;
    private NodeId _leader;
    private NodeIdentity _directory;
    private bool _isStopped;

    /// <param name="endpoints">How many there are; at least one. Any node will do for any request.</param>
    /// <param name="options">Times and limits.</param>
    /// <param name="port">The way to nodes and back to the user.</param>
    /// <param name="random">Unpredictable: two clients that lose a node at once do not come back at once, and answers to an earlier life find nothing.</param>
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

    /// <summary>The node at the other end of the connection; none while there is no connection.</summary>
    public NodeId Node { get; private set; }

    /// <summary>The connection that the client works over; 0: none.</summary>
    internal long Connection => _connection;

    /// <summary>Requests under way or waiting.</summary>
    public int Count => _session.Count + _reads.Count;

    /// <summary>When <see cref="Tick"/> next has something to do; null: not before something happens.</summary>
    public TimeSpan? NextDeadline
    {
        get
        {
            if (_isStopped) return null;
            TimeSpan next = _session.NextDeadline ?? TimeSpan.MaxValue;
            next = Min(next, NextOfReads());
            if (_probeAt is { } probe && _session.Count > 0) next = Min(next, probe);
            next = Min(next, _connection == 0 ? _dialer.NextDeadline : LeaveAt());
            return next == TimeSpan.MaxValue ? null : next;
        }
    }

    /// <summary>Starts a write. Given back exactly once, by its deadline at the latest.</summary>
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

    /// <summary>There are so many endpoints from now on.</summary>
    internal void SetEndpoints(int count)
    {
        _endpoints = count;
        _dialer.Resize(count);
    }

    /// <summary>A dialled node has greeted, and said how long a payload it takes.</summary>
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
        _lastHeard = now;
        _leaderlessSince = null;
        _session.OnLeaderKnown(now);
        _session.Tick(now);
        SendReads(now);
    }

    /// <summary>The same as <see cref="OnConnected"/>, for a node that has said which directory it runs on, and of which history.</summary>
    /// <returns>False: the node belongs to another cluster than the client has worked with, and the connection is closed.</returns>
    public bool OnGreeted(long connection, NodeId node, NodeIdentity directory, HistoryId history, TimeSpan now, int payloadBytesMax = int.MaxValue)
    {
        // Up to one dial in three is out of turn, for an endpoint that the client was given.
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

    /// <summary>A node has named the members. If it is none of them it is left: it would answer eventual reads from a state that no write reaches.</summary>
    /// <returns>False: the client has left it.</returns>
    public bool OnMembers(long connection, IReadOnlyList<MemberEndpoint> members, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(members);
        if (connection != _connection) return true;
        _home.Learn(members);

        // A full list may have been cut.
        bool isOutsider = !_directory.IsNone && members.Count is > 0 and < ClientMembers.CountMax && members.All(member => member.Directory != _directory);
        if (!isOutsider || _endpoints == 1) return true;
        Leave(now);
        return false;
    }

    /// <summary>A node has ended a watch because it stops, is cut off or has no room for it. It is left, unless it is the only endpoint.</summary>
    internal void OnUnfit(long connection, TimeSpan now)
    {
        if (connection == _connection && _endpoints > 1) Leave(now);
    }

    /// <summary>
    /// A request that cannot wait for <see cref="ClientRouterOptions.SilenceTimeout"/> has had no answer for so long. The node is left if it has had all of that
    /// time, and no leader has answered through it in the second half. A wait that is not much longer than a redial is no reason.
    /// </summary>
    internal void LeaveIfSilent(TimeSpan unanswered, TimeSpan now)
    {
        if (_connection == 0 || _endpoints == 1 || unanswered < 4 * _options.RedialMin) return;
        if (_connectedAt <= now - unanswered && _lastServed < now - (unanswered / 2)) Leave(now);
    }

    /// <summary>Whether the client works over this connection.</summary>
    public bool Uses(long connection) => connection == _connection;

    /// <summary>A connection did not come about, or is over: what was sent over it and not answered will not be.</summary>
    public void OnClosed(long connection, TimeSpan now)
    {
        if (connection == _connection) OnLost(now);
        else _dialer.OnClosed(connection, now);
    }

    /// <summary>A full node has said that it reads nothing more of the connection, so no unanswered attempt has been done. It is left.</summary>
    internal void OnTurnedAway(long connection, TimeSpan now)
    {
        if (connection != _connection) return;
        _port.HangUp(connection);
        OnLost(now, CommandStatus.NoLeader);
    }

    /// <summary>An attempt was answered. Answers over a connection that has been left are ignored: what they answer has been given up as unknown.</summary>
    public void OnResult(long connection, ulong attempt, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply, TimeSpan now)
    {
        if (connection != _connection) return;
        Heard(ProofOf(status), now);
        if (!leader.IsNone) _leader = leader;
        _unanswered.Remove(attempt);
        _session.OnResult(attempt, status, reply, now);
        WatchForLeader(status, now);
    }

    /// <summary>Lets time pass: dials, repeats, gives up what has come to its deadline, leaves a node that is of no use.</summary>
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

    /// <summary>Gives everything back to its user now, closes the session, and hangs up.</summary>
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
    /// What an answer says of the cluster behind the node. A leader has answered, or none was found; null: it says nothing of that. An attempt that is unknown
    /// says that none was found: a node whose messages do not reach the leader that it hears answers so for ever.
    /// </summary>
    private static bool? ProofOf(CommandStatus status) => status switch
    {
        CommandStatus.NoLeader or CommandStatus.Unknown => false,
        CommandStatus.Overloaded or CommandStatus.StorageFull or CommandStatus.Malformed => null,
        CommandStatus.Applied or CommandStatus.SessionExpired or CommandStatus.SequenceInvalid or CommandStatus.SessionWindowExceeded => true,
        _ => throw new InvariantViolationException($"unknown command status {status}"),
    };

    private void Heard(bool? foundLeader, TimeSpan now)
    {
        _lastHeard = now;
        _dialer.OnHeard();
        if (foundLeader == true) _home.OnServed();
        if (foundLeader == true) _lastServed = now;
        if (foundLeader == true) _leaderlessSince = null;
        else if (foundLeader == false) _leaderlessSince ??= now;
    }

    /// <summary>
    /// Writes back off, and would find a new leader long after its election. So one of them is repeated as often as a read, which costs the log nothing while
    /// it is refused, and the first answer of a leader ends the wait of the others.
    /// </summary>
    private void WatchForLeader(CommandStatus status, TimeSpan now)
    {
        if (status == CommandStatus.NoLeader)
        {
            _awaitsLeader = true;
            _probeAt ??= now + _options.ReadRetryInterval;
        }
        else if (_awaitsLeader && ProofOf(status) == true)
        {
            (_awaitsLeader, _probeAt) = (false, null);
            _session.OnLeaderKnown(now);
        }
    }

    /// <summary>When the node at the other end is of no use any more: it is silent, or finds no leader.</summary>
    private TimeSpan LeaveAt()
    {
        TimeSpan at = TimeSpan.MaxValue;
        if (OldestUnanswered() is { } oldest) at = Max(oldest, _lastHeard) + _options.SilenceTimeout;
        return _endpoints > 1 && _leaderlessSince is { } since ? Min(at, since + _options.LeaderlessMax) : at;
    }

    private TimeSpan? OldestUnanswered()
    {
        TimeSpan? attempt = _unanswered.Oldest;
        TimeSpan? read = OldestRead();
        return attempt is null || read < attempt ? read : attempt;
    }

    private void Leave(TimeSpan now)
    {
        _port.HangUp(_connection);
        if (_leader != Node) _dialer.Prefer(_leader);
        OnLost(now);
    }

    /// <summary>What was sent over the connection and not answered may have been done (X4).</summary>
    private void OnLost(TimeSpan now, CommandStatus ofUnanswered = CommandStatus.Unknown)
    {
        (_connection, Node, _leader) = (0, NodeId.None, NodeId.None);
        _dialer.Restart(now);
        ForgetSentReads();
        while (_unanswered.TryTake(out ulong attempt)) _session.OnResult(attempt, ofUnanswered, default, now);
    }

    private void Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        if (_connection != 0 && payload.Length > _payloadBytesMax) _session.OnResult(attempt, CommandStatus.Malformed, RefusalOfLength(payload.Length).Encode(), now);
        else if (_connection != 0 && _port.TrySend(_connection, attempt, kind, payload)) _unanswered.Add(attempt, now);
        else _session.OnResult(attempt, CommandStatus.NoLeader, default, now);
    }

    private Refusal RefusalOfLength(int bytes) => Refusal.BeyondLimits($"The request has {bytes} bytes; the node's limits allow {_payloadBytesMax} (raft.limits).");

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;

    private sealed class SessionPort(ClientRouter router) : ISessionPort
    {
        public void Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now) => router.Send(attempt, kind, payload, now);

        public void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply) => router._port.Complete(operation, outcome, reply);
    }
}
