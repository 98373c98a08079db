using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Nodes.Machines;

/// <summary>Why a command does not enter the log.</summary>
/// <param name="Reason">What has happened, and what to do.</param>
/// <param name="IsHalt">The state machine is halted; else the command is too new for it, or finds no room.</param>
/// <param name="MayPass">The obstacle may go without an operator, so the command is worth another attempt.</param>
internal readonly record struct MachineRefusal(string Reason, bool IsHalt, bool MayPass)
{
    public static MachineRefusal OfLevel { get; } = new(
        $"Services need feature level {FeatureLevel.Fourth}. Update every node, then say `dengine upgrade` (UpgradeAsync).", IsHalt: false, MayPass: false);

    /// <summary>What the leader answers.</summary>
    public CommandStatus Status { get; init; } = MayPass ? CommandStatus.NoLeader : CommandStatus.Malformed;
}

/// <summary>Keeps a command out of the log unless every member can apply it (U7). The leader decides; any node can tell its proposer why.</summary>
internal sealed class MachineGate(StateMachineSet set, Replica replica, RaftNode raft, INetwork network, NodeOptions options)
{
    /// <summary>This program's words that the cluster's version or a member lacks, with the reason to refuse each.</summary>
    private readonly Dictionary<string, string> _unknown = new(StringComparer.Ordinal);
    private int _changes = -1;
    private int _version;
    private TimeSpan? _waitsUntil;

    private string Name => replica.Name;

    private string HowToRaise => $"Once every member runs the new code, say `dengine machine raise {Name}` (RaiseVersionAsync).";

    /// <param name="command">Without its prefix.</param>
    /// <param name="isOfService">It is the body of a <see cref="ServiceCommand"/>.</param>
    /// <param name="now">The instant of the attempt.</param>
    public MachineRefusal? RefusalOf(ReadOnlySpan<byte> command, bool isOfService, TimeSpan now)
    {
        if (replica.Code is not { } code) return new($"Node {raft.Id.Value} lacks the state machine \"{Name}\".", IsHalt: false, MayPass: replica.Record.IsUsed);
        if ((OfHalt(now) ?? OfMembers(now)) is { } refusal) return refusal;

        // A handler's progress is what makes room, and it needs the handler's commands. So only callers' commands are held back.
        if (isOfService && !ServiceCommand.IsCall(command)) return null;
        bool needsRoom = !(isOfService && ServiceCommand.IsCallOfHandler(command));
        if (needsRoom && code.Service is { } service && OfRoom(service, command, isOfService, now) is { } ofRoom) return ofRoom;
        if (needsRoom && OfMemory(code, command, isOfService, now) is { } ofMemory) return ofMemory;
        if (_changes != set.Changes) Refresh(code);
        if (_unknown.Count > 0 && UnknownWordIn(code.Commands!, command, isOfService) is { } word) return new(_unknown[word], IsHalt: false, MayPass: false);
        if (code.Commands is null && !isOfService && code.Version > _version && code.CanApply(command, out int needed) && needed > _version)
        {
            return new($"The command needs version {needed} of the state machine \"{Name}\", and the cluster is at version {_version}. {HowToRaise}",
                IsHalt: false, MayPass: false);
        }

        return null;
    }

    /// <summary>Whether the leader may propose its own entries for the state machine.</summary>
    public bool IsOpen(TimeSpan now) => (OfHalt(now) ?? OfMembers(now)) is null;

    /// <summary>Whether a voter may still break the tie between replicas that differ.</summary>
    public bool MayBeDecided => replica.Record.Comparison is { DisputedIndex: > 0 } comparison
        && Array.Exists(set.Registry.Voters, voter => comparison.Awaits(voter) && Runs(voter));

    /// <summary>Whether a member is in reach, and has not said that its replica is halted.</summary>
    private bool Runs(NodeId member) => member == raft.Id ? replica.IsRunning : network.IsConnected(member) && !replica.Record.Halts.ContainsKey(member.Value);

    /// <summary>A member that is gone keeps nothing, and must not stop the others.</summary>
    private bool IsHeard(NodeId member, TimeSpan now) =>
        raft.IsLeader ? now - raft.ProgressOf(member)?.HeardAt < 3 * options.Raft.ElectionTimeoutMax : network.IsConnected(member);

    private static ServiceCommand.Call? CallIn(ReadOnlySpan<byte> body) => ServiceCommand.TryRead(body.ToArray()) as ServiceCommand.Call;

    private string? UnknownWordIn(Vocabulary words, ReadOnlySpan<byte> command, bool isOfService) =>
        !isOfService ? words.FindIn(command, _unknown.ContainsKey) : CallIn(command) is { } call ? words.FindIn(call, _unknown.ContainsKey) : null;

