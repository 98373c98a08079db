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
/// A Raft node that has no threads, sockets or clock of its own. The host delivers its messages, provides its disk and passes in the time. Submit any number of
/// messages and requests, and then call <see cref="Step"/>.
/// </summary>
/// <remarks>
/// Use the node from one thread at a time. Read every <c>now</c> argument from the same monotonic clock, after the input has arrived. See
/// docs/guides/own-io.md.
/// </remarks>
/// <example>
/// <code>
/// using System.Diagnostics;
/// using DEngine;
/// using DEngine.Core.StateMachine;
/// using DEngine.Storage.Disk;
///
/// var clock = Stopwatch.StartNew();
/// var counter = new Counter();
/// using var disk = new MemoryDisk();
/// using var node = new RawNode(new RawNodeOptions { NodeId = 1, Voters = [1] }, disk, counter, (ulong)Random.Shared.NextInt64(), clock.Elapsed);
/// RawRequest request = node.Propose(counter.Encode(5), clock.Elapsed);
/// while (request.Outcome == RawOutcome.Pending)
/// {
///     if (node.NextStepAt > clock.Elapsed) Thread.Sleep(1);
///     else node.Step(clock.Elapsed); // With several nodes, pass each returned message to Receive on the node that it is addressed to.
/// }
/// Console.WriteLine($"{request.Outcome}: the total is {counter.State}");
///
/// sealed class Counter() : JsonStateMachine&lt;long, long, long&gt;(initial: 0)
/// {
///     protected override (long, long) Apply(long total, long amount, ApplyContext context) => (total + amount, total + amount);
/// }
/// </code>
/// </example>
public sealed class RawNode : IDisposable
{
    /// <summary>The maximum size of a command, in bytes (2 MiB).</summary>
    public const int CommandBytesMax = 1 << 21;

    private readonly RawNodeOptions _options;
    private readonly ILogStorage _log;
    private readonly SnapshotFiles _snapshots;
    private readonly LogWork _logWork;
    private readonly SnapshotWork _snapshotWork;
    private readonly RawPorts _ports;
    private readonly Node _node;
    private readonly RawAdminRequests _adminRequests;
    private bool _hasInput = true;
    private bool _hasFailed;
    private bool _isDisposed;

    /// <summary>Starts a node from the snapshot and log on its disk, or as a new node if the disk is empty. Blocks on disk I/O.</summary>
    /// <param name="options">The options for the node and its cluster.</param>
    /// <param name="disk">The disk, which no other node may use. The caller owns it, and must dispose of it after the node.</param>
    /// <param name="stateMachine">
    /// The state machine, which must be a new, empty instance at every startup. The caller keeps ownership of it. If it declares a version
    /// (<see cref="IVersionedStateMachine"/>), the node ignores the version, and reports that in <see cref="Warnings"/>.
    /// </param>
    /// <param name="seed">
    /// A random seed, from which the identity of a new disk is generated. Use a new seed at every startup. Only a simulation may reuse one.
    /// </param>
    /// <param name="now">The current time on the host's monotonic clock.</param>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    /// <exception cref="IOException">The disk belongs to another node, is corrupted, or has failed.</exception>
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
        if (hasOwnLog ? WriteAheadLog.IsIn(disk) : CustomLogGuard.IsIn(disk))
            throw new IOException($"This disk was previously used {(hasOwnLog ? "without" : "with")} RawNodeOptions.LogStorage, and that choice cannot be "
                + "changed. Nothing has been changed on the disk. Start the node with its previous log storage.");

