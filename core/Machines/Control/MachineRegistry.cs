using DEngine.Core.Members;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// Holds the replicated metadata of the application's state machines: which code each member runs, the cluster's versions, and the results that the replicas
/// have reported. It converts log entries to steps, which are the units of work that a replica executes, and runs no application code.
/// </summary>
internal sealed class MachineRegistry
{
    private readonly SortedDictionary<string, ulong> _buildsInEffect = new(StringComparer.Ordinal);
    private NodeId[] _members = [];

    /// <summary>The announcements of the members that store data, by node ID. A member that has not announced its state machines is absent.</summary>
    public SortedDictionary<uint, Announcement> Announcements { get; } = [];

    public SortedDictionary<string, MachineRecord> Records { get; } = new(StringComparer.Ordinal);

    /// <summary>The voters that store data. A majority of them decides a comparison.</summary>
    public NodeId[] Voters { get; private set; } = [];

    public bool IsBlank => Announcements.Count == 0 && _buildsInEffect.Count == 0 && Records.Values.All(record => record.IsBlank);

    public static MachineRegistry Read(BinaryReader reader)
    {
        var read = new MachineRegistry();
        foreach ((uint node, Announcement program) in reader.ReadList(() => (reader.ReadUInt32(), Announcement.Read(reader))))
            read.Announcements[node] = program;
        foreach ((string name, MachineRecord record) in reader.ReadList(() => (reader.ReadName(), MachineRecord.Read(reader)))) read.Records[name] = record;
        if (reader.BaseStream.Position == reader.BaseStream.Length) return read;
        foreach ((string name, ulong build) in reader.ReadList(() => (reader.ReadName(), reader.ReadUInt64()))) read._buildsInEffect[name] = build;
        if (reader.BaseStream.Position == reader.BaseStream.Length) return read;
        for (int left = reader.ReadInt32(); left > 0; left--) read.RecordOf(reader.ReadName()).ReadDatabasePart(reader);
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        writer.WriteList(Announcements, program =>
        {
            writer.Write(program.Key);
            program.Value.Write(writer);
        });
        writer.WriteList([.. Records.Where(record => !record.Value.IsBlank)], (KeyValuePair<string, MachineRecord> record) =>
        {
            writer.Write(record.Key);
            record.Value.Write(writer);
        });

        // Both lists are empty below feature level 0.9.
        KeyValuePair<string, MachineRecord>[] databases = [.. Records.Where(record => record.Value.HasDatabasePart)];
        if (_buildsInEffect.Count == 0 && databases.Length == 0) return;
        writer.WriteList(_buildsInEffect, build =>
        {
            writer.Write(build.Key);
            writer.Write(build.Value);
        });
        if (databases.Length == 0) return;
        writer.WriteList(databases, record =>
        {
            writer.Write(record.Key);
            record.Value.WriteDatabasePart(writer);
        });
    }

    public MachineRecord RecordOf(string name) => Records.TryGetValue(name, out MachineRecord? record) ? record : Records[name] = new MachineRecord();

    /// <summary>
    /// Returns the code that a member has announced for a state machine, or null if the member has announced nothing or does not have that state machine.
    /// </summary>
    public MachineCode? CodeOf(NodeId member, string name) => Announcements.GetValueOrDefault(member.Value)?.Machines.GetValueOrDefault(name);

    /// <summary>Returns the oldest code that any member has for a state machine. The state machine's first command is applied with that version.</summary>
    public MachineCode OldestOf(string name) =>
        _members.Select(member => CodeOf(member, name)).OfType<MachineCode>().MinBy(code => code.Version) is { Version: > 0 } oldest
            ? oldest
            : MachineCode.None;

    /// <summary>
    /// Returns the build with which the leader applies a state machine's commands at this point of the log, or 0 if that is unknown. Callers are told the
    /// results of this build, so they stand whatever the other nodes compute (U18).
    /// </summary>
    public ulong BuildInEffect(string name) => _buildsInEffect.GetValueOrDefault(name);

    /// <summary>Returns the build that a node has announced for a state machine, or the <see cref="BuildInEffect"/> if it has announced none.</summary>
    public ulong BuildOf(string name, NodeId node) => CodeOf(node, name) is { Build: not 0 } own ? own.Build : BuildInEffect(name);

