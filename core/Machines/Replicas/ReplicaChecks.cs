using System.Text;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Compares a replica's replies and state with what a majority has agreed on, and halts the replica if they differ (U6). It also does so while the log is
/// replayed. The comparison is made at checks, which are log entries at which all replicas compute digests. Two states are normally comparable only
/// if they have the same shape, which identifies the format in which the code writes them. Use it only on the event loop.
/// </summary>
internal sealed class ReplicaChecks(Replica replica, NamedStateMachine code, StateMachineSet set)
{
    /// <summary>The shape of every database from feature level 0.9. The engine writes its rows, so their format does not depend on the version.</summary>
    private const uint DatabaseShape = 1;

    /// <summary>
    /// The checks whose state a majority has agreed on, and which this replica has not begun to hash, oldest first. It has the newest one of each shape, so a
    /// check that cannot be compared never displaces one that can.
    /// </summary>
    private readonly List<OwnCheck> _agreed = [];

    /// <summary>The shapes for which <see cref="MachineUnchecked"/> has been reported.</summary>
    private readonly HashSet<uint> _uncheckedShapes = [];

    /// <summary>The cached result of <see cref="FindEarlierShape"/>, and the <see cref="StateMachineSet.Changes"/> for which it is valid.</summary>
    private (int? Changes, EarlierShape? Shape) _earlier;

    /// <summary>The cached result of <see cref="MemberDefaults.LayoutOf"/>, and the shape for which it is valid.</summary>
    private (uint Shape, StateLayout? Layout) _compared;
    private OwnCheck? _newest;
    private OwnCheck? _hashing;

    /// <summary>The result of the check that the cluster is waiting for, or null if it is not known or an earlier agreement is still unverified.</summary>
    public CheckResult? Result => IsVerified && _newest is { Capture: null } check && check != _hashing
        && check.Index == replica.Record.Comparison.CheckIndex ? check.Result with { IsProvisional = replica.IsProvisional } : null;

    /// <inheritdoc cref="Replica.CheckedShape"/>
    public uint NewestShape => _newest?.Shape ?? 0;

    /// <inheritdoc cref="Replica.IsVerified"/>
    public bool IsVerified => _agreed.Count == 0 && _hashing?.AgreedState is null;

    /// <summary>Describes a state that is not the majority's.</summary>
    /// <param name="index">The entry at which the states were compared.</param>
    /// <param name="archive">The restored archive that the entry may come from.</param>
    public static MachineFault StateDiffersAt(long index, ArchivedCommands? archive) =>
        DiffersAt(index, archive, $"its state at entry {index} is not the one that a majority had");

    /// <summary>Records the hash of the replies, and captures the state if the check asks for it.</summary>
    /// <param name="step">The check.</param>
    /// <param name="catchUp">The catch-up that executes the step, or null outside a catch-up.</param>
    /// <param name="isRecorded">Whether the state machine's thread has just published the check in a receipt.</param>
    public void Begin(in MachineStep step, CatchUp? catchUp, bool isRecorded = false)
    {
        if (_newest is not null && !_agreed.Contains(_newest)) _newest.DropCapture();
        _newest = new OwnCheck(step.Index, catchUp) { Result = new CheckResult(replica.ReplyHash, 0, 0) };
        if (step.Subject == 0 || code.Shape == 0 || (!isRecorded && code.Durable?.MatchOrRecordPassiveStep(step, replica.ReplyHash) == true)) return;
        code.Publish(step.Index);
        if (!step.Bytes.IsEmpty && code is { Defaults: { } members, Service: { } service })
        {
            _newest.Shape = ShapeOf(step.Bytes.Span, service.DescribeEnvironment);
            if (_compared.Shape != _newest.Shape)
                _compared = (_newest.Shape, members.LayoutOf(Fields.Read(step.Bytes.Span, reader => reader.ReadList(reader.ReadUInt32))));
            _newest.Capture = code.Capture(_compared.Layout);
            return;
        }

        _newest.Shape = code.Database is not null && step.Context.Rules.DatabasesShareOneShape ? DatabaseShape : code.Shape;
        EarlierShape? earlier = FindEarlierShape();
        IStateCapture capture = code.Capture();
        _newest.Search = earlier?.SearchIn(capture);
        _newest.Capture = _newest.Search ?? capture;
    }

    public void OnAgreed(in MachineStep step)
    {
        if (_newest is not { } check || check.Index != step.Subject) return;
        if (step.Kind == StepKind.RepliesAgreed)
        {
            if (check.Result.Replies != step.Digest) replica.Halt(RepliesDifferAt(check.Index, check.Archive));
            else if (!replica.IsConfirmedByState) OnConfirmed(check.Index, check.CatchUp);
            return;
        }

        (check.AgreedState, check.AgreedShape, check.IsArchived) = (step.Digest, step.Shape, check.Archive?.Has(step.Index) == true);
        if (check.Capture is null)
        {
            Compare(check);
            return;
        }

        if (_agreed.Find(older => older.AgreedShape == check.AgreedShape) is { } replaced)
        {
            replaced.DropCapture();
            _agreed.Remove(replaced);
        }

        _agreed.Add(check);
    }

