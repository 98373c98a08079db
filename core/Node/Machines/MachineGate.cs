using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Nodes.Machines;

/// <summary>Keeps a command out of the log unless every member can apply it (U7).</summary>
internal sealed class MachineGate(StateMachineSet set, Replica replica, ServiceFeeds feeds, RaftNode raft, INetwork network, NodeOptions options)
{
    /// <summary>
    /// The words (names of commands and of their members) that this application's code has, but the cluster's version or a member lacks. Each maps to the
    /// rejection for a command that uses it.
    /// </summary>
    private readonly Dictionary<string, Rejection> _unknown = new(StringComparer.Ordinal);
    private readonly MachineBackpressure _backpressure = new(set, replica, feeds, raft, network, options);
    private int _changes = -1;
    private int _version;
    private TimeSpan? _waitsUntil;

    /// <summary>The log of this term contains no announcement that <see cref="FindOlderMemberInLog"/> looks for, up to and including this index.</summary>
    private (long Term, long Index) _searched;

    private string Name => replica.Name;

    /// <param name="command">A command for this state machine.</param>
    /// <param name="isOfHandler">Whether the command was sent by a handler on this node, of any state machine.</param>
    /// <param name="now">The time of the attempt.</param>
    /// <param name="user">The user who sent the command, or null if there is none.</param>
    public Rejection? RejectionOf(ClassifiedCommand command, bool isOfHandler, TimeSpan now, string? user)
    {
        if (replica.Code is not { } code) return Reject(RejectionCause.MachineMissing, mayBeTransient: replica.Record.IsUsed);
        if ((RejectionForHalt(now) ?? RejectionForBuild() ?? RejectionForMembers(now) ?? RejectionForBacklog(now)) is { } rejection) return rejection;

        // Capacity is freed by a handler's progress, which needs the handler's commands. So only callers' commands are held back (U14).
        bool isOfNode = command.IsServiceBookkeeping;
        if (!isOfNode && raft.IsLeader && code.Service is { } service && !service.Applied.Events.Has(service.Setup))
            return Reject(RejectionCause.HandlersUnregistered, mayBeTransient: true);
        bool isOfCaller = !isOfNode && !isOfHandler && !(command.Kind == CommandKind.Service && ServiceCommand.IsCallOfHandler(command.Body));
        if (isOfCaller && _backpressure.RejectionOfGrowth(now) is { } ofGrowth && !code.Shrinks(command)) return ofGrowth;
        if (isOfCaller && command.Kind == CommandKind.Service && RejectionForKeys(code.Service, command, user, now) is { } ofKeys) return ofKeys;
        if (_changes != set.Changes) Refresh(code);
        if (raft.IsLeader && !replica.Record.IsUsed && FindOlderMemberInLog() is { } older)
            return Reject(RejectionCause.MachinesUnannounced, mayBeTransient: true).At(older);
        if (command.Kind == CommandKind.Batch) return RejectionOfBatch(code, command.Body);
        if (_unknown.Count > 0 && UnknownWordIn(code.Commands!, command) is { } word) return _unknown[word];
        if (code.Commands is null && command.Kind == CommandKind.Custom && code.Version > _version && code.CanApply(command.Body, out int needed))
            return RejectionOfVersion(needed);
        return null;
    }

    /// <summary>Whether the leader may propose its own entries for the state machine.</summary>
    public bool IsOpen(TimeSpan now) => (RejectionForHalt(now) ?? RejectionForBuild() ?? RejectionForMembers(now)) is null;

    /// <inheritdoc cref="MachineBackpressure"/>
    public MachineBackpressure Backpressure => _backpressure;

    /// <summary>Whether a voter may still break the tie between replicas that differ.</summary>
    public bool MayBeDecided => replica.Record.Comparison is { DisputedIndex: > 0 } comparison
        && Array.Exists(set.Registry.Voters, voter => comparison.Awaits(voter) && Runs(voter));

    /// <summary>Returns true if a member is reachable and has not reported that its replica is halted.</summary>
    private bool Runs(NodeId member) => member == raft.Id ? replica.IsRunning : network.IsConnected(member) && !replica.Record.Halts.ContainsKey(member.Value);