        ulong identity = random.NextUInt64();
        DirectoryLife incarnation = DirectoryIdentity.Begin(
            disk, new DirectoryOwner(options.ClusterId, id), WriteAheadLog.IsIn(disk) || CustomLogGuard.IsIn(disk),
            () => identity, (uint)random.NextUInt64(), isOnlyVoter);
        _snapshots = new SnapshotFiles(disk);
        _log = options.LogStorage is { } makeLog
            ? new CustomLogGuard(makeLog(incarnation), disk)
            : new WriteAheadLog(
                disk, new WriteAheadLogOptions { Owner = incarnation.Directory, Incarnation = incarnation.Incarnation.Starts, LifeKnown = incarnation.InLog });
        try
        {
            NodeRecovery found = NodeRecovery.Read(_log, _snapshots, stateMachine, settings.Sessions, isOnlyVoter);

            // The longer election timeout that an earlier incarnation promised to wait may not have expired yet (R3).
            DirectoryIdentity.OnLogOpened(disk, Math.Max(incarnation.ProtectedMs, (uint)options.ElectionTimeout.TotalMilliseconds));
            _logWork = new LogWork(_log, new LogWorkOptions(), now);
            _snapshotWork = new SnapshotWork(_snapshots, SnapshotWork.RetainCount, () => _node!.BeginRestore());
            _ports = new RawPorts(options, _logWork, _snapshotWork);
            Warnings = [.. ContradictionsOf(options, found.Members), .. UnsupportedFeaturesOf(stateMachine)];
            var ports = new NodePorts(_ports, _ports, _ports, _ports, _ports) { DateMsAt = options.DateMsAt };
            _node = new Node(found.Begin(id, ListedIn(options), settings, stateMachine, incarnation.Stamp), ports, random, now);
            _adminRequests = new RawAdminRequests(_node, options.RequestTimeout);
            foreach (string warning in Warnings) options.OnEvent?.Invoke(warning);
        }
        catch
        {
            CloseStorage();
            throw;
        }
    }

    /// <summary>Gets the ID of the leader as known to this node, or null if it knows of no leader.</summary>
    public uint? LeaderId => _node.Raft.Leader.IsNone ? null : _node.Raft.Leader.Value;

    /// <summary>
    /// Gets the cluster's members as of the last entry that this node has applied, ordered by ID. The list is empty until the node has applied an entry. To
    /// make sure that it is up to date, complete a <see cref="Read"/> first.
    /// </summary>
    public IReadOnlyList<RawMember> Members => _node.Raft.MembershipAt(AppliedIndex) is { IsInitial: false } members
        ? Array.ConvertAll(members.Members.ToArray(), static member => new RawMember(member.Id.Value, member.Role != MembershipRole.Learner))
        : [];

    /// <summary>
    /// Gets log messages that describe any conflicts between the options and the data found on disk at startup, and any feature of the state machine that a
    /// raw node does not support. Each message is also passed to <see cref="RawNodeOptions.OnEvent"/>.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>Gets the index of the last log entry that the state machine has applied.</summary>
    public long AppliedIndex => _node.AppliedIndex;

    /// <summary>Gets the index of the last log entry in the newest snapshot, or 0 if there is no snapshot.</summary>
    public long SnapshotIndex => _node.Raft.Snapshot.Last.Index;

    /// <summary>Gets the time at which <see cref="Step"/> must next be called. If that time is not in the future, call it immediately.</summary>
    public TimeSpan NextStepAt => _hasInput || _snapshotWork.HasWork
        ? TimeSpan.Zero
        : TimeSpan.FromTicks(Math.Max(0, Math.Min(_node.NextDeadline.Ticks, _logWork.NextAt?.Ticks ?? long.MaxValue)));

    /// <summary>Delivers the bytes of one <see cref="RawMessage"/> to this node. The bytes need to remain valid only during the call.</summary>
    /// <returns>
    /// True if the message was accepted. False if it was dropped because it is corrupted, is addressed to another node or cluster, or comes from a release
    /// older than the previous one.
    /// </returns>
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

    /// <summary>Proposes a command. You can call this method on any node. The command is retried across leader changes, and is applied at most once.</summary>
    /// <param name="command">
    /// The command to pass to <see cref="IStateMachine.Apply"/>, of at most <see cref="CommandBytesMax"/> bytes. The bytes are copied.
    /// </param>
    /// <param name="now">The current time on the host's monotonic clock.</param>
    public RawRequest Propose(ReadOnlySpan<byte> command, TimeSpan now)
    {
        ThrowIfEnded();
        ArgumentOutOfRangeException.ThrowIfGreaterThan(command.Length, CommandBytesMax, nameof(command));
        var request = new RawRequest();
        _hasInput = true;
        _node.SubmitOperation(_ports.Add(request), CommandBuffer.Copy(command), now + _options.RequestTimeout, now);
        return request;
    }

    /// <summary>
    /// Starts a linearizable read. When the request's outcome is <see cref="RawOutcome.Done"/>, this node's state machine reflects every command that completed
    /// on any node before this call.
    /// </summary>
    public RawRequest Read()
    {
        ThrowIfEnded();
        var request = new RawRequest();
        _hasInput = true;
        _node.SubmitRead(_ports.Add(request), ReadConsistency.Linearizable);
        return request;
    }

    /// <summary>
    /// Adds a running node that was started with <see cref="RawNodeOptions.IsJoining"/> to the cluster as a learner. You can call this method on any member,
    /// which forwards the request to the leader. The request is idempotent, so it can be retried.
    /// </summary>
    /// <param name="nodeId">The ID of the target node, which must be at least 1.</param>
    /// <param name="now">The current time on the host's monotonic clock.</param>
    public RawRequest AddLearner(uint nodeId, TimeSpan now) => SubmitAdminRequest(AdminRequest.Join(Checked(nodeId), address: null), now);

    /// <summary>Promotes a learner to a voter as soon as it has caught up. You can call this method on any member, and can safely retry it.</summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest Promote(uint nodeId, TimeSpan now) => SubmitAdminRequest(AdminRequest.Change([Checked(nodeId)], []), now);

    /// <summary>
    /// Removes a member, provided that a majority of the remaining voters responds; if the member is the leader, it first transfers leadership. You can call
    /// this method on any member, and can safely retry it. Stop the removed node afterward.
    /// </summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest Remove(uint nodeId, TimeSpan now) => SubmitAdminRequest(AdminRequest.Change([], [Checked(nodeId)]), now);

    /// <summary>Transfers leadership to the specified voter. You can call this method on any member, and can safely retry it.</summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest TransferLeadership(uint nodeId, TimeSpan now) => SubmitAdminRequest(AdminRequest.Transfer(Checked(nodeId)), now);

    /// <summary>
    /// Replaces a voter that has lost its disk: removes the old member, adds the node as a learner, and promotes it when it has caught up. Start the node on an
    /// empty disk with <see cref="RawNodeOptions.IsJoining"/>, and call this method on the leader. If the outcome is <see cref="RawOutcome.Unknown"/>, call it
    /// again to resume.
    /// </summary>
    /// <inheritdoc cref="AddLearner" path="/param"/>
    public RawRequest Replace(uint nodeId, TimeSpan now)
    {
        ThrowIfEnded();
        _hasInput = true;
        return _adminRequests.Replace(Checked(nodeId), now);
    }

    /// <summary>
    /// Advances the node: writes and fsyncs the data from the previous step, processes timeouts, applies committed entries and completes requests. Blocks on
    /// disk I/O. After any exception, you must dispose of the node, and can then restart it from its disk.
    /// </summary>
    /// <returns>
    /// The messages to send. You can send them immediately, because the node holds back a message until the state that it depends on is durable.
    /// </returns>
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
        _adminRequests.AdvanceReplacements(now);
        _node.Pump(now);
        _adminRequests.CompleteRequests();
        _hasFailed = false;
        return _ports.TakeMessages();
    }

    /// <summary>
    /// Closes the log without further writes, because all acknowledged data is already durable. The outcome of pending requests becomes
    /// <see cref="RawOutcome.Unknown"/>.
    /// </summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        _ports.AbandonRequests();
        _adminRequests.Abandon();
        CloseStorage();
    }

    private static NodeOptions ToSettings(RawNodeOptions options)
    {
        Check(options.IsJoining || options.Voters.Contains(options.NodeId), "Voters must contain NodeId, unless IsJoining is true");
        Check(
            !options.IsJoining || (options.NodeId != 0 && options.Voters.Any(voter => voter != options.NodeId)),
            "If IsJoining is true, NodeId must be at least 1, and Voters must contain another node");
        Check(!options.Voters.Contains(0u) && options.Voters.Distinct().Count() == options.Voters.Count, "Voters must contain distinct node IDs of at least 1");
        Check(Handshake.IsClusterId(options.ClusterId), "ClusterId must be 1 to 255 bytes of UTF-8");
        Check(options.ElectionTimeout > TimeSpan.Zero && options.RequestTimeout > TimeSpan.Zero, "ElectionTimeout and RequestTimeout must be positive");
        Check(options.EntriesPerSnapshot > 0, "EntriesPerSnapshot must be 1 or more");
        TimeSpan election = options.ElectionTimeout;
        return new NodeOptions
        {
            Raft = new RaftOptions
            {
                ElectionTimeoutMin = election,
                ElectionTimeoutMax = election * 2,
                HeartbeatInterval = election / 10,
                LeaseDuration = election / 2,
            },
            Snapshots = new SnapshotPolicy { EntriesMax = options.EntriesPerSnapshot, RetainedEntries = options.EntriesPerSnapshot / 20, Patience = election },
            JoinsByItself = false,
        };

        void Check(bool isFine, string rule)
        {
            if (!isFine) throw new ArgumentException($"{rule}.", nameof(options));
        }
    }

    /// <summary>Returns the membership that a node uses until its log contains one.</summary>
    private static Membership ListedIn(RawNodeOptions options)
    {
        var self = new NodeId(options.NodeId);
        IEnumerable<Member> voters = options.Voters.Select(static voter => new Member(new NodeId(voter), MembershipRole.Voter));
        if (options.IsJoining)
            voters = voters.Where(voter => voter.Id != self).Append(new Member(self, MembershipRole.Learner, Address: RawPorts.AddressOf(self)));
        return new Membership(voters, isInitial: true);
    }

    /// <summary>
    /// Returns warnings about conflicts between the options and the stored membership. The node starts anyway, because its disk may not yet have a membership
    /// change that the options already reflect.
    /// </summary>
    private static IEnumerable<string> ContradictionsOf(RawNodeOptions options, Membership? stored)
    {
        if (stored is null) yield break;
        uint[] voters = [.. stored.Voters.ToArray().Select(static voter => voter.Value)];
        bool agrees = options.IsJoining
            ? options.Voters.All(voter => voter == options.NodeId || voters.Contains(voter))
            : options.Voters.Order().SequenceEqual(voters.Order());
        if (!agrees)
        {
            yield return $"RawNodeOptions.Voters is [{string.Join(", ", options.Voters)}], but the voters stored on the disk of node {options.NodeId} are "
                + $"[{string.Join(", ", voters)}]. The stored membership takes precedence. To change the membership, call AddLearner, Promote or Remove.";
        }

        if (stored.WasRemoved(new NodeId(options.NodeId)))
            yield return $"Node {options.NodeId} has been removed from its cluster. To add it again, start it on an empty disk with IsJoining = true, "
                + "and call AddLearner.";
    }

    /// <summary>
    /// Returns a warning if the state machine declares a version, which a raw node ignores. Enforcing the version would change what existing logs mean, and
    /// would reject commands that run today.
    /// </summary>
    private static IEnumerable<string> UnsupportedFeaturesOf(IStateMachine stateMachine)
    {
        if (stateMachine is not IVersionedStateMachine { Version: > 0 } versioned) yield break;
        yield return $"RawNode ignores the version that {stateMachine.GetType().Name} declares ({versioned.Version}). ApplyContext.Version is always 0, "
            + "VersionOf and OnVersionRaised are never called, and snapshots are not compared between nodes. Deploy new code to every node before you propose "
            + "a command that needs it, and implement StateDigest to detect a diverged replica. See docs/guides/own-io.md.";
    }

    private static NodeId Checked(uint nodeId)
    {
        ArgumentOutOfRangeException.ThrowIfZero(nodeId);
        return new NodeId(nodeId);
    }

    private RawRequest SubmitAdminRequest(AdminRequest adminRequest, TimeSpan now)
    {
        ThrowIfEnded();
        _hasInput = true;
        return _adminRequests.Submit(adminRequest, now);
    }

    /// <summary>
    /// Returns true if the handshake is valid for this node. The sender need not be a member, because this node's log may not include its leader yet.
    /// </summary>
    private bool IsForThisNode(ClientHello hello) =>
        hello.ClusterId == _options.ClusterId && hello.Target == _node.Id && hello.Sender != _node.Id && !hello.Sender.IsNone
        && hello.VersionMin <= Handshake.WireVersion && hello.VersionMax >= Handshake.WireVersion && !HandshakePolicy.IsTooOld(hello);

    private void ThrowIfEnded()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (_hasFailed) throw new InvalidOperationException(
            $"Node {_options.NodeId} has failed, or was called while another call was in progress. Dispose of it, and create a new RawNode with the same "
            + "disk.");
    }

    private void CloseStorage()
    {
        using (_snapshots) _log.Dispose();
    }
}
