using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Reads one state machine's part of a snapshot, without its code: a header, the pieces of a state, and the steps from that state to the snapshot's end. It
/// does not keep the snapshot from being deleted (D7). Each later snapshot of a halted replica repeats the state, so the reading goes on there.
/// </summary>
/// <param name="files">Null: the storage cannot read its snapshots back.</param>
/// <param name="prefix">Of the state machine.</param>
/// <param name="index">Where the wanted snapshot ends.</param>
/// <param name="header">Of the wanted state; null: any that is not later than the snapshot.</param>
internal sealed class SavedPart(IImageFiles? files, byte[] prefix, long index, ImageHeader? header = null)
{
    private ISnapshotPieces? _snapshot;
    private bool _isInPart;
    private int _seenPieces;
    private int _givenPieces;

    /// <summary>Known before the first piece, and at the end.</summary>
    public ImageHeader? Header { get; private set; } = header;

    /// <summary>Complete at the end.</summary>
    public List<MachineStep> Steps { get; } = [];

    /// <summary>Enumerate it once.</summary>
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
        else if (++_seenPieces > _givenPieces) (piece, _givenPieces) = (chunk[prefix.Length..].ToArray(), _seenPieces);
        return _isInPart = true;
    }

    private static List<MachineStep> ReadSteps(BinaryReader reader) => reader.ReadList(() => MachineStep.Read(reader));

    private void OnHeader(ImageHeader found)
    {
        if (found.Index > index || found != (Header ??= found)) throw Replaced();
    }

    private ImageLostException Replaced() => new($"The snapshot up to entry {index} has been replaced meanwhile.");
}