    private MachineRefusal? OfRoom(ServiceCore service, ReadOnlySpan<byte> command, bool isOfService, TimeSpan now)
    {
        ServiceData data = service.Applied;
        if (raft.IsLeader && raft.Membership.Level >= FeatureLevel.Fourth && !data.Events.Has(service.Setup))
            return new($"The event handlers of \"{Name}\" are not in the log yet, and would miss the command's events.", IsHalt: false, MayPass: true);
        if (data.Events.Blocker is { } handler)
        {
            string reason = $"The events of \"{Name}\" have reached their bound of {data.Events.BytesMax} bytes, because the handler {handler.Id} has not handled "
                + $"{handler.Pending} of them. Nothing was written. `dengine machine show {Name}` says how to go on.";
            return new(reason, IsHalt: false, MayPass: false) { Status = CommandStatus.StorageFull };
        }

        if (!isOfService || !data.Calls.IsFullAt(raft.ClusterTimeAt(now)) || CallIn(command) is not { IdempotencyKey: not "" }) return null;
        string full = $"The idempotency keys of the last minute have taken the {RememberedCalls.BytesMax} bytes that \"{Name}\" keeps for them. Try again later.";
        return new(full, IsHalt: false, MayPass: false) { Status = CommandStatus.Overloaded };
    }

    /// <summary>Members announce a full heap in the log, so every node knows the reason. As for the store, only the voters in reach count.</summary>
    private MachineRefusal? OfMemory(NamedStateMachine code, ReadOnlySpan<byte> command, bool isOfService, TimeSpan now)
    {
        foreach (NodeId voter in set.Registry.Voters)
        {
            if (set.Registry.CodeOf(voter, Name) is not { Shortage: { HeapBytes: > 0 } shortage } || (voter != raft.Id && !IsHeard(voter, now))) continue;
            if (code.Shrinks(command, isOfService)) return null;
            if (!shortage.IsCertain)
                return new($"The heap of node {voter.Value} is nearly full, and it is measuring the state of \"{Name}\".", IsHalt: false, MayPass: true);
            string reason = $"The state machine \"{Name}\" has no room to grow on node {voter.Value}, whose heap of {shortage.HeapBytes >> 20} MiB is nearly full. "
                + "Nothing was written. Send commands that are declared to shrink the state (Shrinks), or give that node more memory. Reads and timers go on.";
            return new(reason, IsHalt: false, MayPass: false) { Status = CommandStatus.StorageFull };
        }

        return null;
    }

    private MachineRefusal? OfHalt(TimeSpan now)
    {
        if (!replica.IsRunning) return new(replica.Outage!, IsHalt: true, MayPass: replica.IsRecovering || Array.Exists(set.Registry.Voters, Runs));
        if (replica.Outage is { } dispute) return new(dispute, IsHalt: true, MayBeDecided);
        if (replica.Record.Halts.Count == 0) return null;

        // A halted replica keeps every command in memory and in its snapshots.
        long bytesMax = options.Snapshots.LogBytesMax / 4;
        foreach ((uint node, MachineRecord.Halt halt) in replica.Record.Halts)
        {
            var member = new NodeId(node);
            if (member != raft.Id && replica.Record.Bytes - halt.SinceBytes > bytesMax && IsHeard(member, now))
                return new($"{halt.Fault.Describe(Name, member)} It keeps {bytesMax} bytes of commands, and no more are taken.", IsHalt: true, MayPass: false);
        }

        return null;
    }

    private MachineRefusal? OfMembers(TimeSpan now)
    {
        NodeId silent = NodeId.None;
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.IsWitness) continue;
            if (!set.Registry.Programs.TryGetValue(member.Id.Value, out Announcement? program))
            {
                if (member.Id == raft.Id || network.IsConnected(member.Id)) silent = member.Id;
            }
            else if (!replica.Record.IsUsed && !program.Machines.ContainsKey(Name))
            {
                return new($"Node {member.Id.Value} lacks the state machine \"{Name}\". Update it first.", IsHalt: false, MayPass: member.Id == raft.Id);
            }
        }

        // Members announce within a round trip of their start. One that is far behind must not hold the others up; at worst its replica halts.
        if (silent.IsNone || replica.Record.IsUsed) return null;
        _waitsUntil ??= now + (2 * options.Raft.ElectionTimeoutMax);
        return now < _waitsUntil || !set.Registry.Programs.ContainsKey(raft.Id.Value)
            ? new($"Node {silent.Value} has not announced its state machines yet.", IsHalt: false, MayPass: true)
            : null;
    }

    private void Refresh(NamedStateMachine code)
    {
        _changes = set.Changes;
        MachineCode cluster = replica.Record.IsUsed ? replica.Record.Code : set.Registry.OldestOf(Name);
        _version = cluster.Version;
        _unknown.Clear();
        foreach (string word in code.Commands?.Words ?? [])
        {
            uint hash = Vocabulary.HashOf(word);

            // A halted replica applies nothing, whatever it could read.
            uint lacking = set.Registry.Programs.Keys.FirstOrDefault(node =>
                node != raft.Id.Value && !replica.Record.Halts.ContainsKey(node) && set.Registry.CodeOf(new NodeId(node), Name)?.Knows(hash) == false);
            if (!cluster.Knows(hash))
            {
                _unknown[word] = $"The command uses \"{word}\", which version {_version} of the state machine \"{Name}\" does not have. "
                    + (code.Version > _version ? HowToRaise : $"Declare version {_version + 1} in its constructor. {HowToRaise}");
            }
            else if (lacking != 0)
            {
                _unknown[word] = $"The command uses \"{word}\", which the state machine \"{Name}\" on node {lacking} cannot read. Update that node first.";
            }
        }
    }
}