    /// <summary>Returns whether a member has announced another build than the one in effect.</summary>
    public bool AreBuildsMixed(string name) => Array.Exists(_members, member => BuildOf(name, member) != BuildInEffect(name));

    /// <summary>
    /// Returns whether a majority has halted on the same command, at or before an index. No caller has then been told about that entry's effect.
    /// </summary>
    public bool HasMajorityFailedBy(MachineRecord record, long index) => FindMajorityFailure(record)?.Index <= index;

    /// <summary>Returns the fault of a majority that has halted on the same command with the same digest, or null if there is none.</summary>
    public MachineFault? FindMajorityFailure(MachineRecord record) => record.Halts.Count == 0 ? null
        : Voters.Select(voter => record.Halts.GetValueOrDefault(voter.Value)?.Fault).OfType<MachineFault>().Where(fault => fault.Digest is not null)
            .GroupBy(fault => (fault.Index, fault.Digest)).FirstOrDefault(same => same.Count() > Voters.Length / 2)?.First();

    /// <summary>Returns whether more voters have announced another build than a member's, and any of them runs the state machine.</summary>
    public bool IsOutvoted(NodeId member, string name)
    {
        int own = CountVoters(BuildOf(name, member));
        foreach (NodeId voter in Voters)
        {
            if (CountVoters(BuildOf(name, voter)) > own && !RecordOf(name).Halts.ContainsKey(voter.Value)) return true;
        }

        return false;

        int CountVoters(ulong build)
        {
            int count = 0;
            foreach (NodeId voter in Voters) count += BuildOf(name, voter) == build ? 1 : 0;
            return count;
        }
    }

    public void OnMembers(Membership membership)
    {
        Member[] withData = Array.FindAll(membership.Members.ToArray(), member => !member.IsWitness);
        _members = [.. withData.Select(member => member.Id)];
        Voters = [.. withData.Where(member => member.IsVoter).Select(member => member.Id)];
        foreach (uint gone in Announcements.Keys.Where(IsGone).ToArray()) Announcements.Remove(gone);
        foreach (MachineRecord record in Records.Values)
        {
            foreach (uint gone in record.Halts.Keys.Where(IsGone).ToArray()) record.Halts.Remove(gone);
            record.FullBacklogs.RemoveWhere(IsGone);
        }

        LibraryRule.Update(this);

        bool IsGone(uint node) => !_members.Contains(new NodeId(node));
    }

    /// <summary>
    /// Records a state machine's version and initial state at its first command, so that a later change to either cannot alter the results of past commands.
    /// </summary>
    /// <returns>The step that precedes the command, or null if there is none.</returns>
    public MachineStep? OnFirstCommand(string name, in ApplyContext context)
    {
        MachineRecord record = RecordOf(name);
        Invariant.Holds(!record.IsUsed, "a state machine's version and initial state are fixed once (U9)", name, context.Index);
        MachineCode oldest = OldestOf(name);
        record.IsUsed = true;
        TakeVersion(name, record, oldest);
        LibraryRule.Update(this);
        if (oldest.Initial.Count == 0) return null;
        byte[] pieces = Fields.Write([], writer => writer.WriteList(oldest.Initial, piece => writer.WriteBlock(piece)));
        return new MachineStep(StepKind.Begin, context with { Version = oldest.Version }, pieces);
    }

    /// <summary>Passes a command through a database's write lock, and its record of migrations.</summary>
    /// <returns>The reply to a command that is kept from the state machine, or null if the command is admitted.</returns>
    public static byte[]? Admit(MachineRecord record, in ApplyContext context, ReadOnlySpan<byte> command)
    {
        if (!context.Rules.HasWriteLocks) return null;
        ulong? migration = DatabaseCommand.HashOfMigration(command, record.Code.Version);
        if (migration is { } hash && record.Migrations.Bars(hash)) return NamedStateMachine.EngineReply(EngineRejection.Barred, record.Migrations.SkippedIndex);
        if (record.Lock is not null)
        {
            LockRequest? commit = CommitCommand.FindRequest(command);
            WriteLock current = record.Lock = record.Lock.At(context);
            if (!current.Admits(commit)) return NamedStateMachine.EngineReply(EngineRejection.Busy, current.Turn);
            if (commit is not null) record.Lock = current.Apply(commit, context);
        }

        if (migration is not null) record.Migrations.Add(context.Index, migration.Value, record.Comparison.AgreedIndex);
        return null;
    }

