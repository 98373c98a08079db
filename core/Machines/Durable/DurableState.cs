using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// The engine's side of an <see cref="IDurableStateMachine"/> that keeps its state in a directory. The steps (commands and other work from the log)
/// between two publishes are a group. The state machine stores each group's changes atomically with a receipt, in which this class records those
/// steps. Before a directory is used, this class verifies its receipts (U15). Use it only on the event loop, or in the batch that owns the state
/// machine.
/// </summary>
/// <param name="machine">The application's state machine.</param>
/// <param name="directories">Its directories.</param>
/// <param name="calls">Observes the calls to the application, or null if the host does not monitor them.</param>
internal sealed class DurableState(IDurableStateMachine machine, IStateDirectories directories, ICallObserver? calls)
{
    /// <summary>A group is published early when its receipt reaches this size, as it does while a replica catches up.</summary>
    private const int ReceiptBytesMax = 1 << 20;

    private readonly ArrayBufferWriter<byte> _receipt = new();

    /// <summary>The number and the checksum of the newest receipt.</summary>
    private (long Number, ulong Checksum) _newest;

    /// <summary>The receipt numbers at the last two saves. Startup falls back to the older checkpoint if the newer one is corrupted.</summary>
    private (long Older, long Newer) _saved;
    private long _appliedIndex;

    /// <summary>The entry of the newest step that has been recorded since the directory was opened or filled.</summary>
    private AppliedEntry _recorded;

    /// <summary>The <see cref="ProvisionalIndex"/> in the newest receipt.</summary>
    private long _storedProvisionalIndex;
    private ulong _recordedReplies;

    /// <summary>The state at each receipt that the running batch has begun to publish, or null if no batch runs. The event loop reads it meanwhile.</summary>
    private volatile ImmutableStack<(long Receipt, ImageHeader? State)>? _batchReceipts;

    /// <summary>Whether a batch has failed, so that nothing may be published until the state is replaced or reopened.</summary>
    private bool _hasFailed;

    /// <summary>
    /// The newest entry whose effect is provisional, or 0 if there is none. The receipts contain it, because a restart does not execute their steps again, and
    /// so cannot tell which build has (U18).
    /// </summary>
    public long ProvisionalIndex { get; set; }

    public DirectoryTracker Directories { get; } = new(directories);

    public int FirstVersion { get; } = Math.Max(1, machine.FirstDurableVersion);

    /// <summary>Whether the state is in a directory. This is false before the first command or restore.</summary>
    public bool IsOpen => Directories.Current is not null;

    /// <summary>The steps that the directory had beyond its checkpoint when it was opened, or null if it was filled by a restore.</summary>
    public ReceiptReplay? Replay { get; private set; }

    public IStateRestore BeginRestore() => Directories.BeginRestore(machine);

