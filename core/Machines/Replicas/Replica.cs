using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// This node's copy of one state machine. A fault of the application's code halts it, and nothing else (U5). It always has a way back: its part of the node's
/// newest snapshot, and a journal of the steps since. Loop thread only.
/// </summary>
/// <param name="name">Of the state machine.</param>
/// <param name="code">Null: this program lacks it.</param>
/// <param name="set">The set that it belongs to.</param>
[SuppressMessage("Design", "CA1001", Justification = "The keeper disposes of a job when it comes back.")]
internal sealed partial class Replica(string name, NamedStateMachine? code, StateMachineSet set)
{
    private readonly StepJournal _journal = new();

    /// <summary>The journal has every step after this index.</summary>
    private long _journalAfter;
    private ulong _replies;
    private Phase _phase;
    private bool _isToldHalted;

    private enum Phase
    {
        Running,
        Halted,

        /// <summary>It has been built anew, and takes the steps of the journal.</summary>
        CatchingUp,

        /// <summary>Its files contain steps that the node has not reached yet. It matches each step with their receipts as the node applies it (U15).</summary>
        Replaying,
    }

    public string Name => name;

    public byte[] Prefix { get; } = MachineName.ToPrefix(name);

    public NamedStateMachine? Code => code;

    public MachineRecord Record { get; set; } = set.Registry.RecordOf(name);

    /// <summary>Its state is that of the last entry applied.</summary>
    public bool IsRunning => _phase == Phase.Running;

    /// <inheritdoc cref="Phase.Replaying"/>
    public bool IsReplaying => _phase == Phase.Replaying;

    /// <summary>Why it has halted, until it runs again. Null also while it only builds a state that came as an image and steps.</summary>
    public MachineFault? Fault { get; private set; }

    /// <summary>The first failure of its code in this process that no operator has overruled. It stays when the replica runs again with a peer's state.</summary>
    public MachineFault? CodeFault { get; private set; }

    /// <summary>The node should write a snapshot, so that no restart takes the old steps again.</summary>
    public bool WantsSnapshot { get; set; }

    /// <summary>The log has defaults that no snapshot has. A snapshot shows them to a later program before it replays any command.</summary>
    public bool HasUnsavedDefaults { get; set; }

    /// <summary><see cref="MachineUnchecked"/> has been reported since the node began its last snapshot.</summary>
    public bool IsUnchecked { get; set; }

    /// <summary>
    /// No raise, skip or adoption is known to have taken effect after this entry. A snapshot does not say whether one lies within it, so its end counts as one.
    /// </summary>
    public long RedefinedIndex { get; private set; }

    /// <summary>While it is halted, they end with the last command that it has executed.</summary>
    public RecentCommands Recent { get; } = new();

    /// <summary>The status of the database's schema, or null if the replica is not a database, is not running, or has had no command.</summary>
    public SchemaStatus? Schema => IsRunning && Record.IsUsed && code?.Database is { } database
        ? new(database.SchemaVersion, Record.Code.Version, database.FindMigrationFailure(Record.Code.Version))
        : null;

    /// <summary>Why it serves no reads; null: it does.</summary>
    public string? Outage => !IsRunning ? Fault?.Describe(name, set.Node) ?? $"The state machine \"{name}\" is catching up on node {set.Node.Value}."
        : Record.Comparison.DisputedIndex == 0 ? null
        : $"The state machine \"{name}\" has halted: its replicas differ at entry {Record.Comparison.DisputedIndex}, and no majority agrees. {MachineFault.WhereToLook} "
            + $"Start the voters that are down, roll back what was updated, or choose the node whose state is correct: `dengine machine adopt {name} NODE` (AdoptStateAsync).";