    public static MachineStep OnCommand(MachineRecord record, StepKind kind, in ApplyContext context, ReadOnlyMemory<byte> command)
    {
        // Below this feature level, neither the size nor the change is recorded. Otherwise the nodes' records would differ, because they would start
        // from different snapshots.
        if (context.Rules.IsolatesStateMachines)
        {
            record.Bytes += command.Length + MachineStep.OverheadBytes;
            record.Comparison.OnChanged();
        }

        return new MachineStep(kind, context with { Version = record.Code.Version }, command, Shape: LibraryRule.IdOf(record.Code.Library));
    }

    public void OnAnnounce(MachineControl.Announce announce)
    {
        if (!_members.Contains(announce.Node) || Announcements.GetValueOrDefault(announce.Node.Value)?.IsSameAs(announce.Program) == true) return;
        Announcements[announce.Node.Value] = announce.Program;

        // The first build that is announced takes effect, so that a cluster with one build needs no entry for that.
        foreach ((string name, MachineCode code) in announce.Program.Machines)
        {
            if (code.Build != 0) _ = _buildsInEffect.TryAdd(name, code.Build);
        }

        LibraryRule.Update(this);
        foreach ((string name, MachineRecord record) in Records.Where(record => record.Value.IsUsed))
        {
            record.Comparison.OnChanged();
            KeepDefaults(name, record);
            KeepStateMembers(name, record);
        }
    }

    /// <summary>Applies a command about one state machine, and adds what its replica has to do to <paramref name="steps"/>.</summary>
    public ControlReply Apply(MachineControl.OfMachine control, in ApplyContext context, List<MachineStep> steps)
    {
        MachineRecord record = RecordOf(control.Name);
        string rejection = "";
        switch (control)
        {
            case MachineControl.Report report:
                OnReport(record, report);
                LibraryRule.Update(this);
                break;
            case MachineControl.Check check when record.IsUsed:
                record.Comparison.OnCheck(context.Index, check.WithState);
                byte[] compared = record.Code.StateMembers is [_, ..] members ? Fields.Write([], writer => writer.WriteList(members, writer.Write)) : [];
                steps.Add(new MachineStep(StepKind.Check, context, compared, Subject: check.WithState ? 1 : 0));
                break;
            case MachineControl.Result result when result.CheckIndex == record.Comparison.CheckIndex && result.CheckIndex > 0 && Voters.Contains(result.Node):
                (CheckResult? ofReplies, CheckResult? ofState) =
                    record.Comparison.OnResult(result.Node, result.Digests, Voters, voter => record.Halts.ContainsKey(voter.Value));
                if (ofReplies is { } replies) steps.Add(new MachineStep(StepKind.RepliesAgreed, context, Subject: result.CheckIndex, Digest: replies.Replies));
                if (ofState is { } state) steps.Add(new MachineStep(StepKind.StateAgreed, context, default, result.CheckIndex, state.State, state.Shape));
                break;
            case MachineControl.UseBuild use when use.Term == context.Term && _buildsInEffect.ContainsKey(use.Name):
                _buildsInEffect[use.Name] = use.Build;
                break;
            case MachineControl.UseLock use when context.Rules.HasWriteLocks && record.IsUsed:
                record.Lock = (record.Lock ?? WriteLock.Free).At(context).Apply(use.Request, context);
                break;
            case MachineControl.Cancel cancel when context.Rules.HasDatabaseThreads && record.IsUsed && !record.Skipped.Contains(cancel.Index):
                if (cancel.Index <= record.Comparison.AgreedIndex || cancel.Index >= context.Index) rejection = $"Entry {cancel.Index} is not running.";
                else if (cancel.Index != record.Cancellation?.Index) record.Cancellation = new Cancellation(context.Index, cancel.Index, [.. _members]);
                break;
            case MachineControl.CancelVote vote when record.Cancellation is { } pending && pending.Id == vote.Id:
                record.Cancellation = vote.HasFinished ? null : pending with { Awaited = pending.Awaited.Remove(vote.Node) };
                if (record.Cancellation is { Awaited: [] }) Skip(record, pending.Index, context, steps);
                break;
            case MachineControl.ReportBacklog backlog when context.Rules.HasDatabaseThreads && record.IsUsed && _members.Contains(backlog.Node):
                _ = backlog.IsFull ? record.FullBacklogs.Add(backlog.Node.Value) : record.FullBacklogs.Remove(backlog.Node.Value);
                break;
            case MachineControl.AllowMigration:
                record.Migrations.Allow();
                break;
            case MachineControl.Raise:
                return Raise(control.Name, record, context, steps);

            // The request has no effect if a second member has joined since it was sent, because that member may not know the new commands (U7).
            case MachineControl.AcceptEdit when context.Rules.AcceptsCodeEdits && record.IsUsed && _members is [var only]:
                if (CodeOf(only, control.Name) is { } edited && edited.Version == record.Code.Version) TakeVersion(control.Name, record, edited);
                break;
            case MachineControl.Skip skip when !record.Skipped.Contains(skip.Index):
                rejection = RejectionOf(skip, record, context.Index);
                if (rejection.Length == 0) Skip(record, skip.Index, context, steps);
                break;
            case MachineControl.Adopt adopt:
                rejection = RejectionOf(adopt, record);
                if (rejection.Length == 0) Overrule(record, new MachineStep(StepKind.Adopt, context, Subject: adopt.Node.Value), steps);
                break;
        }

        return new ControlReply(record.Code.Version, rejection);
    }

