using System.Buffers;
using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Writes a halted replica's part of a snapshot: its last good state as bytes (an image), and every step (command or other work from the log) since
/// that state (U5). It needs none of the application's code.
/// </summary>
internal sealed class HaltedPartCapture : IStateCapture, IReadsAhead
{
    private readonly string _name;
    private readonly IEnumerator<byte[]?> _pieces;
    private byte[]? _next;

    private HaltedPartCapture(string name, IEnumerable<byte[]?> pieces) => (_name, _pieces) = (name, pieces.GetEnumerator());

    /// <param name="replica">The replica, which provides the name and the prefix.</param>
    /// <param name="image">The last good state.</param>
    /// <param name="steps">The steps after the image.</param>
    /// <param name="purpose">What the part is for.</param>
    public static HaltedPartCapture OfImage(Replica replica, MachineImage image, MachineStep[] steps, CapturePurpose purpose) =>
        new(replica.Name, Write(replica.Prefix, () => Checked(image.Header, replica.Name, purpose), image.ReadInSteps(), steps));

    /// <summary>
    /// Creates the part for a replica that has not read its last good state yet. The part is copied from the previous snapshot, so a save never has to wait for
    /// that read.
    /// </summary>
    /// <param name="replica">The replica, which provides the name and the prefix.</param>
    /// <param name="files">The node's image files.</param>
    /// <param name="snapshotIndex">The last index of the previous snapshot.</param>
    /// <param name="steps">The steps after the previous snapshot.</param>
    /// <param name="purpose">What the part is for.</param>
    public static HaltedPartCapture OfSnapshot(Replica replica, IImageFiles? files, long snapshotIndex, MachineStep[] steps, CapturePurpose purpose)
    {
        var part = new SavedPart(files, replica.Prefix, snapshotIndex);
        return new(replica.Name, Write(replica.Prefix, () => Checked(part.Header!.Value, replica.Name, purpose), part.ReadInSteps(), part.Steps.Concat(steps)));
    }

    /// <summary>
    /// Returns a message that explains why a durable state machine that is not running cannot be part of a backup or of a snapshot for a peer.
    /// </summary>
    public static string DescribeUncopyable(string name) =>
        $"The state machine \"{name}\" cannot be copied, because it keeps its state in its own files and is not running on this node. "
        + "Use another node, or try again when it has recovered.";

    public bool ReadAhead()
    {
        if (_next is not null) return false;
        try
        {
            return _pieces.MoveNext() && (_next = _pieces.Current) is null;
        }
        catch (Exception failure) when (failure is ImageLostException or InvalidDataException)
        {
            throw new CaptureFailedException(
                $"The state machine \"{_name}\" has halted, and its last good state cannot be read. {failure.Message} Try again. "
                + "If a snapshot is corrupted and the state machine is not running on any peer, restart this node. "
                + "The node then recovers as it does from any corrupted file.",
                failure);
        }
    }

    public bool WriteNext(IBufferWriter<byte> output)
    {
        for (bool goesOn = true; goesOn;) goesOn = ReadAhead();
        if (_next is null) return false;
        output.Write(_next);
        _next = null;
        return true;
    }

    public void Dispose() => _pieces.Dispose();

    /// <summary>
    /// Returns the header, or throws if it references a directory and the capture is not a checkpoint. Only this node's checkpoint may reference a directory
    /// (U15). A peer that installed such a snapshot would discard its own files, which may be the last copy.
    /// </summary>
    private static ImageHeader Checked(ImageHeader header, string name, CapturePurpose purpose) => header.Files is null || purpose is CapturePurpose.Checkpoint
        ? header
        : throw new CaptureFailedException(DescribeUncopyable(name));

    /// <summary>
    /// Returns the pieces of the part. The header and the steps are evaluated as late as possible, because they may come from a snapshot that is still being
    /// read.
    /// </summary>
    private static IEnumerable<byte[]?> Write(byte[] prefix, Func<ImageHeader> header, IEnumerable<byte[]?> pieces, IEnumerable<MachineStep> laterSteps)
    {
        bool hasBegun = false;
        foreach (byte[]? piece in pieces)
        {
            if (piece is not null && !hasBegun) yield return SetPieces.WriteHeader(prefix, header(), hasSteps: true);
            hasBegun |= piece is not null;
            yield return piece is null ? null : [.. prefix, .. piece];
        }

        if (!hasBegun) yield return SetPieces.WriteHeader(prefix, header(), hasSteps: true);
        foreach (byte[] piece in SetPieces.WriteSteps([.. laterSteps])) yield return piece;
    }
}
