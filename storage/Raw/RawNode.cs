using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Client;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Storage;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Raw;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;

namespace DEngine;

/// <summary>
/// One node without threads, sockets or a clock: the host carries its messages, gives it a disk and tells it the time (docs/guides/own-io.md). Hand in any number of
/// messages and requests, then call <see cref="Step"/>. One thread at a time. Every <c>now</c> is read from one monotonic clock, after the input has arrived.
/// </summary>
public sealed class RawNode : IDisposable
{
    /// <summary>The longest command, in bytes.</summary>
    public const int CommandBytesMax = 1 << 21;

    private readonly RawNodeOptions _options;
    private readonly ILogStorage _log;
    private readonly SnapshotFiles _snapshots;
    private readonly LogWork _logWork;
    private readonly SnapshotWork _snapshotWork;
    private readonly RawPorts _ports;
    private readonly Node _node;
    private readonly RawOrders _orders;
    private bool _hasInput = true;
    private bool _hasFailed;
    private bool _isDisposed;

    /// <summary>Starts a node from what its disk holds: nothing, or a snapshot and a log. Blocks on the disk.</summary>
    /// <param name="options">The node and its cluster.</param>
    /// <param name="disk">This node's alone. It stays the caller's, to be disposed of after the node.</param>
    /// <param name="stateMachine">New and empty at every start. It stays the caller's.</param>
    /// <param name="seed">Random, and new at every start: the identity of a new disk is drawn from it. Only a simulation may repeat it.</param>
    /// <param name="now">The instant of the start.</param>
    /// <exception cref="IOException">The disk is another node's, is damaged, or has failed.</exception>
    public RawNode(RawNodeOptions options, IDisk disk, IStateMachine stateMachine, ulong seed, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(stateMachine);
        NodeOptions settings = ToSettings(_options = options);
        var id = new NodeId(options.NodeId);
        var random = new DeterministicRandom(seed);
        bool isOnlyVoter = options.Voters.Count == 1 && !options.IsJoining;
        bool hasOwnLog = options.LogStorage is not null;
        if (hasOwnLog ? WriteAheadLog.IsIn(disk) : OwnLog.IsIn(disk))
            throw new IOException($"This disk was used {(hasOwnLog ? "without" : "with")} RawNodeOptions.LogStorage. Nothing has been changed. Start the node as before.");

        ulong identity = random.NextUInt64();
        DirectoryLife life = DirectoryIdentity.Begin(
            disk, new DirectoryOwner(options.ClusterId, id), WriteAheadLog.IsIn(disk) || OwnLog.IsIn(disk), () => identity, (uint)random.NextUInt64(), isOnlyVoter);
        _snapshots = new SnapshotFiles(disk);
        _log = options.LogStorage is { } makeLog
            ? new OwnLog(makeLog(life), disk)
            : new WriteAheadLog(disk, new WriteAheadLogOptions { Owner = life.Directory, Life = life.Incarnation.Starts, LifeKnown = life.InLog });
        try
        {
            NodeRecovery found = NodeRecovery.Read(_log, _snapshots, stateMachine, settings.Sessions, isOnlyVoter);

            // The longer promise of an earlier start may not be over yet (R3).
            DirectoryIdentity.OnLogOpened(disk, Math.Max(life.ProtectedMs, (uint)options.ElectionTimeout.TotalMilliseconds));
            _logWork = new LogWork(_log, new LogWorkOptions(), now);
            _snapshotWork = new SnapshotWork(_snapshots, SnapshotWork.RetainCount, () => _node!.BeginRestore());
            _ports = new RawPorts(options, _logWork, _snapshotWork);
            Warnings = [.. ContradictionsOf(options, found.Members)];
            var ports = new NodePorts(_ports, _ports, _ports, _ports, _ports) { DateMsAt = options.DateMsAt };
            _node = new Node(found.Begin(id, ListedIn(options), settings, stateMachine, life.Stamp), ports, random, now);
            _orders = new RawOrders(_node, options.RequestTimeout);
            foreach (string warning in Warnings) options.OnEvent?.Invoke(warning);
        }
        catch
        {
            CloseStorage();
            throw;
        }
    }

    /// <summary>The leader as this node knows it, or null.</summary>
    public uint? LeaderId => _node.Raft.Leader.IsNone ? null : _node.Raft.Leader.Value;

    /// <summary>
    /// The members as of the last entry that this node has applied, in order of id; empty until it has applied one. They are current after a <see cref="Read"/>.
    /// </summary>
    public IReadOnlyList<RawMember> Members => _node.Raft.MembershipAt(AppliedIndex) is { IsInitial: false } members
        ? Array.ConvertAll(members.Members.ToArray(), static member => new RawMember(member.Id.Value, member.Role != MembershipRole.Learner))
        : [];

    /// <summary>Where the options contradict what the disk held at the start, as text for a log. <see cref="RawNodeOptions.OnEvent"/> is told each too.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The last entry that the state machine has applied.</summary>
    public long AppliedIndex => _node.AppliedIndex;