    private static void Skip(MachineRecord record, long index, in ApplyContext context, List<MachineStep> steps)
    {
        record.Skipped.RemoveWhere(skipped => skipped < record.Comparison.AgreedIndex);
        foreach (long skipped in record.Migrations.OnSkipped(index).Prepend(index))
        {
            if (record.Skipped.Add(skipped)) Overrule(record, new MachineStep(StepKind.Skip, context, Subject: skipped), steps);
        }
    }

    private static void Overrule(MachineRecord record, in MachineStep step, List<MachineStep> steps)
    {
        record.Cancellation = null;
        record.Comparison.Restart();
        Redefine(record, step, steps);
    }

    /// <summary>Adds a step that changes the state without a command. The holder's transactions have read the previous state, so its turn ends (U20).</summary>
    private static void Redefine(MachineRecord record, in MachineStep step, List<MachineStep> steps)
    {
        record.Lock = record.Lock?.At(step.Context).EndTurn(step.Context);
        steps.Add(step);
    }

    private void TakeVersion(string name, MachineRecord record, MachineCode code)
    {
        record.TakeVersion(code);
        KeepDefaults(name, record);
        KeepStateMembers(name, record);
    }

    /// <summary>
    /// Records which members of the state the replicas compare. A member that a release adds is compared only once all nodes have it in the cluster's
    /// version. Until then, old and new code hash the same members, so a changed handler cannot hide behind a changed type.
    /// </summary>
    private void KeepStateMembers(string name, MachineRecord record)
    {
        MachineCode[] codes = [.. _members.Select(member => CodeOf(member, name)).OfType<MachineCode>()];
        if (codes.Length == 0 || Array.Exists(codes, code => code.StateMembers.Count == 0)) return;
        MachineCode oldest = codes.MinBy(code => (code.Version, code.StateMembers.Count))!;
        bool isUniform = Array.TrueForAll(codes, code => code.Version == record.Code.Version && code.StateMembers.SequenceEqual(oldest.StateMembers));
        if (isUniform || record.Code.StateMembers.Count == 0) record.Code = record.Code with { StateMembers = oldest.StateMembers };
    }

    /// <summary>
    /// Records the default values of stored properties that nodes announce for the cluster's version. The first default that is announced for a
    /// property becomes the cluster's permanently. Code with a newer version records none, so a release that is rolled back leaves no trace.
    /// </summary>
    private void KeepDefaults(string name, MachineRecord record)
    {
        foreach (NodeId member in _members)
        {
            if (CodeOf(member, name) is { Defaults.IsEmpty: false } code && code.Version == record.Code.Version)
                record.Code = record.Code with { Defaults = code.Defaults.SetItems(record.Code.Defaults) };
        }
    }

    /// <summary>
    /// Returns the reason why a version upgrade would leave a member halted and unable to return to its old code, or null if all defaults agree.
    /// </summary>
    private string? ChangedDefaultOf(string name, MachineRecord record)
    {
        var known = record.Code.Defaults.ToBuilder();
        foreach (NodeId member in _members)
        {
            if (record.Halts.GetValueOrDefault(member.Value)?.Fault is { Kind: HaltKind.ChangedDefault } fault) return fault.Describe(name, member);
            foreach ((string path, string own) in CodeOf(member, name)!.Defaults)
            {
                if (known.TryAdd(path, own) || known[path] == own) continue;
                return $"In the state machine \"{name}\", {path} has the default {own} on node {member.Value}, and {known[path]} in the cluster. "
                    + MachineFault.KeepDefaults;
            }
        }

        return null;
    }

