using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// An image (a state machine's serialized state) that is built piece by piece. Its first pieces stay in memory, and the rest are written to a scratch
/// file.
/// </summary>
/// <param name="header">The header of the image.</param>
/// <param name="space">Where the pieces are stored. With the default value, all pieces stay in memory.</param>
/// <param name="expectedBytes">The expected size. A scratch file is created only if the disk has that much free space.</param>
internal sealed class CopiedImage(ImageHeader header, ImageSpace space = default, long expectedBytes = 0) : MachineImage(header)
{
    /// <summary>The memory that an array uses in addition to its bytes.</summary>
    private const int PieceOverheadBytes = 32;

    private readonly List<byte[]> _held = [];
    private long _heldBytes;
    private IPieceFile? _file;

    public int Count { get; private set; }

    /// <summary>Whether the image has a scratch file. If so, its owner must make sure that <see cref="DeleteFile"/> is called.</summary>
    public bool HasFile => _file is not null;

    /// <summary>Returns whether the next piece would stay in memory. Only such a piece may be added on the event loop.</summary>
    public bool WouldHold(int pieceBytes) => space.Files is null || (_file is null && _heldBytes + pieceBytes + PieceOverheadBytes <= space.HeldBytesMax);

    /// <exception cref="Persistence.DiskFullException">The disk is full.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    public void Add(ReadOnlySpan<byte> piece)
    {
        if (WouldHold(piece.Length))
        {
            _held.Add(piece.ToArray());
            _heldBytes += piece.Length + PieceOverheadBytes;
        }
        else
        {
            (_file ??= space.Files!.CreateScratch(expectedBytes)).Append(piece);
        }

        Count++;
    }

    /// <returns>The piece, or null if it is in the scratch file.</returns>
    public byte[]? HeldPiece(int number) => number < _held.Count ? _held[number] : null;

    /// <exception cref="ImageLostException">The file cannot be read.</exception>
    public byte[] ReadPiece(int number)
    {
        Invariant.Holds(number < Count, "a piece is read after it has been added (U8)", number, Count);
        return HeldPiece(number) ?? ReadOrMarkLost(() => _file!.Read(number - _held.Count));
    }

    public void DeleteFile() => _file?.Delete();

    protected override IEnumerable<byte[]?> Read() => Enumerable.Range(0, Count).Select(ReadPiece);
}
