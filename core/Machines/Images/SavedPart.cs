using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Reads one state machine's part of a snapshot, without the application's code. The part consists of a header, the pieces of a serialized state, and
/// the steps (commands and other work from the log) that a halted replica has yet to execute on that state. Reading does not prevent the snapshot
/// from being deleted (D7). Every later snapshot of a halted replica contains the same state, so reading then continues in a later one.
/// </summary>
/// <param name="files">The node's image files, or null if the storage cannot read its snapshots back.</param>
/// <param name="prefix">The prefix of the state machine.</param>
/// <param name="index">The last index of the requested snapshot.</param>
/// <param name="header">The header of the requested state, or null to accept any state that is not newer than the snapshot.</param>
internal sealed class SavedPart(IImageFiles? files, byte[] prefix, long index, ImageHeader? header = null)
{
    private ISnapshotPieces? _snapshot;
    private bool _isInPart;
    private int _seenPieces;
    private int _returnedPieces;

    /// <summary>The header of the state. It is known by the time the first piece is returned, or the enumeration ends.</summary>
    public ImageHeader? Header { get; private set; } = header;

    /// <summary>The steps that follow the state. The list is complete when the enumeration ends.</summary>
    public List<MachineStep> Steps { get; } = [];

    /// <summary>Reads the pieces in order. Enumerate the result only once.</summary>
    /// <inheritdoc cref="MachineImage.ReadInSteps" path="/returns|/exception"/>
    public IEnumerable<byte[]?> ReadInSteps()
    {
        _snapshot = files?.FindSnapshot(index) ?? throw Replaced();
        while (TryStep(out byte[]? piece)) yield return piece;
    }

    private bool TryStep(out byte[]? piece)
    {
        try
        {
            return TryReadChunk(out piece);
        }
        catch (ImageLostException)
        {
            if (files!.FindSnapshot(_snapshot!.LastIndex + 1) is not { } later) throw;
            (_snapshot, _isInPart, _seenPieces, piece) = (later, false, 0, null);
            Steps.Clear();
            return true;
        }
    }

    private bool TryReadChunk(out byte[]? piece)
    {
        piece = null;
        if (!_snapshot!.TryRead(out ReadOnlySpan<byte> chunk))
        {
            if (!_isInPart) OnHeader(new ImageHeader(index, IsInitial: true));
            return false;
        }

        if (!chunk.StartsWith(prefix))
        {
            bool hasSteps = _isInPart && chunk.StartsWith(SetPieces.Steps);
            if (hasSteps) Steps.AddRange(Fields.Read(chunk[SetPieces.Steps.Length..], ReadSteps).Where(step => step.Index <= index));
            return hasSteps || !_isInPart;
        }

        // Below feature level 0.2 a part begins with the name alone.
        if (!_isInPart) OnHeader(chunk.Length == prefix.Length ? new ImageHeader(_snapshot.LastIndex) : SetPieces.ReadHeader(chunk[prefix.Length..]).Header);
        else if (++_seenPieces > _returnedPieces) (piece, _returnedPieces) = (chunk[prefix.Length..].ToArray(), _seenPieces);
        return _isInPart = true;
    }

    private static List<MachineStep> ReadSteps(BinaryReader reader) => reader.ReadList(() => MachineStep.Read(reader));

    private void OnHeader(ImageHeader found)
    {
        if (found.Index > index || found != (Header ??= found)) throw Replaced();
    }

    private ImageLostException Replaced() => new($"The snapshot up to entry {index} has been replaced meanwhile.");
}
