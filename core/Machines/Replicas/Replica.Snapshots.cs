using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;

namespace DEngine.Core.StateMachine.Replicas;

/// <content>Its part of the node's snapshots: the state if it runs, else the last good state and the steps since.</content>
internal sealed partial class Replica
{
    /// <summary>An own state machine may give a snapshot up for a passing reason, but its log must not grow for ever.</summary>
    private const int SaveFailuresMax = 3;

    /// <summary>A piece that grows with the state reaches the limit one day, so the log warns from a quarter of it.</summary>
    private const int LongPieceBytes = SnapshotFormat.ChunkBytesMax / 4;

    private PartCapture? _saving;

    /// <summary>The state of a durable state machine that <see cref="_saving"/> stands for.</summary>
    private StateReference? _savingFiles;
    private int _saveFailures;

    /// <summary>Why a backup is certain to fail on this replica's part, or null if no reason is known before that part is written.</summary>
    public string? BackupProblem => !IsRunning && _image?.Header.Files is not null ? $"{HaltedPartCapture.DescribeUncopyable(name)} {Outage}" : null;

    /// <summary>Whether checkpoints reference its directory. Until the cluster has a durable version, the application may still be rolled back.</summary>
    private bool IsSavedByReference => code?.Durable is { IsOpen: true } durable && Record.Code.Version >= durable.FirstVersion;

    /// <summary>Its part, as of the last entry published.</summary>
    public IStateCapture Capture(CapturePurpose purpose)
    {
        StateReference? files = IsRunning && purpose.IsOwnSave && code?.Durable is { IsOpen: true } durable ? durable.Reference(code.Bytes) : null;
        if (IsRunning && TryCapture(out ImageHeader header, purpose is CapturePurpose.Checkpoint && IsSavedByReference ? files : null) is { } capture)
        {
            var part = new PartCapture(name, Prefix, header, capture);
            if (purpose.IsOwnSave) (_saving, _savingFiles) = (part, files);
            return part;
        }

        return (_image ?? (WasNeverSaved ? MachineImage.Initial(_journalAfter) : null)) is { } image
            ? HaltedPartCapture.OfImage(this, image, [.. _journal.From(_journal.CountUpTo(image.Index))], purpose)
            : HaltedPartCapture.OfSnapshot(this, set.Images.Files, _journalAfter, _journal.ToArray(), purpose);
    }

    /// <summary>The node's own snapshot has been written, or given up.</summary>
    /// <returns>It has halted for that, so the next snapshot can do without its code.</returns>
    public bool OnSaveEnded(bool isSaved)
    {
        (PartCapture? part, _saving) = (_saving, null);
        if (part is null) return false;
        bool isReferenced = part.Header.Files is not null;
        if (part.Failure is not null && _savingFiles is { } unsaved && !code!.Durable!.OnSaveFailed(unsaved, isReferenced)) return false;

        // A replica that has halted during the save still needs an older directory, unless its last good state is known to be elsewhere.
        if (isSaved && _savingFiles is { } files && (IsRunning || _image is { Header.Files: null })) code!.Durable!.OnSaved(files, isReferenced);
        if (!IsRunning) return false;
        if (part.Failure is null && part.Index >= _image?.Index) _image = null;
        if (part.IsWhole && _savingFiles is null) code!.Bytes = part.Bytes;
        if (part.LongestPieceBytes >= LongPieceBytes) set.Tell(MachineWarning.OfLongPiece(name, part.LongestPieceBytes));
        _saveFailures = part.Failure is null ? 0 : _saveFailures + 1;
        if (part.Failure is not { } failure) return false;
        bool isTransient = (isReferenced && failure is DiskFullException) || !code!.IsLasting(failure);
        if (isTransient && _saveFailures < SaveFailuresMax) return false;
        HaltUnsaved(part.Index, failure);
        return WantsSnapshot = true;
    }

    /// <summary>Writes its state to nowhere, and halts if that fails.</summary>
    public void TrySave()
    {
        if (TryCapture(out ImageHeader header) is not { } capture) return;
        using var job = new MachineJob.Read(capture);
        job.Finish();
        if (job.Failure is { } failure) HaltUnsaved(header.Index, failure);
    }

    /// <summary>The node has a snapshot up to an index that it has applied, so the steps in it need not be kept.</summary>
    public void OnSnapshot(long index)
    {
        // The newest snapshot and the steps since are always a way back.
        if (_image is { IsLost: true } && _phase == Phase.Halted && _job is null) _image = null;
        index = Math.Min(index, _image?.Index ?? long.MaxValue);
        if (index <= _journalAfter) return;
        int count = _journal.CountUpTo(index);
        _journal.RemoveFirst(count);
        (_journalAfter, _next) = (index, _next - count);
    }

    /// <summary>Goes on from a snapshot.</summary>
    /// <param name="part">Null: the snapshot holds nothing of this state machine.</param>
    /// <param name="index">Where the snapshot ends.</param>
    public void Restore(PartRestore? part, long index)
    {
        _journal.Clear();
        _skipped.Clear();
        DropChecks();
        DropOffer();
        (_journalAfter, _replies, _adoptedAt) = (index, part?.Header.Replies ?? 0, 0);
        (_image, _fetched, _job, _saving, _wantsRebuild, _hasFailedToRecall) = (null, null, null, null, false, false);
        RedefinedIndex = Record.IsUsed ? index : 0;
        code?.Bytes = part?.Header.Files?.Bytes ?? part?.Bytes ?? 0;
        if (part?.Header.Files is { } referenced) code?.Durable?.Directories.Find(referenced.Directory)?.IsReferenced = true;
        _transientFailure = null;
        if (HaltsForChangedDefault(index) || (part is not null && HaltsAsOutdated(Record.Code.Version, index)))
        {
            part?.Dispose();
        }
        else if (part is { HasSteps: true })
        {
            Stop();
            Rebuild();
        }
        else if (part is { Header.Files: not null })
        {
            Stop();
            _phase = Phase.Replaying;
            OpenFiles(part.Header, adoption: null);
            ResumeIfReplayed(index);
        }
        else if ((part?.Failure ?? TryRestore(part?.State, index)) is { } failure)
        {
            HaltUnreadable(index, failure);
        }
        else
        {
            _phase = Phase.Running;

            // Until a checkpoint references the new directory, a restart would build the state again.
            WantsSnapshot |= IsSavedByReference;
            code?.OnReplaced();
            OnRunning(index);
        }
    }

    private Exception? TryRestore(IStateRestore? state, long index)
    {
        if (set.IsIsolating) return code?.TryRestore(state, index);
        code?.Restore(state, index);
        return null;
    }

    private void HaltUnsaved(long index, Exception failure) =>
        Halt(HaltKind.Save, index, $"the application's code cannot save the state as of entry {index} ({MachineFault.Quote(failure)})", failure);
}