    /// <summary>Confirms the steps so far if a majority has halted on this step with the same <see cref="FailureDigest"/>.</summary>
    public void CompareBeforeFailedCommand(in MachineStep step, CatchUp catchUp)
    {
        if (set.Registry.FindMajorityFailure(replica.Record) is { Digest: not MachineFault.NoDigest } failure && failure.Index == step.Index
            && failure.Digest == FailureDigest.Of(replica)) OnConfirmed(step.Index, catchUp);
    }

    /// <summary>Returns a job that hashes the oldest captured state, or null if none is waiting.</summary>
    public MachineJob.Read? BeginHash()
    {
        if ((_agreed.Count > 0 ? _agreed[0] : replica.IsRunning ? _newest : null) is not { Capture: { } capture } check) return null;
        _agreed.Remove(check);
        (_hashing, check.Capture) = (check, null);
        return new MachineJob.Read(capture);
    }

    public void OnHashed(MachineJob.Read job)
    {
        if (_hashing is not { } check) return;
        _hashing = null;
        if (job.Failure is null)
        {
            check.Result = check.Result with { Shape = check.Shape, State = job.Hash };
            Compare(check);
        }
        else if (code.Version > 0 && code.IsPermanent(job.Failure))
        {
            // A state machine without a version keeps running until its next snapshot, because a later command may repair its state.
            replica.HaltUnsaved(check.Index, job.Failure);
        }
    }

    /// <summary>Abandons all checks, and releases their captures.</summary>
    public void Clear()
    {
        _newest?.DropCapture();
        foreach (OwnCheck check in _agreed) check.DropCapture();
        _agreed.Clear();
        _newest = _hashing = null;
    }

    /// <summary>Returns the shape of a state that is written with the members that a check lists. It is the same for every release.</summary>
    private static uint ShapeOf(ReadOnlySpan<byte> members, string environment)
    {
        var hash = default(StateHash);
        hash.Add(members);
        hash.Add(Encoding.UTF8.GetBytes(environment));
        return (uint)hash.Value() | 1;
    }

    private static MachineFault RepliesDifferAt(long index, ArchivedCommands? archive) =>
        DiffersAt(index, archive, $"its replies up to entry {index} are not those that a majority gave");

    private static MachineFault DiffersAt(long index, ArchivedCommands? archive, string cause) =>
        archive?.Has(index) == true ? archive.FaultAt(index, cause) : new MachineFault(HaltKind.Differs, index, cause);

    /// <summary>
    /// Returns the shape that the state had in earlier releases, or null. A majority's hash comes from the code that the nodes have announced at this point of
    /// the log, so those announcements determine which stored members are new.
    /// </summary>
    private EarlierShape? FindEarlierShape()
    {
        if (_earlier.Changes == set.Changes) return _earlier.Shape;
        IEnumerable<MachineCode> announced = set.Registry.Announcements.Values
            .Select(program => program.Machines.GetValueOrDefault(replica.Name)).OfType<MachineCode>();
        _earlier = (set.Changes, code.ShapeBefore([replica.Record.Code, .. announced]));
        return _earlier.Shape;
    }

    private void Compare(OwnCheck check)
    {
        if (check.Result.Shape == 0 || check.AgreedState is not { } agreed) return;
        bool isEqual = agreed == check.Result.State;
        bool mustBeEqual = check.AgreedShape == check.Result.Shape || (!check.IsArchived && check.Search?.IsComparableWith(check.AgreedShape) == true);
        if (!isEqual && mustBeEqual)
        {
            replica.Halt(StateDiffersAt(check.Index, check.Archive));
            code.Durable?.MarkDiverged(check.Index);
            return;
        }

        // A running replica whose state has another shape can be compared only by its replies, which are the same.
        OnConfirmed(check.Index, isEqual ? check.CatchUp : null);
        if (check.IsArchived || check.AgreedShape == check.Result.Shape) check.Archive?.OnCompared(check.Index, isEqual);
        else if (!isEqual && check.CatchUp is not { UnconfirmedIndex: > 0 } && _uncheckedShapes.Add(check.AgreedShape)) ReportUnchecked(check.Index);
    }

    private void OnConfirmed(long index, CatchUp? catchUp)
    {
        replica.OnConfirmed(index);
        catchUp?.OnConfirmed(index);
    }

    private void ReportUnchecked(long index)
    {
        replica.IsUnchecked = true;
        set.QueueEvent(new MachineUnchecked(replica.Name, index));
    }

    private sealed class OwnCheck(long index, CatchUp? catchUp)
    {
        public long Index => index;

        public CatchUp? CatchUp => catchUp;

        public ArchivedCommands? Archive => catchUp?.Archive;

        /// <summary>The shape in which the state was captured.</summary>
        public uint Shape { get; set; }

        public CheckResult Result { get; set; }

        /// <summary>The captured state, until its hashing begins.</summary>
        public IStateCapture? Capture { get; set; }

        /// <summary>Determines whether the state can be compared with that of an earlier release. It is null if the state certainly cannot.</summary>
        public EarlierShape.Search? Search { get; set; }

        public ulong? AgreedState { get; set; }

        public uint AgreedShape { get; set; }

        /// <summary>
        /// Whether the agreement comes from a restored archive, in which case <see cref="ArchivedCommands"/> evaluates a state of another shape.
        /// </summary>
        public bool IsArchived { get; set; }

        public void DropCapture()
        {
            Quietly.Dispose(Capture);
            Capture = null;
        }
    }
}