    /// <summary>The last entry in the newest snapshot; 0 without one.</summary>
    public long SnapshotIndex => _node.Raft.Snapshot.Last.Index;

    /// <summary>When <see cref="Step"/> is due. If that is not in the future, step again without waiting.</summary>
    public TimeSpan NextStepAt => _hasInput || _snapshotWork.HasWork
        ? TimeSpan.Zero
        : TimeSpan.FromTicks(Math.Max(0, Math.Min(_node.NextDeadline.Ticks, _logWork.NextAt?.Ticks ?? long.MaxValue)));

    /// <summary>Hands in the bytes of one <see cref="RawMessage"/>, which need to be valid during the call only.</summary>
    /// <returns>False: the message is damaged, or is for another node or cluster, and was dropped.</returns>
    public bool Receive(ReadOnlySpan<byte> message, TimeSpan now)
    {
        ThrowIfEnded();
        if (Handshake.Parse(message, out ClientHello? hello, out int length) != HelloStatus.Ok || !IsForThisNode(hello!)) return false;
        ReadOnlySpan<byte> frame = message[length..];
        if (FrameParser.Parse(frame, FrameFormat.PeerFrameBytesMax) is not { Status: FrameStatus.Frame } whole || whole.Length != frame.Length) return false;
        _hasInput = _hasFailed = true;
        _node.Deliver(hello!.Sender, hello.Directory, frame, now);
        _hasFailed = false;
        return true;
    }

    /// <summary>Proposes a command, at any node. It is retried across changes of leader and applied at most once.</summary>
    /// <param name="command">For <see cref="IStateMachine.Apply"/>; copied. At most <see cref="CommandBytesMax"/> bytes.</param>
    /// <param name="now">The present instant.</param>
    public RawRequest Propose(ReadOnlySpan<byte> command, TimeSpan now)
    {
        ThrowIfEnded();
        ArgumentOutOfRangeException.ThrowIfGreaterThan(command.Length, CommandBytesMax, nameof(command));
        var request = new RawRequest();
        _hasInput = true;
        _node.SubmitOperation(_ports.Add(request), CommandBuffer.Copy(command), now + _options.RequestTimeout, now);
        return request;
    }

    /// <summary>Begins a linearizable read. When it is done, this node's state machine has every command that was done anywhere before this call.</summary>
    public RawRequest Read()
    {
        ThrowIfEnded();
        var request = new RawRequest();
        _hasInput = true;
        _node.SubmitRead(_ports.Add(request), ReadConsistency.Linearizable);
        return request;
    }

    /// <summary>
    /// Adds a running node that <see cref="RawNodeOptions.IsJoining"/> as a learner. Any member takes this order and the next three, and carries it to the
    /// leader. An order names a state and not a step, so it may be given again.
    /// </summary>
    /// <param name="nodeId">1 and up.</param>
    /// <param name="now">The present instant.</param>
    public RawRequest AddLearner(uint nodeId, TimeSpan now) => Order(MemberOrder.Join(Checked(nodeId), address: null), now);

    /// <summary>Makes a learner a voter, as soon as it has caught up.</summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest Promote(uint nodeId, TimeSpan now) => Order(MemberOrder.Change([Checked(nodeId)], []), now);

    /// <summary>Removes a member, if a majority of the remaining voters answers. A leader hands over first. Stop the removed node afterwards.</summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest Remove(uint nodeId, TimeSpan now) => Order(MemberOrder.Change([], [Checked(nodeId)]), now);

    /// <summary>Has a voter lead.</summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest TransferLeadership(uint nodeId, TimeSpan now) => Order(MemberOrder.Transfer(Checked(nodeId)), now);

    /// <summary>
    /// Lets a voter that has lost its disk vote again. Start it on an empty disk with <see cref="RawNodeOptions.IsJoining"/>, and give this order to the leader:
    /// the old member leaves, and the node joins, catches up and is promoted. After <see cref="RawOutcome.Unknown"/> ask again, and it goes on where it was.
    /// </summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest Replace(uint nodeId, TimeSpan now)
    {
        ThrowIfEnded();
        _hasInput = true;
        return _orders.Replace(Checked(nodeId), now);
    }

    /// <summary>
    /// Writes and syncs what the last step left for the disk, lets time pass, applies what is committed and answers requests. Blocks on the disk. After any
    /// exception the node must be disposed of, and may be started again from its disk.
    /// </summary>
    /// <returns>The messages to send. They may leave at once: a message that promises something is held back until that is on the disk.</returns>
    /// <exception cref="IOException">The disk has failed.</exception>
    public IReadOnlyList<RawMessage> Step(TimeSpan now)
    {
        ThrowIfEnded();
        (_hasInput, _hasFailed) = (false, true);
        if (_logWork.IsDue(now))
        {
            long ticket = _logWork.Step(now).Ticket;
            _node.IsStorageFull = _logWork.IsFull;
            _node.OnRoom(_logWork.FreeBytes);
            if (ticket > 0) _node.OnPersisted(ticket, now);
        }

        if (_snapshotWork.HasWork && _snapshotWork.Step() is { } result)
        {
            _node.OnSnapshot(result, now);
            if (result is SnapshotResult.Saved or SnapshotResult.NotSaved or SnapshotResult.Received) _ports.OnEvent(result);
        }

        _node.Tick(now);
        _orders.AdvanceReplacements(now);
        _node.Pump(now);
        _orders.AnswerOrders();
        _hasFailed = false;
        return _ports.TakeMessages();
    }