    /// <param name="cause">The cause of the rejection.</param>
    /// <param name="mayBeTransient">Whether the condition may clear without an operator, so that the command is worth retrying.</param>
    private Rejection Reject(RejectionCause cause, bool mayBeTransient = false) =>
        new(mayBeTransient ? CommandStatus.NoLeader : CommandStatus.Malformed, cause) { Machine = Name };

    private Rejection Halted(string reason, bool mayBeTransient) => Reject(RejectionCause.Halted, mayBeTransient) with { Subject = reason };

    /// <summary>
    /// Returns a word in the command that is in <see cref="_unknown"/>, or null if there is none. The response to an external call is checked like a caller's
    /// command, because it comes from the leader's handler, whose code may be newer than a member's.
    /// </summary>
    private string? UnknownWordIn(Vocabulary words, ClassifiedCommand command)
    {
        if (command.Kind == CommandKind.Custom) return words.FindIn(command.Body, _unknown.ContainsKey);
        return command.ReadServiceCommand() switch
        {
            ServiceCommand.Call call => words.FindIn(call, _unknown.ContainsKey),
            ServiceCommand.EndCall { Outcome: CallOutcome.Answered } end =>
                words.FindIn(end.Body.Span, CallType.ResponseNameOf(end.Message), _unknown.ContainsKey),
            _ => null,
        };
    }

    private Rejection? RejectionOfBatch(NamedStateMachine code, ReadOnlySpan<byte> body) =>
        code.Version > _version ? RejectionOfVersion(BatchChecks.VersionOf(code, body)) : null;

    private Rejection? RejectionOfVersion(int needed) =>
        needed > _version ? Reject(RejectionCause.VersionNotRaised) with { Amount = needed, Limit = _version } : null;

    private Rejection? RejectionForKeys(ServiceCore? service, ClassifiedCommand command, string? user, TimeSpan now)
    {
        if (service is null) return null;
        (RememberedKeys keys, IdempotencyBounds bounds, FeatureLevel level) = (service.Applied.Keys, service.KeyBounds, raft.Membership.Level);
        TimeSpan time = raft.ClusterTimeAt(now) + set.TimeAhead;
        bool hasTooMany = keys.HasTooManyEvicted(time, bounds, user);
        if (!hasTooMany && !keys.IsFullAt(time, bounds, user, level)) return null;
        if (command.ReadServiceCommand() is not ServiceCommand.Call { IdempotencyKey: not "" } call || service.Remembers(call, user, level)) return null;
        return new(CommandStatus.Overloaded, RejectionCause.IdempotencyKeys)
        {
            Machine = Name,
            Subject = user ?? "",
            Limit = bounds.BytesMax,
            Amount = hasTooMany ? keys.Evicted.Count : 0,
        };
    }

    private Rejection? RejectionForHalt(TimeSpan now)
    {
        if (replica.Cancellation.IsBeingDecided) return Halted(replica.Outage ?? "", mayBeTransient: true);
        if (!replica.IsRunning) return Halted(replica.Outage!, mayBeTransient: replica.IsRecovering || Array.Exists(set.Registry.Voters, Runs));
        if (replica.Outage is { } dispute) return Halted(dispute, MayBeDecided);
        if (raft.IsLeader && LibraryHandOver.FindProblem(set, replica) is { } problem) return Halted(problem, mayBeTransient: true);
        if (replica.Record.Halts.Count == 0) return null;

        // A halted replica keeps every command in memory and in its snapshots.
        long bytesMax = options.Snapshots.LogBytesMax / 4;
        foreach ((uint node, MachineRecord.Halt halt) in replica.Record.Halts)
        {
            var member = new NodeId(node);
            if (member != raft.Id && replica.Record.Bytes - halt.SinceBytes > bytesMax && _backpressure.IsReachable(member, now))
                return Halted(
                    $"{halt.Fault.Describe(Name, member)} New commands are rejected: that node's backlog exceeds {bytesMax} bytes.", mayBeTransient: false);
        }

        return null;
    }