    /// <summary>Takes the next step, or keeps it for later.</summary>
    /// <param name="step">Its bytes stay as they are.</param>
    /// <param name="reply">For the proposer of a command.</param>
    public void Take(in MachineStep step, IBufferWriter<byte>? reply = null)
    {
        long newest = _journal.LastIndex ?? _journalAfter;
        Invariant.Holds(step.Index >= newest && step.Index > _journalAfter, "a replica's journal is in the order of the log (U8)", step.Index, newest);

        if (step.Kind is StepKind.Version or StepKind.Skip or StepKind.Adopt) RedefinedIndex = step.Index;

        // The bytes are part of a frame of many entries, which a long journal must not keep alive.
        bool executes = IsRunning || IsReplaying;
        _journal.Add(executes ? step : step with { Bytes = step.Bytes.ToArray() });
        if (IsOrder(step)) CodeFault = null;
        if (executes) Execute(step, reply);
        ResumeIfReplayed(step.Index);
        if (IsRunning) return;
        if (reply is not null && !IsReplaying) NamedStateMachine.WriteDeferred(reply, step, Outage!);
        if (step.Kind == StepKind.Skip || IsOwnAdoption(step)) Rebuild();
    }

    /// <summary>For a tool that runs the code elsewhere: hands over the steps that it has kept. It can never catch up afterwards.</summary>
    public MachineStep[] TakeJournal()
    {
        MachineStep[] steps = _journal.ToArray();
        _journal.Clear();
        return steps;
    }

    /// <summary>For a tool that writes a point of an archive as a backup: marks where the steps end that the restored nodes have to confirm.</summary>
    public void EndArchive()
    {
        if (!IsRunning && _journal.Count > 0) _journal.Add(MachineStep.EndOfArchive(_journal[^1]));
    }

    public void Publish(long appliedIndex)
    {
        if (!IsRunning) return;
        try
        {
            code?.Publish(appliedIndex);
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            Halt(HaltKind.Save, appliedIndex, $"its Publish has failed at entry {appliedIndex} ({MachineFault.Quote(failure)})", failure);
        }
    }

    /// <summary>Halts without waiting for the next command if hot reload has changed a type, so that no query or snapshot uses the outdated one.</summary>
    public void HaltIfHotReloaded(long index)
    {
        if (_phase != Phase.Halted && code?.HotReloadProblem is { } problem) Halt(HaltKind.Outdated, index, problem);
    }

    /// <summary>Halts if the files of a durable state machine have failed, or contain a step that the log can no longer bring.</summary>
    /// <param name="applied">The newest entry that the node has applied.</param>
    public void CheckFiles(LogPosition applied)
    {
        code?.PublishedSchema = Schema;
        if (code?.Durable is not { IsOpen: true } durable) return;
        Invariant.Holds(!IsRunning || durable.Replay?.Next is null, "files that are ahead of the node are not served (U15)", name, applied);
        if (IsReplaying && durable.Replay?.Next is { } next && (next.Index <= applied.Index || next.Term < applied.Term)) HaltMismatched(next, next.Index);
        try
        {
            if (IsRunning) code.Bytes = durable.Poll();
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            Halt(HaltKind.Save, applied.Index, $"its CheckHealth or SizeInBytes has failed at entry {applied.Index} ({MachineFault.Quote(failure)})", failure);
        }
    }

    /// <summary>Tells the host whether reads may be served, if that has changed.</summary>
    public void TellOutage()
    {
        string? outage = Outage;
        if (outage is not null || _isToldHalted) code?.OnOutage(outage);
        _isToldHalted = outage is not null;
    }

    private static bool IsOrder(MachineStep step) => step.Kind is StepKind.Skip or StepKind.Adopt;

    /// <summary>An adoption in an archive names a node of the old cluster, whose id a restored node may have too.</summary>
    private bool IsOwnAdoption(in MachineStep step) => step.Kind == StepKind.Adopt && step.Subject == set.Node.Value && !_archived.Has(step.Index);

