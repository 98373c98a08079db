using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Captures a running replica's state for a snapshot, for a peer or to measure it, and halts the replica if the state cannot be saved. Use it only on the event
/// loop.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An offer's job is passed on, or disposed of when the offer is no longer wanted.")]
internal sealed class ReplicaCaptures(Replica replica, NamedStateMachine code, StateMachineSet set)
{
    /// <summary>A save may fail for a transient reason, but the log must not grow forever.</summary>
    private const int SaveFailuresMax = 3;

    /// <summary>A piece that grows with the state will reach the limit eventually, so the warning starts at a quarter of the limit.</summary>
    private const int LongPieceBytes = SnapshotFormat.ChunkBytesMax / 4;

    /// <summary>The part of the snapshot that the node is saving, and the files of a durable state machine that it stands for.</summary>
    private (PartCapture Part, StateReference? Files)? _save;
    private int _saveFailures;

    /// <summary>The job that writes the wanted offer, once a database has reached the offer's entry.</summary>
    private MachineJob.Read? _offer;
    private bool _awaitsOffer;

    /// <summary>Captures the replica's part of a snapshot. Returns null if the code has failed, which halts the replica.</summary>
    public PartCapture? CapturePart(CapturePurpose purpose)
    {
        StepBacklog? busy = replica.Backlog is { IsBusy: true } backlog ? backlog : null;
        StateReference? files = purpose.IsOwnSave && code.Durable is { IsOpen: true } durable ? busy?.BatchStart.Files ?? durable.Reference(code.Bytes) : null;
        bool isReferenced = purpose is CapturePurpose.Checkpoint && replica.IsSavedByReference;
        long index = busy?.Oldest?.Step.Index - 1 ?? set.PublishedIndex;
        if (TryCapture(index, out ImageHeader header, isReferenced ? files : null) is not { } capture) return null;
        var part = new PartCapture(replica.Name, replica.Prefix, header, capture, busy?.StepsAfter(header.Index) ?? []);
        if (purpose.IsOwnSave) _save = (part, files);
        return part;
    }

    /// <summary>Captures the part of a replica that has halted for a cancellation. Returns null if its files no longer have that state.</summary>
    public PartCapture? CaptureStopped()
    {
        if (replica.Cancellation.StoppedState is not { } stopped || replica.Backlog is { IsBusy: true } || code.Durable is not { IsOpen: true } durable
            || durable.DescribePublished(stopped.Files.Bytes) != stopped.Files || stopped.FindSteps(replica.History) is not { } steps) return null;
        try
        {
            IStateCapture capture = code.CaptureDuringBatch(out long receipt);
            ImageHeader header = stopped.Header with { IsProvisional = replica.IsProvisional };
            if (receipt == stopped.Files.Receipt) return new PartCapture(replica.Name, replica.Prefix, header, capture, steps);
            capture.Dispose();
            return null;
        }
        catch (Exception) when (set.IsIsolating)
        {
            // The replica finds the failure again when it reopens its files.
            return null;
        }
    }

    /// <inheritdoc cref="Replica.OnSaveEnded"/>
    public bool OnSaveEnded(bool isSaved)
    {
        if (_save is not var (part, savedFiles)) return false;
        _save = null;
        ReplicaHistory history = replica.History;
        bool isReferenced = part.Header.Files is not null;
        if (savedFiles is { } files && code.Durable is { } durable)
        {
            if (part.Failure is not null && !durable.OnSaveFailed(files, isReferenced)) return false;

            // A replica that has halted during the save still needs an older directory, unless its last good state is known to be elsewhere.
            if (isSaved && (replica.IsRunning || history.Image is { Header.Files: null })) durable.OnSaved(files, isReferenced);
        }

        if (!replica.IsRunning) return false;
        if (part.Failure is null && part.Index >= history.Image?.Index) history.Image = null;
        if (part.IsComplete && savedFiles is null) code.Bytes = part.Bytes;
        if (part.LongestPieceBytes >= LongPieceBytes) set.QueueEvent(MachineWarning.OfLongPiece(replica.Name, part.LongestPieceBytes));
        _saveFailures = part.Failure is null ? 0 : _saveFailures + 1;
        if (part.Failure is not { } failure) return false;
        bool isTransient = (isReferenced && failure is DiskFullException) || !code.IsPermanent(failure);
        if (isTransient && _saveFailures < SaveFailuresMax) return false;
        replica.HaltUnsaved(part.Index, failure);
        return replica.WantsSnapshot = true;
    }