    /// <summary>Switches to a directory that <see cref="BeginRestore"/> has filled. Its first receipt ties the files to that directory.</summary>
    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var filled = (DirectoryRestore)restore;
        SwitchTo(filled.Directory, savedReceipt: 0);
        filled.Directory.IsBeingFilled = false;
        machine.Restore(filled.State, appliedIndex);
        PublishReceipt(appliedIndex);
    }

    /// <summary>Opens the directory that a checkpoint references.</summary>
    /// <param name="reference">The reference that the checkpoint contains.</param>
    /// <param name="isAdopted">
    /// Whether an operator has chosen this node's state. If so, <see cref="Adopt"/> is called next, and decides how to handle any known corruption.
    /// </param>
    /// <returns>The <see cref="ReceiptFooter.DivergedIndex"/> of the newest receipt.</returns>
    /// <exception cref="StorageDamagedException">The files are missing, corrupted, older than the checkpoint, or from another directory.</exception>
    public long Open(StateReference reference, bool isAdopted)
    {
        StateDirectory directory = Directories.Find(reference.Directory) ?? throw new StorageDamagedException(
            $"The directory whose name ends in {reference.Directory:x16} is missing from the folder \"machines\" in the data directory.");
        if (!isAdopted) ThrowIfCorrupted(directory);

        SwitchTo(directory, reference.Receipt);
        long number;
        using (calls?.Enter(nameof(IDurableStateMachine.Open))) number = machine.Open(directory.Path);
        ParsedReceipt? newest = number > 0 ? Read(number) : null;
        if (newest is null || number < reference.Receipt)
            throw Unusable($"are older than the checkpoint: they end with receipt {number}, and the checkpoint needs receipt {reference.Receipt}");
        if (Read(reference.Receipt).Checksum != reference.Checksum) throw Unusable($"have a different receipt {reference.Receipt} than the checkpoint");
        if (newest.Footer.StateDigest != machine.StateDigest) throw Unusable($"do not contain the state of their newest receipt, {number}");
        _newest = (number, newest.Checksum);
        ProvisionalIndex = _storedProvisionalIndex = newest.Footer.ProvisionalIndex;

        // A receipt that only records a confirmation has no steps.
        ParsedReceipt stepped = newest;
        for (long earlier = number - 1; stepped.Steps is [] && earlier >= reference.Receipt; earlier--) stepped = Read(earlier);
        Replay = new ReceiptReplay(Read, reference.Receipt, number)
        {
            Last = stepped.Steps is [.., var last]
                ? new AppliedEntry(new LogPosition(last.Term, last.Index), stepped.Footer.Time, stepped.Footer.Branch)
                : null,
        };
        return newest.Footer.DivergedIndex;
    }

    /// <summary>Accepts the files that have just been opened as they are, and forgets the corruption that was found before the adoption.</summary>
    /// <param name="adoption">See <see cref="ReceiptReplay.Adopt"/>.</param>
    /// <param name="isForced">An offline tool has no other copy of the state, so it also accepts corruption that was found after the adoption.</param>
    /// <returns>See <see cref="ReceiptReplay.Adopt"/>.</returns>
    /// <exception cref="StorageDamagedException">The files have been found corrupted since the adoption.</exception>
    public ulong? Adopt(MachineStep? adoption, bool isForced)
    {
        ulong? replies = Replay!.Adopt(adoption);

        // If the files contain the adoption, it is only being replayed, and it has already cleared all earlier corruption.
        if (Replay.Next is not null && !isForced) ThrowIfCorrupted(Directories.Current!);
        Directories.Adopt(Directories.Current!);
        return replies;
    }

    /// <summary>Adds a step that the state machine has just taken to the receipt of the current group.</summary>
    public void Record(in MachineStep step, ulong replies, ReadOnlySpan<byte> reply)
    {
        Invariant.Holds(Replay?.Next is null, "a step is applied only when the files have no later one (U15)", step.Index, _newest.Number);
        Invariant.Holds(step.Index >= _recorded.Position.Index, "receipts are in the order of the log (U15)", step.Index, _recorded.Position);
        ReceiptFormat.WriteStep(_receipt, step, replies, reply);
        (_appliedIndex, _recordedReplies) = (step.Index, replies);
        _recorded = new AppliedEntry(new LogPosition(step.Context.Term, step.Index), step.Context.Time, step.Context.History);
        if (_receipt.WrittenCount >= ReceiptBytesMax || machine is IDeferredWrites { WantsPublish: true }) PublishReceipt(step.Index);
    }

    /// <summary>
    /// Handles a step that changes nothing: a check of the state, or an adoption. If the files are ahead of the replica, the step is matched against
    /// their receipts, and otherwise it is added to the current receipt. A check that is recorded is not repeated after a restart, because that would
    /// read the whole state.
    /// </summary>
    /// <returns>True if the files are ahead of the replica, so that they already contain the step or do not hold the state as of that step.</returns>
    public bool MatchOrRecordPassiveStep(in MachineStep step, ulong replies)
    {
        if (step.Kind == StepKind.Adopt) Replay?.EndAdoption();
        if (Replay is { IsAhead: true })
        {
            _ = Replay.TryTake(step);
            return true;
        }

        if (IsOpen) Record(step, replies, reply: []);
        return false;
    }

    /// <returns>False if the group is empty, so that nothing was published.</returns>
    public bool TryPublish(long appliedIndex)
    {
        _appliedIndex = appliedIndex;
        if (_receipt.WrittenCount == 0 && (ProvisionalIndex == _storedProvisionalIndex || !IsOpen)) return false;
        PublishReceipt(appliedIndex);
        return true;
    }

    /// <summary>Records in the files that their state differs from the majority's, so that a restart does not serve it again.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The replica has halted already, and is compared again after a restart.")]
    public void MarkDiverged(long checkIndex)
    {
        // The changes of an aborted batch may have been rolled back, so no receipt can follow them.
        if (_batchReceipts is not null || _hasFailed)
        {
            Directories.MarkUnusable(new StorageDamagedException($"The state differs from the majority's at entry {checkIndex}."));
            return;
        }

        try
        {
            if (IsOpen) PublishReceipt(_appliedIndex, checkIndex);
        }
        catch (Exception failure)
        {
            Directories.Current!.Corruption = new StorageDamagedException(failure.Message);
        }
    }

    /// <summary>Returns the size of the state, or throws if a failure has been found since the last call.</summary>
    public long Poll()
    {
        ThrowIfCorrupted(Directories.Current!);
        using IDisposable? call = calls?.Enter(nameof(IDurableStateMachine.CheckHealth));
        machine.CheckHealth();
        return Math.Max(0, machine.SizeInBytes);
    }

    /// <summary>Returns a reference to the published state.</summary>
    public StateReference Reference(long bytes)
    {
        Invariant.Holds(_receipt.WrittenCount == 0, "a checkpoint references a published state (U15)", _receipt.WrittenCount, _newest.Number);
        Invariant.Holds(Replay?.Next is null, "a checkpoint references no step that comes after it (U15)", Replay?.Next?.Index, _newest.Number);
        return DescribePublished(bytes);
    }

    /// <summary>Identifies the published state, whatever has been executed since.</summary>
    public StateReference DescribePublished(long bytes) => new(Directories.Current!.Id, _newest.Number, _newest.Checksum, bytes);

    /// <summary>Called before the state machine's thread takes over. Returns a reference to the state from which it starts.</summary>
    public StateReference BeginBatch(long bytes)
    {
        _batchReceipts = [];
        return Reference(bytes);
    }

    public void EndBatch(bool hasFailed) => (_batchReceipts, _hasFailed) = (null, hasFailed);

    /// <summary>Describes the state at a receipt that the running batch has published, or returns null if it is the batch's first state.</summary>
    public ImageHeader? DescribeBatchReceipt(long number) => _batchReceipts!.FirstOrDefault(published => published.Receipt <= number).State;

    /// <inheritdoc cref="DirectoryTracker.BeginSync"/>
    public IStateCapture BeginSync()
    {
        using IDisposable? call = calls?.Enter(nameof(IDurableStateMachine.BeginSync));
        return Directories.BeginSync(machine.BeginSync() ?? throw new InvalidOperationException("BeginSync has returned null."));
    }

    /// <summary>Releases older receipts and directories after the node has saved the running replica.</summary>
    /// <param name="saved">The state that was saved.</param>
    /// <param name="isReferenced">Whether the save is a checkpoint that references the directory instead of containing the state.</param>
    public void OnSaved(StateReference saved, bool isReferenced)
    {
        Directories.OnSaved(isReferenced ? saved.Directory : null);
        if (saved.Directory == Directories.Current?.Id) _saved = (_saved.Newer, saved.Receipt);
    }

    /// <summary>Releases all receipts but the newest. Call it only while the feature level lets no checkpoint reference a directory.</summary>
    public void ReleaseReceipts() => _saved = (_newest.Number, _newest.Number);

    /// <summary>Handles a save that the node has abandoned because the state could not be flushed or captured.</summary>
    /// <param name="unsaved">The state that was to be saved.</param>
    /// <param name="isReferenced">Whether the save was a checkpoint that references the directory instead of containing the state.</param>
    /// <returns>Whether the failure concerns the files that are open now.</returns>
    public bool OnSaveFailed(StateReference unsaved, bool isReferenced) =>
        isReferenced ? Directories.OnSyncFailed() : unsaved.Directory == Directories.Current?.Id;

    private static void ThrowIfCorrupted(StateDirectory directory)
    {
        if (directory.Corruption is { } corruption) throw new StorageDamagedException(corruption.Message);
    }

    private void SwitchTo(StateDirectory directory, long savedReceipt)
    {
        Directories.SwitchTo(directory);
        (Replay, _newest, _saved, _recorded, _hasFailed) = (null, default, (0, savedReceipt), default, false);
        _receipt.ResetWrittenCount();
    }

    private void PublishReceipt(long appliedIndex, long divergedIndex = 0)
    {
        long number = _newest.Number + 1;
        var footer = new ReceiptFooter(Directories.Current!.Id, number, machine.StateDigest, divergedIndex, _recorded.Time, _recorded.Branch);
        long provisionalIndex = ProvisionalIndex;
        if (_batchReceipts is { } earlier && _receipt.WrittenCount > 0)
            _batchReceipts = earlier.Push((number, new ImageHeader(_recorded.Position.Index, _recordedReplies, footer.StateDigest)));
        ulong checksum = ReceiptFormat.WriteFooter(_receipt, footer with { ProvisionalIndex = provisionalIndex });
        machine.Publish(appliedIndex, new StateReceipt(number, _receipt.WrittenMemory, _saved.Older));
        (_newest, _appliedIndex, _storedProvisionalIndex) = ((number, checksum), appliedIndex, provisionalIndex);
        _receipt.ResetWrittenCount();
    }

    private ParsedReceipt Read(long number)
    {
        byte[] bytes;
        using (calls?.Enter(nameof(IDurableStateMachine.ReadReceipt))) bytes = machine.ReadReceipt(number) ?? throw Unusable($"lack receipt {number}");
        ParsedReceipt? receipt = ReceiptFormat.TryRead(bytes);
        if (receipt is not null && receipt.Footer.Directory != Directories.Current!.Id) throw Unusable("were copied from another node or directory");
        return receipt?.Footer.Number == number ? receipt : throw Unusable($"have a corrupted receipt {number}");
    }

    private StorageDamagedException Unusable(string problem) => new($"The files in {Directories.Current!.Path} {problem}.");
}