    private void OnReport(MachineRecord record, MachineControl.Report report)
    {
        if (!_members.Contains(report.Node)) return;
        uint node = report.Node.Value;
        if (report.Fault is { } fault) record.Halts[node] = new MachineRecord.Halt(fault, record.Halts.GetValueOrDefault(node)?.SinceBytes ?? record.Bytes);
        else if (record.Halts.Remove(node) && record.IsUsed) record.Comparison.OnChanged();
        if (record.Comparison.IsDisputedByProvisional) record.Comparison.OnChanged();
    }

    private ControlReply Raise(string name, MachineRecord record, in ApplyContext context, List<MachineStep> steps)
    {
        if (Array.Find(_members, member => CodeOf(member, name) is null) is { IsNone: false } lacking)
        {
            return new ControlReply(record.Code.Version,
                $"Node {lacking.Value} has not announced the state machine \"{name}\". "
                    + "Start it with the new version of the application, or remove it from the cluster.");
        }

        MachineCode oldest = OldestOf(name);
        int version = record.IsUsed ? record.Code.Version : oldest.Version;
        if (oldest.Version > version)
        {
            if (ChangedDefaultOf(name, record) is { } rejection) return new ControlReply(version, rejection);
            TakeVersion(name, record, oldest);
            uint library = LibraryRule.IdOf(record.Code.Library);
            Redefine(record, new MachineStep(StepKind.Version, context with { Version = oldest.Version }, Subject: version + 1L, Shape: library), steps);

            // Only a database has a library.
            if (library != 0 && DatabaseCommand.HashOfMigration(DatabaseCommand.Migrate, oldest.Version) is { } migration)
                record.Migrations.Add(context.Index, migration, record.Comparison.AgreedIndex);

            // The application's hook may change the state.
            if (context.Rules.ComparesAfterVersionUpgrade) record.Comparison.OnChanged();
            return new ControlReply(oldest.Version, "");
        }

        if (!Array.Exists(_members, member => CodeOf(member, name)!.Version > version)) return new ControlReply(version, "");
        NodeId behind = _members.MinBy(member => CodeOf(member, name)!.Version);
        return new ControlReply(version, $"Node {behind.Value} has version {oldest.Version} of the state machine \"{name}\". Update it, then ask again.");
    }

    private static string RejectionOf(MachineControl.Skip skip, MachineRecord record, long index)
    {
        if (!record.IsUsed || record.Halts.Count == 0) return $"The state machine \"{skip.Name}\" is not halted, so no command is skipped.";
        if (skip.Index < record.Comparison.AgreedIndex) return $"A majority has got past entry {skip.Index}, so it is not skipped.";

        // If the state cannot be saved, any command up to the fault may have caused that.
        bool mayHaveCausedHalt = record.Halts.Values.Any(halt => halt.Fault.Kind == HaltKind.Save ? skip.Index <= halt.Fault.Index
            : halt.Fault.Kind is HaltKind.Command or HaltKind.Canceled && skip.Index == halt.Fault.Index);
        return mayHaveCausedHalt && skip.Index > 0 && skip.Index < index ? ""
            : $"The state machine \"{skip.Name}\" has not failed on entry {skip.Index}, so it is not skipped: {record.Halts.Values.First().Fault.Cause}.";
    }

    private string RejectionOf(MachineControl.Adopt adopt, MachineRecord record)
    {
        if (!record.IsUsed || (record.Halts.Count == 0 && record.Comparison.DisputedIndex == 0))
            return $"The state machine \"{adopt.Name}\" is not halted, so no state is adopted.";
        if (CodeOf(adopt.Node, adopt.Name) is not { } code || code.Version < record.Code.Version)
            return $"Node {adopt.Node.Value} is no member that runs the state machine \"{adopt.Name}\" in the cluster's version.";
        return record.Halts.GetValueOrDefault(adopt.Node.Value)?.Fault is { Kind: HaltKind.ChangedDefault } fault ? fault.Describe(adopt.Name, adopt.Node) : "";
    }
}
