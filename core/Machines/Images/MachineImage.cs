namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// A state machine's state as bytes, which a node can keep and pass on without the application's code. A large image is on the disk, because the state may
/// be larger than the heap (S3). It never changes once it is whole, and then any thread may read it.
/// </summary>
internal abstract class MachineImage(ImageHeader header)
{
    public ImageHeader Header => header;

    public long Index => header.Index;

    /// <summary>A read has failed, so the image is of no further use.</summary>
    public bool IsLost { get; private set; }

    public static MachineImage Initial(long index) => new CopiedImage(new ImageHeader(index, IsInitial: true));

    /// <summary>Reads the pieces from the first one on.</summary>
    /// <returns>Each item has cost one read. Null stands for a read that has found no piece, so that a long search can be spread over many steps.</returns>
    /// <exception cref="ImageLostException">Thrown by the enumeration.</exception>
    public IEnumerable<byte[]?> ReadInSteps()
    {
        using IEnumerator<byte[]?> pieces = Read().GetEnumerator();
        while (NoteLoss(pieces.MoveNext)) yield return pieces.Current;
    }

    /// <summary>For a tool, which has no other work to take turns with.</summary>
    public IEnumerable<byte[]> Pieces() => ReadInSteps().OfType<byte[]>();

    protected abstract IEnumerable<byte[]?> Read();

    protected TResult NoteLoss<TResult>(Func<TResult> read)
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
