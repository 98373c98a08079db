namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// A state machine's state as bytes, which a node can store and send without the application's code. A large image is kept on disk, because the state may be
/// larger than the heap (S3). Once an image is complete, it never changes, and any thread may read it.
/// </summary>
internal abstract class MachineImage(ImageHeader header)
{
    public ImageHeader Header => header;

    public long Index => header.Index;

    /// <summary>Whether a read has failed, which makes the image unusable.</summary>
    public bool IsLost { get; private set; }

    public static MachineImage Initial(long index) => new CopiedImage(new ImageHeader(index, IsInitial: true));

    /// <summary>Reads the pieces in order, starting with the first.</summary>
    /// <returns>One item for each read. An item is null if its read found no piece, so that a long search can be spread over many steps.</returns>
    /// <exception cref="ImageLostException">Thrown by the enumeration.</exception>
    public IEnumerable<byte[]?> ReadInSteps()
    {
        using IEnumerator<byte[]?> pieces = Read().GetEnumerator();
        while (ReadOrMarkLost(pieces.MoveNext)) yield return pieces.Current;
    }

    /// <summary>Returns only the pieces. It is meant for tools, which do not need to interleave the reads with other work.</summary>
    public IEnumerable<byte[]> Pieces() => ReadInSteps().OfType<byte[]>();

    protected abstract IEnumerable<byte[]?> Read();

    protected TResult ReadOrMarkLost<TResult>(Func<TResult> read)
    {
        try
        {
            return read();
        }
        catch (ImageLostException)
        {
            IsLost = true;
            throw;
        }
    }
}
