using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <content>Its part of the node's snapshots: the state if it runs, else the last good state and the steps since.</content>
internal sealed partial class Replica
{
    /// <summary>An own state machine may give a snapshot up for a passing reason, but its log must not grow for ever.</summary>
    private const int SaveFailuresMax = 3;

    private const int StepBytesInPiece = 64 << 10;

    private PartCapture? _saving;
    private int _saveFailures;

    /// <summary>False until a halted replica has read its last good state.</summary>
    public bool CanCapture => IsRunning || _image is not null || !Record.IsUsed;

    /// <summary>Its part, as of the last entry published.</summary>
    /// <param name="isOwnSnapshot">It is for the node's own snapshot, not for a backup.</param>
    public IStateCapture Capture(bool isOwnSnapshot)
    {
        if (IsRunning && TryCapture(out ImageHeader header) is { } capture)
        {
            var part = new PartCapture(name, Prefix, header, capture);
            if (isOwnSnapshot) _saving = part;
            return part;
        }

        return new ListCapture(_image is { } image ? PiecesOf(image, [.. _journal.Skip(CountUpTo(image.Index))]) : Unready());
    }

    /// <summary>The node's own snapshot has been written, or given up.</summary>
    /// <returns>It has halted for that, so the next snapshot can do without its code.</returns>
    public bool OnSaveEnded()
    {
        (PartCapture? part, _saving) = (_saving, null);
        if (part is null || !IsRunning) return false;
        if (part.Failure is null && part.Index >= _image?.Index) _image = null;
        if (part.IsWhole) code!.Bytes = part.Bytes;
        _saveFailures = part.Failure is null ? 0 : _saveFailures + 1;
        if (part.Failure is null || (_saveFailures < SaveFailuresMax && !code!.IsLasting(part.Failure))) return false;
        HaltUnsaved(part.Index, part.Failure);
        return WantsSnapshot = true;
    }

    /// <summary>Writes its state to nowhere, and halts if that fails.</summary>
    public void TrySave(ISnapshotStorage storage)
    {
        if (TryCapture(out ImageHeader header) is not { } capture) return;
        using var job = new MachineJob.Read(capture, header, keepsPieces: false);
        job.Finish(storage);
        if (job.Failure is { } failure) HaltUnsaved(header.Index, failure);
    }

    /// <summary>The node has a snapshot up to an index that it has applied, so the steps in it need not be kept.</summary>
    public void OnSnapshot(long index)
    {
        index = Math.Min(index, _image?.Index ?? long.MaxValue);
        if (index <= _journalAfter) return;
        int count = CountUpTo(index);
        _journal.RemoveRange(0, count);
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
        (_image, _fetched, _job, _saving, _wantsRebuild) = (null, null, null, null, false);
        RedefinedIndex = Record.IsUsed ? index : 0;
        code?.Bytes = part?.Bytes ?? 0;
        if (HaltsForChangedDefault(index) || (part is not null && HaltsAsOutdated(Record.Code.Version, index)))
        {
            part?.Dispose();
        }
        else if (part is { HasSteps: true })
        {
            Stop();
            Rebuild();
        }
        else if ((part?.Failure ?? TryRestore(part?.State, index)) is { } failure)
        {
            HaltUnreadable(index, failure);
        }
        else
        {
            _phase = Phase.Running;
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

    private IEnumerable<byte[]> Unready() =>
        Enumerable.Repeat(name, 1).Select<string, byte[]>(halted => throw new CaptureFailedException($"The state machine \"{halted}\" has just halted. Try again."));

    private IEnumerable<byte[]> PiecesOf(MachineImage image, MachineStep[] steps)
    {
        yield return SetPieces.WriteHeader(Prefix, image.Header, hasSteps: true);
        foreach (byte[] piece in image.Pieces) yield return [.. Prefix, .. piece];
        for (int from = 0, to = 0; from < steps.Length; from = to)
        {
            for (int bytes = 0; to < steps.Length && bytes < StepBytesInPiece; to++) bytes += steps[to].Bytes.Length + MachineStep.OverheadBytes;
            MachineStep[] some = steps[from..to];
            yield return Fields.Write(SetPieces.Steps, writer => writer.WriteList(some, step => step.Write(writer)));
        }
    }

    /// <summary>The part of a replica that runs. Whatever its code throws gives this snapshot up, and is kept for the loop.</summary>
    private sealed class PartCapture(string name, byte[] prefix, ImageHeader header, IStateCapture state) : IStateCapture
    {
        private readonly ArrayBufferWriter<byte> _piece = new();
        private bool _hasBegun;

        public long Index => header.Index;

        public Exception? Failure { get; private set; }

        /// <summary>Of the state's pieces so far.</summary>
        public long Bytes { get; private set; }

        public bool IsWhole { get; private set; }

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (!_hasBegun)
            {
                output.Write(SetPieces.WriteHeader(prefix, header, hasSteps: false));
                return _hasBegun = true;
            }

            try
            {
                _piece.ResetWrittenCount();
                IsWhole = !state.WriteNext(_piece);
                if (IsWhole) return false;
            }
            catch (Exception failure)
            {
                throw new CaptureFailedException($"The state machine \"{name}\" cannot save its state. {failure.Message}", Failure = failure);
            }

            Bytes += _piece.WrittenCount;
            output.Write(prefix);
            output.Write(_piece.WrittenSpan);
            return true;
        }

        public void Dispose() => Quietly.Dispose(state);
    }
}

/// <summary>Pieces that are made as they are asked for.</summary>
internal sealed class ListCapture(IEnumerable<byte[]> pieces) : IStateCapture
{
    private readonly IEnumerator<byte[]> _pieces = pieces.GetEnumerator();

    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (!_pieces.MoveNext()) return false;
        output.Write(_pieces.Current);
        return true;
    }

    public void Dispose() => _pieces.Dispose();
}