    /// <summary>Ignores the outcome of the running save, because the state that it has captured has been replaced.</summary>
    public void OnRestored() => _save = null;

    public void OnResumed() => _saveFailures = 0;

    /// <inheritdoc cref="Replica.TrySave"/>
    public void TrySave()
    {
        if (TryCapture(set.PublishedIndex, out ImageHeader header) is not { } capture) return;
        using var job = new MachineJob.Read(capture);
        job.Finish();
        if (job.Failure is { } failure) replica.HaltUnsaved(header.Index, failure);
    }

    /// <summary>Returns a job that copies the state for a peer, or null if none is wanted, the code has failed, or a database has yet to catch up.</summary>
    /// <param name="applied">The newest entry that the node has applied.</param>
    public MachineJob.Read? BeginOffer(AppliedEntry applied)
    {
        if (!replica.IsOfferWanted || !replica.MayOffer) return null;
        if (!_awaitsOffer)
        {
            _awaitsOffer = true;
            if (replica.Backlog is { IsEmpty: false } backlog) backlog.WhenCurrent(applied.Position.Index, () => CaptureOffer(applied));
            else CaptureOffer(applied);
        }

        (MachineJob.Read? job, _offer) = (_offer, null);
        _awaitsOffer &= job is null;
        return job;
    }

    public void DropOffer()
    {
        _offer?.Dispose();
        (_offer, _awaitsOffer) = (null, false);
    }

    /// <summary>Returns a job that measures the state, or null if none is wanted or the state cannot be captured.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "A state that cannot be captured halts the state machine at its next snapshot.")]
    public MachineJob.Read? BeginSizing()
    {
        if (!replica.WantsSize || !replica.IsRunning || !replica.Record.IsUsed) return null;
        replica.WantsSize = false;
        if (code.Durable is { IsOpen: true }) return null;
        try
        {
            return new MachineJob.Read(code.Capture()) { IsSizing = true };
        }
        catch (Exception)
        {
            return null;
        }
    }

    private void CaptureOffer(in AppliedEntry entry)
    {
        _awaitsOffer &= replica.MayOffer;
        if (!_awaitsOffer || TryCapture(entry.Position.Index, out ImageHeader header) is not { } capture) return;

        // The disk needs space for the offer, and for this node's next snapshot if that contains the state (D7).
        _offer = new MachineJob.Read(capture, new CopiedImage(header, set.Images, expectedBytes: (replica.IsSavedByReference ? 1 : 2) * code.Bytes));
        replica.OfferedEntry = entry;
        set.NeedsAttention |= replica.Backlog is not null;
    }

    /// <param name="index">The entry as of which the state is published. A running batch may publish a later one first.</param>
    /// <param name="header">Describes the captured state.</param>
    /// <param name="files">The reference that a checkpoint stores in place of the state, or null to capture the state itself.</param>
    /// <returns>The capture, or null if the code has failed, which halts the replica.</returns>
    private IStateCapture? TryCapture(long index, out ImageHeader header, StateReference? files = null)
    {
        header = default;
        try
        {
            StepBacklog? busy = replica.Backlog is { IsBusy: true } backlog ? backlog : null;
            ulong? digest = busy is null ? code.StateDigest : busy.BatchStart.StateDigest;
            header = new ImageHeader(index, replica.ReplyHash, digest) { Files = files, IsProvisional = replica.IsProvisional };
            if (files is not null) return code.Durable!.BeginSync();
            if (busy is null) return code.Capture();
            IStateCapture capture = code.CaptureDuringBatch(out long receipt);
            if (code.Durable!.DescribeBatchReceipt(receipt) is { } later) header = later with { IsProvisional = replica.IsProvisional };
            return capture;
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            replica.Halt(HaltKind.Save, index, $"the application's code cannot capture the state at entry {index} ({MachineFault.Quote(failure)})", failure);
            return null;
        }
    }
}