    private void Execute(in MachineStep step, IBufferWriter<byte>? reply)
    {
        Recent.OnExecuting(step, code?.Service, code?.Database);
        if (HaltsAsOutdated(step.Context.Version, step.Index)) return;
        _archived.OnExecuting(step, code!.Version);
        bool hadDirectory = code.Durable is { IsOpen: true };
        try
        {
            switch (step.Kind)
            {
                case StepKind.Command or StepKind.Service:
                    if (TryReplay(step, reply)) break;
                    if (_skipped.Contains(step.Index)) Skip(step);
                    else Apply(step, reply);
                    break;
                case StepKind.Begin:
                    code!.Begin(Fields.Read(step.Bytes.Span, reader => reader.ReadList(reader.ReadBlock)), step.Index - 1);
                    break;
                case StepKind.Version:
                    if (TryReplay(step, reply: null)) break;
                    if (_skipped.Contains(step.Index)) Skip(step);
                    else RaiseVersion(step);
                    WantsSnapshot = true;
                    break;
                case StepKind.Check:
                    BeginCheck(step);
                    break;
                case StepKind.RepliesAgreed or StepKind.StateAgreed:
                    if (step.Index > _adoptedAt) OnAgreed(step);
                    break;
                case StepKind.Skip or StepKind.Adopt:
                    OnOverruled(step);
                    break;
                default:
                    Invariant.Broken($"unknown step {step.Kind}");
                    break;
            }

            // Until a checkpoint references the first directory, a restart would discard it and run every command again.
            WantsSnapshot |= !hadDirectory && IsSavedByReference;
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            int? position = code.TakeFailedBatchPosition();
            if (position is not null) Recent.OnBatchHalted(step, position.Value);
            (HaltKind kind, string what) = step.Kind switch
            {
                _ when position is not null => (HaltKind.Command, $"the application's code has failed on the command at position {position} of the batch"),
                _ when step.IsBatch => (HaltKind.Command, "the application's code has failed on the batch"),
                StepKind.Command or StepKind.Service => (HaltKind.Command, $"the application's code has failed on the command{NameIn(step)}"),
                StepKind.Version => (HaltKind.Command, "the application's OnVersionRaised has failed"),
                StepKind.Begin => (HaltKind.Restore, "the application's code cannot read the initial state"),
                _ => (HaltKind.Save, "the application's code cannot capture the state"),
            };
            Halt(kind, step.Index, $"{what} at entry {step.Index} ({MachineFault.Quote(failure)})", failure, step);
        }
    }

    /// <summary>Returns the name of a database's command after a space, or an empty string for any other step.</summary>
    private string NameIn(in MachineStep step) =>
        code?.Database is not null && step.Kind == StepKind.Command && DatabaseCommand.NameOf(step.Bytes.Span, out _) is { } command ? $" {command}" : "";

    /// <summary>Takes the outcome of a step from a receipt, if the files of a durable state machine are already past that step.</summary>
    /// <returns>False if the step has to be executed.</returns>
    private bool TryReplay(in MachineStep step, IBufferWriter<byte>? reply)
    {
        if (code!.Durable?.Replay is not { IsAhead: true } replay) return false;
        if (replay.IsAdopted(step))
        {
            Recent.OnApplied([]);
            return true;
        }

        if (replay.Next is not { } next) return false;
        bool isSkipped = _skipped.Contains(step.Index);
        if (replay.TryTake(step) is null)
        {
            if (!isSkipped) HaltMismatched(next, step.Index);
            return !isSkipped;
        }

        _replies = next.Replies;
        Recent.OnApplied(next.Reply.GetValueOrDefault().Span);
        if (isSkipped) Halt(HaltKind.Overruled, step.Index, $"its files contain entry {step.Index}, which an operator has skipped");
        else if (reply is not null) NamedStateMachine.WriteRecorded(reply, next);
        return true;
    }

    private void Skip(in MachineStep step)
    {
        if (step.Kind == StepKind.Service) code!.Service?.Skip(step.Context, step.Bytes);
        Recent.OnSkipped();
    }

