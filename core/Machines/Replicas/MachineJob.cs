using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Work on a state that the snapshot thread does for a replica, piece by piece. Most jobs read or write an image, which is the state in serialized
/// form. The event loop reads the result when the job is done.
/// </summary>
internal abstract class MachineJob : IDisposable
{
    /// <summary>The exception that made the job fail, or null if it has not failed.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>The image that the job adds pieces to, or null if there is none.</summary>
    public virtual CopiedImage? Written => null;

    /// <summary>Whether the job is running application code. Any exception from that code affects only its own state machine.</summary>
    protected bool IsInApplicationCode { get; set; }

    /// <returns>False if the job is done or has failed.</returns>
    /// <exception cref="IOException">A write to the node's own device failed, which stops the node.</exception>
    public bool Step()
    {
        try
        {
            return StepOnce();
        }
        catch (Exception failure)
            when (IsInApplicationCode || failure is ImageLostException or DiskFullException or InvalidDataException or OutOfMemoryException)
        {
            Failure = failure;
            return false;
        }
    }

    /// <summary>Runs all remaining steps of the job.</summary>
    public void Finish()
    {
        for (bool goesOn = true; goesOn;) goesOn = Step();
    }

    /// <summary>Releases whatever the replica has not taken from the job.</summary>
    public void Dispose() => Release();

    protected virtual void Release()
    {
    }

    protected abstract bool StepOnce();

    /// <summary>Hashes a state, and copies its pieces into an image if there is one.</summary>
    internal sealed class Read(IStateCapture capture, CopiedImage? copy = null) : MachineJob
    {
        private readonly ArrayBufferWriter<byte> _piece = new();
        private StateHash _hash;

        public override CopiedImage? Written => copy;

        /// <summary>Whether the job was started only to measure the state.</summary>
        public bool IsSizing { get; init; }

        public ulong Hash => _hash.Value();

        public long Bytes { get; private set; }

        protected override void Release() => Quietly.Dispose(capture);

        protected override bool StepOnce()
        {
            _piece.ResetWrittenCount();
            IsInApplicationCode = true;
            if (!capture.WriteNext(_piece)) return false;
            IsInApplicationCode = false;
            _hash.Add(_piece.WrittenSpan);
            Bytes += _piece.WrittenCount;
            copy?.Add(_piece.WrittenSpan);
            return true;
        }
    }

    /// <summary>Builds a state from an image, separately from the state that is in use.</summary>
    internal sealed class Build(NamedStateMachine code, MachineImage image) : MachineJob
    {
        private readonly bool _needsNoRestore = image.Header.Files is not null || (image.Header.IsInitial && code.IsOnlyInitialState);
        private IEnumerator<byte[]?>? _pieces;
        private IStateRestore? _restore;

        public NamedStateMachine Code => code;

        public MachineImage Image => image;

        /// <returns>The restored state, or null if the state machine already has that state or it is in a directory.</returns>
        public IStateRestore? Take()
        {
            (IStateRestore? built, _restore) = (_restore, null);
            return built;
        }

        protected override void Release()
        {
            _pieces?.Dispose();
            Quietly.Dispose(_restore);
        }

        protected override bool StepOnce()
        {
            if (_needsNoRestore) return false;
            IsInApplicationCode = true;
            _pieces ??= (image.Header.IsInitial ? code.InitialPieces : image.ReadInSteps()).GetEnumerator();
            _restore ??= code.BeginRestore();
            if (!_pieces.MoveNext())
            {
                image.Header.Verify(_restore);
                return false;
            }

            if (_pieces.Current is { } piece) code.Read(_restore, piece);
            return true;
        }
    }

    /// <summary>Finds a state machine's image and steps in a snapshot. A small image is copied into memory, and a large one stays where it is.</summary>
    internal sealed class ReadFromSnapshot(ImageSpace space, byte[] prefix, long snapshotIndex) : MachineJob
    {
        /// <summary>The number of bytes that are charged for a read that has found no piece.</summary>
        private const int ChunkBytes = 64 << 10;

        private readonly SavedPart _part = new(space.Files, prefix, snapshotIndex);
        private IEnumerator<byte[]?>? _pieces;

        public long SnapshotIndex => snapshotIndex;

        /// <summary>The image, or null until its header has been read.</summary>
        public MachineImage? Image { get; private set; }

        /// <summary>The steps from the image to the end of the snapshot.</summary>
        public List<MachineStep> Steps => _part.Steps;

        protected override void Release() => _pieces?.Dispose();

        protected override bool StepOnce()
        {
            _pieces ??= _part.ReadInSteps().GetEnumerator();
            for (long bytes = 0; bytes <= space.HeldBytesMax; bytes += (_pieces.Current?.Length ?? ChunkBytes) + 1)
            {
                bool goesOn = _pieces.MoveNext();
                if (_part.Header is { } header) Image ??= new CopiedImage(header, space);
                if (!goesOn) return false;
                if (_pieces.Current is not { } piece || Image is not CopiedImage copy) continue;
                if (copy.WouldHold(piece.Length)) copy.Add(piece);
                else Image = new SavedImage(copy.Header, space.Files, prefix, snapshotIndex);
            }

            return true;
        }
    }

    /// <summary>Adds a piece from a peer to an image's file.</summary>
    internal sealed class Append(CopiedImage image, byte[] piece) : MachineJob
    {
        public override CopiedImage Written => image;

        protected override bool StepOnce()
        {
            image.Add(piece);
            return false;
        }
    }

    /// <summary>Reads a piece for a peer from an image's file.</summary>
    internal sealed class Load(CopiedImage image, int number) : MachineJob
    {
        public CopiedImage Image => image;

        public int Number => number;

        /// <summary>The piece that was read, or null until the job is done.</summary>
        public byte[]? Piece { get; private set; }

        protected override bool StepOnce()
        {
            Piece = image.ReadPiece(number);
            return false;
        }
    }

    /// <summary>Deletes an image's file.</summary>
    internal sealed class Delete(CopiedImage image) : MachineJob
    {
        protected override bool StepOnce()
        {
            image.DeleteFile();
            return false;
        }
    }
}
