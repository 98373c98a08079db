using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Work on a whole state, which the snapshots' thread does for a replica, piece by piece. The loop looks at it again when it is done.</summary>
internal abstract class MachineJob : IDisposable
{
    /// <summary>Why it has failed; null: it has not.</summary>
    public Exception? Failure { get; private set; }

    /// <returns>False: it is done, or has failed.</returns>
    public bool Step(ISnapshotStorage storage)
    {
        try
        {
            return StepOnce(storage);
        }
        catch (Exception failure) when (IsOwn(failure))
        {
            Failure = failure;
            return false;
        }
    }

    /// <summary>Takes all its steps at once.</summary>
    public void Finish(ISnapshotStorage storage)
    {
        for (bool goesOn = true; goesOn;) goesOn = Step(storage);
    }

    /// <summary>Lets go of what the replica has not taken.</summary>
    public abstract void Dispose();

    protected abstract bool StepOnce(ISnapshotStorage storage);

    /// <summary>Whether a failure concerns this state machine alone: all that its code throws does.</summary>
    protected virtual bool IsOwn(Exception failure) => true;

    /// <summary>Hashes a state, and keeps its pieces if a peer is to get them.</summary>
    internal sealed class Read(IStateCapture capture, ImageHeader header, bool keepsPieces) : MachineJob
    {
        private readonly ArrayBufferWriter<byte> _piece = new();
        private StateHash _hash;

        public MachineImage Image { get; } = new(header, []);

        public bool KeepsPieces => keepsPieces;

        public ulong Hash => _hash.Value();

        public long Bytes { get; private set; }

        public override void Dispose() => Quietly.Dispose(capture);

        protected override bool StepOnce(ISnapshotStorage storage)
        {
            _piece.ResetWrittenCount();
            if (!capture.WriteNext(_piece)) return false;
            _hash.Add(_piece.WrittenSpan);
            Bytes += _piece.WrittenCount;
            if (keepsPieces) Image.Pieces.Add(_piece.WrittenSpan.ToArray());
            return true;
        }
    }

    /// <summary>Builds a state from an image, aside from the one in use.</summary>
    internal sealed class Build(NamedStateMachine code, MachineImage image) : MachineJob
    {
        private readonly IReadOnlyList<byte[]> _pieces = image.Header.IsInitial ? code.InitialPieces : image.Pieces;
        private IStateRestore? _restore;
        private int _next;

        public MachineImage Image => image;

        public IStateRestore Take()
        {
            IStateRestore built = _restore!;
            _restore = null;
            return built;
        }

        public override void Dispose() => Quietly.Dispose(_restore);

        protected override bool StepOnce(ISnapshotStorage storage)
        {
            _restore ??= code.Machine.BeginRestore();
            if (_next == _pieces.Count)
            {
                image.Header.Verify(_restore);
                return false;
            }

            _restore.Read(_pieces[_next++]);
            return true;
        }
    }

    /// <summary>Reads one state machine's part of a snapshot, as bytes.</summary>
    internal sealed class Recall(byte[] prefix, SnapshotId snapshot) : MachineJob, IStateRestore
    {
        private bool _isInPart;

        public long SnapshotIndex => snapshot.Last.Index;

        public MachineImage Image { get; private set; } = MachineImage.Initial(snapshot.Last.Index);

        /// <summary>From the image to the snapshot's end.</summary>
        public List<MachineStep> Steps { get; } = [];

        public override void Dispose()
        {
        }

        void IStateRestore.Read(ReadOnlySpan<byte> piece)
        {
            if (piece.StartsWith(SetPieces.Steps))
            {
                if (_isInPart) Steps.AddRange(Fields.Read(piece[SetPieces.Steps.Length..], reader => reader.ReadList(() => MachineStep.Read(reader))));
                return;
            }

            bool isFirst = !_isInPart;
            _isInPart = piece.StartsWith(prefix);
            if (!_isInPart) return;
            if (!isFirst) Image.Pieces.Add(piece[prefix.Length..].ToArray());
            else Image = new MachineImage(piece.Length == prefix.Length ? new ImageHeader(SnapshotIndex) : SetPieces.ReadHeader(piece[prefix.Length..]).Header, []);
        }

        protected override bool StepOnce(ISnapshotStorage storage)
        {
            _ = storage.Load(snapshot, new SnapshotRestore(new SessionTable(new SessionOptions()), this) { IsStateOnly = true });
            return false;
        }

        /// <summary>The file may have given way to a newer one, or be damaged. The node learns of a failed device by its next write.</summary>
        protected override bool IsOwn(Exception failure) => failure is IOException or InvalidDataException or OutOfMemoryException;
    }
}

/// <summary>The application's captures and restores are disposed of after a failure too, and may fail again then.</summary>
internal static class Quietly
{
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1031", Justification = "No fault of the application's code may end the node.")]
    public static void Dispose(IDisposable? disposable)
    {
        try
        {
            disposable?.Dispose();
        }
        catch (Exception)
        {
            // Nothing depends on it any more.
        }
    }
}