    private void RaiseVersion(in MachineStep step)
    {
        // A migration may need settings that a database can change only between transactions, so it is published on its own.
        DurableState? durable = code!.Durable;
        if (durable is not null) code.Publish(step.Index - 1);
        code.OnVersionRaised(step, isReplay: !IsRunning);
        durable?.Record(step, _replies, reply: []);
        if (durable is not null) code.Publish(step.Index);
        if (code.Database is { } database && database.SchemaVersion < step.Context.Version)
            Recent.OnFailed("The migration was rolled back"u8, database.FindMigrationFailure(step.Context.Version));
        else Recent.OnApplied([]);
    }

    private void Apply(in MachineStep step, IBufferWriter<byte>? reply)
    {
        ReadOnlySpan<byte> answer = code!.Apply(step, isReplay: !IsRunning);
        if (step.Context.Level >= FeatureLevel.Second)
        {
            var chain = default(StateHash);
            chain.Add(_replies);
            chain.Add((ulong)step.Index);
            chain.Add(answer);
            chain.Add(code.StateDigest);
            _replies = chain.Value();
        }

        code.Durable?.Record(step, _replies, answer);
        if (code.Service is null || step.IsBatch) Recent.OnApplied(answer);
        else Recent.OnAnswered(step.Kind, answer, code.Failure);
        if (step.Kind == StepKind.Service && !step.IsBatch) code.WriteServiceReply(reply);
        else code.WriteReply(reply, withFailure: set.IsIsolating);
    }

    private bool HaltsAsOutdated(int version, long index)
    {
        if (code is null) Halt(HaltKind.Outdated, index, $"this program does not have it, and entry {index} needs it");
        else if (code.Version < version) Halt(HaltKind.Outdated, index, $"entry {index} needs version {version}, and this program has version {code.Version}");
        else if (code.HotReloadProblem is { } problem) Halt(HaltKind.Outdated, index, problem);
        else return false;
        return true;
    }

    private void HaltMismatched(in RecordedStep next, long index) => Halt(
        HaltKind.Restore, index, $"{MachineFault.OfFiles}{index}, because they do not match the log: their next entry is {next.Index} of term {next.Term}");

    private void Halt(HaltKind kind, long index, string cause, Exception? failure = null, MachineStep? step = null) =>
        Halt(new MachineFault(kind, index, cause), failure, step);

    private void Halt(MachineFault fault, Exception? failure = null, MachineStep? step = null)
    {
        _transientFailure = null;
        bool isCodeFault = fault.Kind is HaltKind.Command or HaltKind.Differs or HaltKind.Save;

        // A BinaryReader throws EndOfStreamException on a malformed command, which says nothing about the files.
        if (code?.Durable is { } durable && failure is IOException local and not EndOfStreamException)
        {
            // The failure is probably local to this node. A command can also cause it on every node, so that command must remain skippable.
            isCodeFault = false;
            HaltKind kind = fault.Kind == HaltKind.Command && local is not StorageDamagedException ? HaltKind.Command : HaltKind.Restore;
            string during = step is { } failed && NameIn(failed) is { Length: > 0 } command ? $", the command{command}" : "";
            fault = new MachineFault(kind, fault.Index, $"{MachineFault.OfFiles}{fault.Index}{during} ({MachineFault.Quote(local)})");
            if (local is StorageDamagedException corruption) durable.Directories.Current?.Corruption = corruption;
            else _transientFailure = local;
        }

        bool isNews = fault != Fault;
        Fault = fault;

        // A state that cannot be read may be another release's, as after a rollback. The code has no such excuse for what it makes itself.
        if (isCodeFault && !_journal.From(_journal.CountUpTo(fault.Index)).Any(IsOrder)) CodeFault ??= fault;
        Stop();
        if (isNews) set.Tell(new MachineHalted(name, Outage!, failure));
    }

    private void Stop()
    {
        _phase = Phase.Halted;
        DropChecks();
        DropOffer();
        set.HasNews = true;
        TellOutage();
    }
}