    /// <summary>Closes the log, and writes nothing more: what was acknowledged is on the disk already. Pending requests become unknown.</summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        _ports.AbandonRequests();
        _orders.Abandon();
        CloseStorage();
    }

    private static NodeOptions ToSettings(RawNodeOptions options)
    {
        Check(options.IsJoining || options.Voters.Contains(options.NodeId), "Voters must contain NodeId, unless the node IsJoining");
        Check(!options.IsJoining || (options.NodeId != 0 && options.Voters.Any(voter => voter != options.NodeId)), "A joining node needs a NodeId from 1 on, and another node in Voters");
        Check(!options.Voters.Contains(0u) && options.Voters.Distinct().Count() == options.Voters.Count, "Voters must be different numbers from 1 on");
        Check(Handshake.IsClusterId(options.ClusterId), "ClusterId must have 1 to 255 bytes of UTF-8");
        Check(options.ElectionTimeout > TimeSpan.Zero && options.RequestTimeout > TimeSpan.Zero, "ElectionTimeout and RequestTimeout must be above 0");
        Check(options.EntriesPerSnapshot > 0, "EntriesPerSnapshot must be 1 or more");
        TimeSpan election = options.ElectionTimeout;
        return new NodeOptions
        {
            Raft = new RaftOptions { ElectionTimeoutMin = election, ElectionTimeoutMax = election * 2, HeartbeatInterval = election / 10, LeaseDuration = election / 2 },
            Snapshots = new SnapshotPolicy { EntriesMax = options.EntriesPerSnapshot, RetainedEntries = options.EntriesPerSnapshot / 20, Patience = election },
            JoinsByItself = false,
        };

        void Check(bool isFine, string rule)
        {
            if (!isFine) throw new ArgumentException($"{rule}.", nameof(options));
        }
    }

    /// <summary>The members that a node goes by until its log names them.</summary>
    private static Membership ListedIn(RawNodeOptions options)
    {
        var self = new NodeId(options.NodeId);
        IEnumerable<Member> voters = options.Voters.Select(static voter => new Member(new NodeId(voter), MembershipRole.Voter));
        if (options.IsJoining) voters = voters.Where(voter => voter.Id != self).Append(new Member(self, MembershipRole.Learner, Address: RawPorts.AddressOf(self)));
        return new Membership(voters, isInitial: true);
    }

    /// <summary>The node starts all the same: its disk may be behind a change of the members that the options know already.</summary>
    private static IEnumerable<string> ContradictionsOf(RawNodeOptions options, Membership? stored)
    {
        if (stored is null) yield break;
        uint[] voters = [.. stored.Voters.ToArray().Select(static voter => voter.Value)];
        bool agrees = options.IsJoining ? options.Voters.All(voter => voter == options.NodeId || voters.Contains(voter)) : options.Voters.Order().SequenceEqual(voters.Order());
        if (!agrees)
        {
            yield return $"RawNodeOptions.Voters is [{string.Join(", ", options.Voters)}], and the disk of node {options.NodeId} has the voters [{string.Join(", ", voters)}]. "
                + "The disk counts. To change the members, call AddLearner, Promote or Remove.";
        }

        if (stored.WasRemoved(new NodeId(options.NodeId))) yield return $"Node {options.NodeId} has been removed from its cluster. Start it on an empty disk with IsJoining, and call AddLearner.";
    }

    private static NodeId Checked(uint nodeId)
    {
        ArgumentOutOfRangeException.ThrowIfZero(nodeId);
        return new NodeId(nodeId);
    }

    private RawRequest Order(MemberOrder order, TimeSpan now)
    {
        ThrowIfEnded();
        _hasInput = true;
        return _orders.Submit(order, now);
    }

    /// <summary>The sender need not be a member: this node's log may not name its leader yet.</summary>
    private bool IsForThisNode(ClientHello hello) =>
        hello.ClusterId == _options.ClusterId && hello.Target == _node.Id && hello.Sender != _node.Id && !hello.Sender.IsNone
        && hello.VersionMin <= Handshake.WireVersion && hello.VersionMax >= Handshake.WireVersion;

    private void ThrowIfEnded()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (_hasFailed) throw new InvalidOperationException($"Node {_options.NodeId} has failed, or is inside another call. Dispose of it, and start a new one from its disk.");
    }

    private void CloseStorage()
    {
        using (_snapshots) _log.Dispose();
    }
}