    /// <summary>Bounds the commands that wait for a database's thread, on every member that is still receiving them (U21).</summary>
    private Rejection? RejectionForBacklog(TimeSpan now)
    {
        if (replica.Backlog is not { } backlog) return null;
        if (BacklogWatch.IsFull(backlog, options)) return Rejection.SlowMachine(Name);
        if (replica.Record.FullBacklogs.Count == 0) return null;
        foreach (uint node in replica.Record.FullBacklogs)
        {
            if (node != raft.Id.Value && _backpressure.IsReachable(new NodeId(node), now)) return Rejection.SlowMachine(Name).At(new NodeId(node));
        }

        return null;
    }

    /// <summary>
    /// A leader accepts commands only while the log names the build that will execute them (U18): after it has announced that build, and until it stops.
    /// That build must be in effect, and the state must be the one that earlier leaders have replied from.
    /// </summary>
    private Rejection? RejectionForBuild() => !raft.IsLeader ? null
        : set.IsStopping ? Rejection.LeaderCatchingUp
        : replica.LoggedBuild != 0 && replica.LoggedBuild != replica.Code?.Build ? Reject(RejectionCause.MachinesUnannounced, mayBeTransient: true).At(raft.Id)
        : !replica.HasBuildInEffect || replica.IsProvisional ? Rejection.LeaderCatchingUp
        : null;

    private Rejection? RejectionForMembers(TimeSpan now)
    {
        if (replica.Record.IsUsed) return null;
        NodeId silent = NodeId.None;
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.IsWitness) continue;
            if (!set.Registry.Announcements.TryGetValue(member.Id.Value, out Announcement? program))
            {
                if (member.Id == raft.Id || network.IsConnected(member.Id)) silent = member.Id;
            }
            else if (!program.Machines.ContainsKey(Name))
            {
                return Reject(RejectionCause.MachineMissing, mayBeTransient: member.Id == raft.Id).At(member.Id);
            }
        }

        // Members announce themselves within a round trip of their startup. A member that lags far behind must not delay the others; at worst its replica
        // halts.
        if (silent.IsNone) return null;
        _waitsUntil ??= now + (2 * options.Raft.ElectionTimeoutMax);
        return now < _waitsUntil || !set.Registry.Announcements.ContainsKey(raft.Id.Value)
            ? Reject(RejectionCause.MachinesUnannounced, mayBeTransient: true).At(silent)
            : null;
    }

    /// <summary>
    /// Returns a member whose unapplied announcement in the log has an older version of this state machine or lacks it, or null if there is none. The first
    /// command must wait for such an announcement, because it sets the version to the oldest one that was announced before it (U7).
    /// </summary>
    private NodeId? FindOlderMemberInLog()
    {
        long searched = Math.Max(_searched.Term == raft.Term ? _searched.Index : 0, Math.Max(set.PublishedIndex, raft.Log.Base.Index));
        for (long index = searched + 1; index <= raft.Log.LastIndex; index++)
        {
            if (MachineControl.TryRead(new UnwrappedCommand(raft.Log[index]).Marked) is MachineControl.Announce announce
                && !(announce.Program.Machines.GetValueOrDefault(Name)?.Version >= _version)) return announce.Node;
            _searched = (raft.Term, index);
        }

        return null;
    }

    private void Refresh(NamedStateMachine code)
    {
        (_changes, _searched) = (set.Changes, default);
        MachineCode cluster = replica.Record.IsUsed ? replica.Record.Code : set.Registry.OldestOf(Name);
        _version = cluster.Version;
        _unknown.Clear();
        foreach (string word in code.Commands?.Words ?? [])
        {
            uint hash = Vocabulary.HashOf(word);

            // A halted replica applies nothing, so it does not matter which words it can read.
            uint lacking = set.Registry.Announcements.Keys.FirstOrDefault(node =>
                node != raft.Id.Value && !replica.Record.Halts.ContainsKey(node) && set.Registry.CodeOf(new NodeId(node), Name)?.Knows(hash) == false);
            if (!cluster.Knows(hash))
            {
                RejectionCause cause = code.Version > _version ? RejectionCause.VersionNotRaised : RejectionCause.VersionNotDeclared;
                _unknown[word] = Reject(cause) with { Subject = word, Amount = code.Version, Limit = _version };
            }
            else if (lacking != 0)
            {
                _unknown[word] = Reject(RejectionCause.MemberOutdated) with { Subject = word, Node = new NodeId(lacking) };
            }
        }
    }
}
